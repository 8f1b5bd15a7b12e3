/** The tasks' handler and the workflow's steps. They check each execution against what was committed. */
import type { Node } from "../../../../src/index.js";
import { tasks } from "../../../../src/services.js";
import { onAbort } from "../../../../src/base/shared-listeners.js";
import type { Executors } from "../../../../src/workflows.js";
import type { Journal, Problem } from "../journal.js";
import type { Commits } from "./commits.js";
import { book, type Job, otherWork, ship, unbook, work } from "./machine.js";
import type { Races } from "./races.js";

export class Workers {
  /** The `op`s whose task or last step has begun. */
  readonly begun = new Set<string>();
  readonly #undone = new Set<string>();
  readonly #commits: Commits;
  readonly #journal: Journal;
  readonly #races: Races;

  constructor(commits: Commits, journal: Journal, races: Races) {
    this.#races = races;
    this.#commits = commits;
    this.#journal = journal;
  }

  /** For a process that is never harmed. */
  handlers(node: Node): ReturnType<typeof work.handler> {
    const handle: Parameters<typeof work.handler>[0] = ({ id, input, signal }) => {
      this.#checkStart(input.op, true);
      if (this.#commits.jobs.get(input.op)?.id !== id)
        this.#journal.violated("handoff-once", `${input.op} has two tasks`);
      onAbort(signal, () => void this.#retryCancelled(node));
      return this.#perform(node, input, signal);
    };
    return { ...work.handler(handle), ...otherWork.handler(handle) };
  }

  /** A process that may have been frozen can begin a step that another has since finished. */
  executors(node: Node, { isSafe }: { readonly isSafe: boolean }): Executors {
    return {
      ...book.implement(({ input }) => {
        this.#checkStart(input, isSafe);
        this.#checkPredecessors(input);
        return input;
      }),
      ...ship.implement(({ input, signal }) => this.#perform(node, input, signal)),
      ...unbook.implement(({ input }) => this.#undo(input)),
    };
  }

  /** A cancelled run whose first step has completed, and is not undone. */
  unfinished(): Problem {
    for (const { op, type, end } of this.#commits.jobs.values()) {
      if (type === "workflow" && end === "cancel" && this.begun.has(op) && !this.#undone.has(op))
        return ["handoff-cancel", `the run of ${op} was cancelled, and is not undone`];
    }
    return null;
  }

  /** An operator retries all cancelled tasks. Only actors cancel tasks in these runs. */
  async #retryCancelled(node: Node): Promise<void> {
    const result = await tasks(node)
      .redriveMany({ state: "cancelled" })
      .catch(() => null);
    if ((result?.count ?? 0) > 0) this.#journal.violated("handoff-given-up", "a cancelled task is queued again");
  }

  #checkPredecessors(op: string): void {
    const earlier = this.#commits.jobs
      .get(op)
      ?.predecessors.find((each) => this.begun.has(each) && !this.#undone.has(each));
    if (earlier !== undefined) this.#journal.violated("handoff-given-up", `${op} begins before ${earlier} is undone`);
  }

  #checkStart(op: string, isSafe: boolean): void {
    const job = this.#commits.jobs.get(op);
    this.#journal.note(`${op} begins`);
    if (job === undefined) this.#journal.violated("commit-first", `${op} runs before its commit`);
    else if (job.end === "release" && isSafe)
      this.#journal.violated("handoff-once", `${op} runs after its result was applied`);
  }

  #perform({ clock }: Node, { op, ms, fails }: Job, signal: AbortSignal): Promise<string> {
    this.begun.add(op);
    return new Promise((resolve, reject) => {
      onAbort(signal, () => reject(signal.reason as Error));
      const end = (): void => {
        this.#races.returned(op);
        if (fails) reject(new Error(`injected: ${op} fails`));
        else resolve(op);
      };
      if (ms !== null) clock.setTimeout(end, ms);
    });
  }

  #undo(op: string): void {
    const job = this.#commits.jobs.get(op);
    this.#journal.note(`${op} is undone`);
    this.#undone.add(op);
    if (job?.end !== "cancel" && job?.fails !== true)
      this.#journal.violated("handoff-kept", `${op} is undone without a cancel`);
  }
}
