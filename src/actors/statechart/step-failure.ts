import type { CrashCause } from "../../statechart/steps/crash-cause.js";

/** Why a step of a durable actor was given up. Nothing of such a step is kept. */
export class StepFailure extends Error {
  override readonly name = "StepFailure";
  readonly problem: "threw" | "endlessLoop" | "notStorable" | "tooLarge" | "overloaded";
  /** What the machine's own code threw, if the problem is `threw`. */
  readonly thrown: unknown;
  /** It is private because it holds the context, and a failure may reach a log or a trace. */
  #crash: CrashCause | undefined;

  constructor(problem: StepFailure["problem"], message: string, thrown?: unknown) {
    super(message);
    this.problem = problem;
    this.thrown = thrown;
  }

  /** Unlike `instanceof`, this never throws, whatever the machine has thrown. */
  static is(thrown: unknown): thrown is StepFailure {
    return typeof thrown === "object" && thrown !== null && #crash in thrown;
  }

  /** The transition of the top machine that has ended with `thrown`, if that is how the step failed. */
  get crash(): CrashCause | undefined {
    return this.#crash;
  }

  set crash(crash: CrashCause | undefined) {
    this.#crash = crash;
  }
}
