/** Runs the behaviour that the input of a task or step asks for, and records its start and its end. */
import { setTimeout as sleep } from "node:timers/promises";
import type { ProcessJournal } from "../process-journal.js";
import { sharedNowMs } from "../records.js";
import type { AppEvent, Behaviour, RecordOf } from "./records.js";

export type Subject = Pick<RecordOf<"started">, "work" | "id" | "step" | "token" | "attempt" | "timeoutMs">;

export class Executions {
  readonly #replica: string;
  readonly #journal: ProcessJournal<AppEvent>;
  #count = 0;

  constructor(replica: string, journal: ProcessJournal<AppEvent>) {
    this.#replica = replica;
    this.#journal = journal;
  }

  nextName(): string {
    return `${this.#replica}#${++this.#count}`;
  }

  /** Resolves with the name of the execution. */
  async run(subject: Subject, behaviour: Behaviour, signal: AbortSignal): Promise<string> {
    const execution = this.nextName();
    const recordAbort = (): void => this.#journal.write({ type: "aborted", execution, reason: String(signal.reason) });
    this.#journal.write({ type: "started", execution, ...subject });
    if (signal.aborted) recordAbort();
    signal.addEventListener("abort", recordAbort);
    if (sharedNowMs() < (behaviour.hangsUntilMs ?? 0)) await new Promise(() => {});
    const outcome = await behave(behaviour, signal);
    signal.removeEventListener("abort", recordAbort);
    this.#journal.write({ type: "ended", execution, outcome });
    if (outcome === "aborted") throw signal.reason;
    if (outcome === "failed") throw new Error("the partner is down");
    return execution;
  }
}

async function behave(behaviour: Behaviour, signal: AbortSignal): Promise<RecordOf<"ended">["outcome"]> {
  const { ignoresSignal = false, failsUntilMs = 0, blocksUntilMs = 0, slowUntilMs = Infinity } = behaviour;
  const forMs = sharedNowMs() < slowUntilMs ? behaviour.forMs : 0;
  try {
    if (sharedNowMs() < blocksUntilMs) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, forMs);
    else await sleep(forMs, null, ignoresSignal ? {} : { signal });
  } catch {
    return "aborted";
  }
  return sharedNowMs() < failsUntilMs ? "failed" : "returned";
}
