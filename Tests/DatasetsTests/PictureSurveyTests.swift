import DMDDatasets
import DMDFiles
import Foundation
import Testing

/// What is found in folders, tar and zip files as people have them.
struct PictureSurveyTests {
    private func contents(_ survey: PictureSurvey) throws -> [String] {
        try survey.pictures.map { String(decoding: try $0.bytes(), as: UTF8.self) }
    }

    private static let classList = #"{"labels": [["00000/a.png", 2], ["00000/b.png", 0], ["00001/c.png", 1]]}"#

    @Test("The classes are those of dataset.json, in a folder and in a zip file, also with a folder around it")
    func classList() throws {
        let folder = try DataFolder(names: ["edm/00000/a.png", "edm/00000/b.png", "edm/00001/c.png"])
        try folder.write(Data(Self.classList.utf8), to: "edm/dataset.json")
        let found = try PictureSurvey(path: folder.path + "/edm")
        #expect(found.labels == [2, 0, 1] && found.classCount == 3)
        #expect(found.summary == "3 pictures, data.classes: 3 (dataset.json)" && found.notes.isEmpty)
        let zipped = try PictureSurvey(path: folder.zip("edm"))
        #expect(try contents(zipped) == ["edm/00000/b.png", "edm/00000/a.png", "edm/00001/c.png"])
        #expect(zipped.labels == [0, 2, 1])
        try folder.run("mkdir outer; mv edm outer")
        #expect(try PictureSurvey(path: folder.zip("outer")).labels == [0, 2, 1])
        #expect(try PictureSurvey(path: folder.path + "/outer").labels == [2, 0, 1])
    }

    @Test("dataset.json may lack the key, or say that there are no classes; anything else is refused")
    func classListForms() throws {
        let folder = try DataFolder(names: ["1.png", "2.png", "3.png"])
        func labels(_ text: String) throws -> [Int] {
            try folder.write(Data(text.utf8), to: "dataset.json")
            return try PictureSurvey(path: folder.path).labels
        }
        #expect(try labels(#"{"1.png": 0, "2.png": 1, "3.png": 1}"#) == [0, 1, 1])
        #expect(try labels(#"{"labels": null}"#) == [0, 0, 0])
        #expect(try labels(#"{"labels": [["1.png", 1], ["3.png", 0]]}"#) == [1, 0])
        #expect(
            try PictureSurvey(path: folder.path).notes == ["left out 1 of 3 pictures: not in dataset.json"]
        )
        let page = Picture(width: 1, height: 1, channels: 1, .words([1], most: 65_535))
        try TIFFFile.write([page, page, page], to: folder.path + "/4.tif")
        #expect(try labels(#"{"1.png": 0, "4.tif": 1}"#) == [0, 1, 1, 1])
        #expect(try PictureSurvey(path: folder.path).notes == ["left out 2 of 4 pictures: not in dataset.json"])
        for (text, problem) in [
            ("[]", "no list of labels"), ("{}", "no list of labels"), (#"{"labels": []}"#, "every picture"),
            (#"{"labels": [["1.png", [1, 0]]]}"#, "the label of 1.png is no whole number"),
            (#"{"labels": [["1.png", -1]]}"#, "the label of 1.png is no whole number"),
        ] {
            let error = try #require(throws: DatasetError.self) { try labels(text) }
            #expect(error.description.contains(problem) && error.description.contains("dataset.json"), "\(error)")
        }
    }

    @Test("A table describes its own folder; pictures in other folders may have text files")
    func tableAndTexts() throws {
        let folder = try DataFolder(names: ["mac/1.png", "mac/2.png", "windows/1.png", "windows/2.png", "phone/1.png"])
        try folder.write(Data("file_name,text\n1.png,a house\n".utf8), to: "windows/metadata.csv")
        for name in ["mac/1.txt", "windows/2.txt"] { try folder.write(Data("a fox".utf8), to: name) }
        let found = try PictureSurvey(path: folder.path)
        #expect(found.captions == ["a house", "a fox"])
        #expect(found.summary == "2 pictures, with captions (windows/metadata.csv, and text files)")
        #expect(
            found.notes == [
                "left out 1 picture: not in windows/metadata.csv", "left out 2 of 3 pictures: no caption",
            ])
    }

    @Test("If folders count as classes, the answer says how many captions there are")
    func classesWithTexts() throws {
        let folder = try DataFolder(names: ["mac/1.png", "phone/1.png", "phone/2.png"])
        try folder.write(Data("a fox".utf8), to: "mac/1.txt")
        let found = try PictureSurvey(path: folder.path)
        #expect(found.classCount == 2 && found.notes == ["1 has a text file, which a network with captions learns"])
        #expect(try PictureSurvey(path: folder.path, wanted: .captions).captions == ["a fox"])
    }

    @Test("A folder of folders has a class for each with pictures, in the order of the alphabet")
    func folders() throws {
        let folder = try DataFolder(names: [
            "dogs/1.png", "cats/deep/2.JPG", "cats/1.jfif", "cats/notes.txt", "readme.md", "birds/1.gif",
            "birds/2.PSD",
            "$RECYCLE.BIN/1.png", "logs/1.log", "cats/._1.png", ".thumbnails/1.png", "@eaDir/1.png",
        ])
        try folder.run("mkdir ../far-$$; mv dogs ../far-$$; ln -s ../far-$$/dogs dogs; ln -s . cats/loop")
        let found = try PictureSurvey(path: folder.path)
        #expect(found.classCount == 2 && found.labels == [0, 0, 1])
        #expect(try contents(found) == ["cats/1.jfif", "cats/deep/2.JPG", "dogs/1.png"])
        #expect(found.summary == "3 pictures, data.classes: 2 (cats, dogs)")
        #expect(found.notes == ["left out 2 pictures: .gif and .psd cannot be read; save them as TIFF or PNG"])
    }

    @Test("Pictures have the texts of the same name as captions; those without are left out")
    func captionFiles() throws {
        let folder = try DataFolder([
            "1.jpg": "", "1.txt": "\u{FEFF}snow\r\n", "2.png": "", "2.caption": " a red house ", "3.png": "",
            "4.png": "",
            "4.txt": " \n", "masks/1.png": "", "cafe\u{301}.png": "", "caf\u{E9}.txt": "coffee",
        ])
        let found = try PictureSurvey(path: folder.path)
        #expect(found.captions == ["snow", "a red house", "coffee"])
        #expect(found.notes == ["left out 3 of 6 pictures: no caption"])
        #expect(found.summary == "3 pictures, with captions (text files beside them)")
        try folder.write(Data([0x63, 0x61, 0x66, 0xE9]), to: "3.txt")
        #expect(throws: DatasetError.notText(source: folder.path + "/3.txt", line: 1)) {
            try PictureSurvey(path: folder.path)
        }
    }

    @Test("A table finds its pictures by the names that people and their computers write")
    func tables() throws {
        let folder = try DataFolder(names: [
            "train/cafe\u{301}.png", "train/img/2.png", "train/img/3.PNG", "train/4.png", "test/1.png",
        ])
        let table = "file_name,text\r\ncaf\u{E9}.png,coffee\r\nimg\\2.png,snow\r\n./img/3.png,fox\r\ngone.png,cat\r\n"
        try folder.write(Data(table.utf8), to: "train/metadata.csv")
        let found = try PictureSurvey(path: folder.path)
        #expect(found.captions == ["coffee", "snow", "fox", "cat"])
        #expect(
            found.pictures.map(\.path)
                == ["cafe\u{301}.png", "img/2.png", "img/3.PNG", "gone.png"].map { "\(folder.path)/train/\($0)" })
        #expect(found.summary == "4 pictures in train, with captions (metadata.csv)")
        #expect(
            found.notes == [
                "left out 1 picture: not in metadata.csv",
                "left out 1 picture: test is not for training",
            ])
    }

    @Test("Without pictures, the refusal says what there is instead")
    func noPictures() throws {
        let folder = try DataFolder(names: ["data/train-0.parquet", "camera/cats/1.NEF", "nothing/.keep"])
        for (name, found) in [("data", ".parquet files"), ("camera", ".nef files"), ("nothing", "no files")] {
            let path = folder.path + "/" + name
            #expect(throws: DatasetError.noPictures(path: path, found: found)) { try PictureSurvey(path: path) }
        }
    }

    @Test("Zip files that are cut off are refused")
    func unusables() throws {
        let folder = try DataFolder(["a/1.png": "xxxxxxxx"])
        func problem(_ path: String) -> String {
            do throws(DatasetError) {
                return try PictureSurvey(path: path).summary
            } catch {
                return "\(error)"
            }
        }
        let path = try folder.zip("a")
        let whole = try Data(contentsOf: URL(filePath: path))
        for count in [0, 10, whole.count - 30] {
            try whole.prefix(count).write(to: URL(filePath: path))
            #expect(problem(path).contains("not a complete zip file"), "\(count) bytes")
        }
    }
}
