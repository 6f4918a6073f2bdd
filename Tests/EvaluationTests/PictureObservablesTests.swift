import DMDEvaluation
import DMDFiles
import Testing

@Test("The measures of a picture follow their definitions")
func pictureObservables() {
    let observables = PictureObservables(ExampleShape(pictureSide: 1, width: 2, channels: 3))
    #expect(observables.names == ["brightness", "smooth area", "colourfulness"])
    #expect(observables.values([0, 0, 0, 1, 1, 1]) == [0.5, 0, 0])
    #expect(observables.values([0.5, -0.5, 0, 0.5, -0.5, 0]) == [0, 1, 1])
    // Only the two steps within the rows are smooth, and the end of a row is no neighbour of the next one's start.
    #expect(PictureObservables(ExampleShape(pictureSide: 2, channels: 1)).values([0, 0, 1, 1]) == [0.5, 0.5])
}
