/**
 * Reads several running logs in JetStream as of one moment. Copied one after another, they could have a message in
 * neither its sender's log nor its receiver's, or in the receiver's although it was never sent.
 *
 * SM1. The ends of all streams are read twice, one round after the other. If none has moved, all streams had those ends
 *      at a moment between the rounds. Nothing else is trusted: no clock, and no writer.
 * SM2. If they move, the writers are asked to hold their writes. A writer that does not can only make the backup fail.
 */
import { setTimeout as pause } from "node:timers/promises";
import { RequestRefusedError } from "../../base/errors.js";
import { HOLD, RELEASE } from "../jet-stream-hold.js";
import type { Log } from "../log.js";
import type { Operation } from "./progress.js";
import { playBack, type RecordedLog, Recording } from "./recording.js";

export interface RunningLogs {
  readonly log: Log;
  /** Resolves to the sequence of a log's last record, as its stream's leader reports it; 0 if there is none. */
  endOf(name: string): Promise<number>;
}

type Ends = ReadonlyMap<string, number>;

const HOLDS_MAX = 15;
/** Rounds during one hold. The first ones still meet writes that were in flight. */
const ROUNDS_PER_HOLD = 8;
/** Between two holds, so that the application keeps most of its time. */
const PAUSE_MS = 1_000;

export class SameMoment implements AsyncDisposable {
  readonly #logs: RunningLogs;
  readonly #operation: Operation;
  readonly #recordings = new Map<string, Recording>();
  #bytesRead = 0;

  constructor(logs: RunningLogs, operation: Operation) {
    this.#logs = logs;
    this.#operation = operation;
  }

  /** Returns these logs as they were at one moment after the call. @throws RequestRefusedError */
  async read(names: readonly string[]): Promise<Log> {
    for (let holds = 0; holds <= HOLDS_MAX; holds++) {
      if (holds > 1) await this.#operation.deadline.race(pause(PAUSE_MS));
      await this.#catchUp(await this.#endsOf(names));
      const resets = this.#resets;
      const ends = holds === 0 ? await this.#endsAtRest(names, 2) : await this.#endsWhileHeld(names);
      if (ends === null) continue;
      await this.#catchUp(ends);
      if (this.#resets === resets) return playBack(this.#upTo(ends));
    }
    const message =
      "the logs never paused together, so no backup of one moment was possible; stop the replicas, or let this user write to the logs and run the replicas' release of fractal-tree";
    throw new RequestRefusedError({ code: "BACKUP_UNAVAILABLE", message });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#recordings.values()].map((recording) => recording.close()));
  }

  get #resets(): number {
    return [...this.#recordings.values()].reduce((sum, { resets }) => sum + resets, 0);
  }

  /** One log at a time, because a new recording has its log's state on the heap until it has caught up. */
  async #catchUp(ends: Ends): Promise<void> {
    const { deadline, report } = this.#operation;
    const onRead = (bytes: number): void =>
      report({ phase: "reading", bytes: (this.#bytesRead += bytes), totalBytes: null });
    for (const [name, end] of ends) {
      // Opening a missing log would create its stream.
      if (end === 0) continue;
      const recording = this.#recordings.get(name) ?? new Recording(this.#logs.log, name, deadline, onRead);
      this.#recordings.set(name, recording);
      await recording.reach(end);
    }
  }

  async #endsWhileHeld(names: readonly string[]): Promise<Ends | null> {
    const recordings = [...this.#recordings.values()];
    for (const recording of recordings) recording.append(HOLD); // SM2
    try {
      return await this.#endsAtRest(names, ROUNDS_PER_HOLD);
    } finally {
      for (const recording of recordings) recording.append(RELEASE);
    }
  }

  /** Returns null if the ends differ in all successive rounds (SM1). */
  async #endsAtRest(names: readonly string[], rounds: number): Promise<Ends | null> {
    let before = await this.#endsOf(names);
    for (let round = 2; round <= rounds; round++) {
      const ends = await this.#endsOf(names);
      if (names.every((name) => this.#hasRested(name, before, ends))) return ends;
      before = ends;
    }
    return null;
  }

  /** Another server can deliver a record before the stream's leader reports it. A new log may be truncated unrecorded. */
  #hasRested(name: string, before: Ends, after: Ends): boolean {
    const end = after.get(name) ?? 0;
    const recording = this.#recordings.get(name);
    return before.get(name) === end && (recording === undefined ? end === 0 : recording.end <= end);
  }

  async #endsOf(names: readonly string[]): Promise<Ends> {
    const reads = names.map(async (name) => [name, await this.#logs.endOf(name)] as const);
    return new Map(await this.#operation.deadline.race(Promise.all(reads)));
  }

  #upTo(ends: Ends): Map<string, RecordedLog> {
    return new Map([...this.#recordings].map(([name, recording]) => [name, recording.upTo(ends.get(name) ?? 0)]));
  }
}
