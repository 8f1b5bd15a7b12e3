/** What one start of the parent's machine has been told of its children. It judges each event as the machine gets it. */
import type { History } from "../fleet/history.js";
import type { News, Note } from "./machines.js";
import type { ChildrenRule } from "./rules.js";
import { isRunning, type Run, type Runs } from "./runs.js";

interface Known {
  readonly run: Run;
  readonly status: News["status"];
  readonly count: number;
}

export class NewsModel {
  readonly #history: History<ChildrenRule>;
  readonly #runs: Runs;
  /** The runs that are up or leaving, by the child's id. */
  readonly #present = new Map<string, Known>();
  readonly #ends = new Map<Run, News["status"]>();
  /** The latest run of each node that the machine was told of. */
  readonly #latest = new Map<Run["node"], Run>();

  constructor(history: History<ChildrenRule>, runs: Runs) {
    this.#history = history;
    this.#runs = runs;
  }

  /** Returns the run that the event is about, if it names one. */
  heard(event: News | Note): Run | undefined {
    if (event.type === "note") return this.#noted(this.#runs.get(event.runId));
    const { id, status, reported, output } = event;
    this.#history.note(`HEARD ${id} ${status} ${JSON.stringify({ reported, output })}`);
    const runId = output ?? reported?.runId;
    if (runId === undefined) {
      this.#history.breaks("own-state", `${id} is ${status} without a state`);
      return undefined;
    }
    const run = this.#runs.get(runId);
    if (run.id !== id) this.#history.breaks("own-state", `${id} has the state of ${run.name}`);
    if (status === "up" || status === "leaving") this.#announced({ run, status, count: reported?.count ?? 0 });
    else this.#ended(run, event);
    return run;
  }

  /** The differences between what the machine knows and what runs. */
  *differences(): Generator<string> {
    for (const run of this.#runs.running) {
      const known = this.#present.get(run.id);
      const isRight = known?.run === run && known.status === "up" && known.count === run.count;
      if (!isRight)
        yield `${run.name} is at ${run.count}, but ${known?.run.name} is ${known?.status} at ${known?.count}`;
    }
    for (const { run, status } of this.#present.values()) if (!isRunning(run)) yield `${run.name} is still ${status}`;
  }

  #noted(run: Run): Run {
    this.#history.note(`HEARD a note of ${run.name}`);
    const present = this.#present.get(run.id)?.run;
    if (present !== run && !this.#runs.claims.takenOver.has(run.host))
      this.#history.breaks("events-within-run", `a note of ${run.name} came while ${present?.name ?? "no run"} was up`);
    return run;
  }

  #announced(next: Known): void {
    const history = this.#history;
    const { run, status, count } = next;
    const known = this.#present.get(run.id);
    const end = this.#ends.get(run);
    const latest = this.#latest.get(run.node) ?? run;
    // A child that was declared dead is up again when it reconnects.
    const mayReturn = end === "down" && run.hasMetOutage;
    if (known !== undefined && known.run !== run)
      history.breaks("one-end", `${run.name} is ${status} before the end of ${known.run.name}`);
    if (end !== undefined && !mayReturn) history.breaks("own-state", `${run.name} is ${status} after its ${end}`);
    if (latest.runId > run.runId) history.breaks("own-state", `${run.name} is ${status} after ${latest.name}`);
    if (known !== undefined && count < known.count) history.breaks("own-state", `${run.name} is back at ${count}`);
    this.#ends.delete(run);
    this.#latest.set(run.node, run);
    this.#present.set(run.id, next);
  }

  #ended(run: Run, { status, output }: News): void {
    const history = this.#history;
    const present = this.#present.get(run.id)?.run;
    const end = this.#ends.get(run);
    // A run can finish before it is announced, or while it counts as dead.
    const isFirstNews =
      status === "done" && present === undefined && (end === undefined || (end === "down" && run.hasMetOutage));
    const isUndisturbed = !run.hasMetOutage && !this.#runs.claims.takenOver.has(run.host);
    if (present !== run && !isFirstNews) history.breaks("one-end", `${run.name} is ${status}, but was not up`);
    if (status === "done" && (run.end !== "finished" || output !== run.runId))
      history.breaks("one-end", `${run.name} is done with ${output}, but has ${run.end ?? "not ended"}`);
    if (status === "down" && isUndisturbed && run.end === "finished")
      history.breaks("one-end", `${run.name} is down, but has finished`);
    this.#ends.set(run, status);
    this.#present.delete(run.id);
  }
}
