/** Why a step of a durable actor was given up. Nothing of such a step is kept. */
export class StepFailure extends Error {
  override readonly name = "StepFailure";
  readonly problem: "threw" | "endlessLoop" | "notStorable" | "tooLarge" | "overloaded";
  /** What the machine's own code threw, if the problem is `threw`. */
  readonly thrown: unknown;

  constructor(problem: StepFailure["problem"], message: string, thrown?: unknown) {
    super(message);
    this.problem = problem;
    this.thrown = thrown;
  }
}
