import DMDEvaluation
import Testing

@Test("Agreement is the share of images whose first largest logit is the requested one")
func agreementShare() {
    #expect(classAgreement(requested: [], logits: []) == 0)
    #expect(classAgreement(requested: [0, 1, 2, 1], logits: [2, 1, 0, 0, -1, 5, -3, -2, -1, 0, 7, 7]) == 0.75)
}
