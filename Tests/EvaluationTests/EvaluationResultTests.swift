import DMDEvaluation
import DMDFiles
import Testing

private func result(teacherAgreement: Double = 0.5) -> EvaluationResult {
    var result = EvaluationResult()
    result.fields["seed"] = 7
    result.add("network calls", field: "network_calls", .init(teacher: 35, student: 1), text: NumberText.count)
    result.addWithRatio("Fréchet distance", field: "frechet_distance", .init(teacher: 4, student: 5))
    result.addWithRatio(
        "class agreement", field: "class_agreement", .init(teacher: teacherAgreement, student: 0.25),
        text: NumberText.share)
    result.set("known.pictures", TeacherAndStudent<Int?>(teacher: nil, student: 3))
    return result
}

@Test("evaluation.json has an object for each part of a field's path, sorted keys, and null for a missing figure")
func evaluationJSON() {
    let expected = """
        {
          "seed" : 7,
          "student" : {
            "class_agreement" : 0.25,
            "frechet_distance" : 5,
            "known" : {
              "pictures" : 3
            },
            "network_calls" : 1
          },
          "student_to_teacher" : {
            "class_agreement" : 0.5,
            "frechet_distance" : 1.25
          },
          "teacher" : {
            "class_agreement" : 0.5,
            "frechet_distance" : 4,
            "known" : {
              "pictures" : null
            },
            "network_calls" : 35
          }
        }

        """
    #expect(result().json == expected)
}

@Test("If the teacher's value is zero, the ratio to it is left out")
func undefinedRatio() {
    #expect(result(teacherAgreement: 0).json.contains("\"class_agreement\" : null"))
    #expect(result(teacherAgreement: 0).text.hasSuffix("1.25                 –"))
}

@Test("The table's columns line up")
func table() {
    let expected = """
                            network calls   Fréchet distance   class agreement
        teacher                        35               4.00             0.500
        student                         1               5.00             0.250
        student / teacher                               1.25             0.500
        """
    #expect(result().text == expected)
}
