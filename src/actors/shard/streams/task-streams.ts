/**
 * Adds the chunks of awaited tasks to their actors' streams. Each attempt is a run, which ends when a later attempt emits
 * or the actor stops waiting. Only an attempt's first batch loads the actor, and none causes a step.
 */
import type { AnyEventObject } from "xstate";
import { digestOf } from "../../../base/digest.js";
import type { ChunkBatch } from "../../../tasks/worker/chunk-sender.js";
import { decodePayload } from "../../../tree/protocol/payloads/payload.js";
import { invocationName } from "../../statechart/durable-persist.js";
import type { ActorRecord } from "../steps/record.js";
import type { StepKey } from "../steps/step-mark.js";
import type { Amendment } from "../steps/steps.js";
import type { Streams, StreamWriter } from "./streams.js";

interface TaskRun {
  readonly token: number;
  readonly serial: number;
  readonly writer: StreamWriter;
  /** The step that readers have been shown last. */
  last: StepKey;
}

export class TaskStreams {
  readonly #streams: Streams;
  readonly #post: (id: string, input: Amendment) => void;
  /** By the ids of the actor and of the task. */
  readonly #runs = new Map<string, Map<string, TaskRun>>();

  constructor(streams: Streams, post: (id: string, input: Amendment) => void) {
    this.#streams = streams;
    this.#post = post;
  }

  /** Resolves with false if the actor does not wait for this attempt. A repeated batch adds nothing. */
  async append(batch: ChunkBatch): Promise<boolean> {
    if (this.#isNewAttempt(batch)) await this.#openAfterCommit(batch);
    const run = this.#runOf(batch);
    if (run?.token !== batch.token) return false;
    for (const [place, chunk] of batch.chunks.entries()) {
      if (chunk.length > 0) run.writer.emit(decodePayload(chunk, "chunk") as AnyEventObject, batch.offset + place);
    }
    return true;
  }

  /** Ends the runs that the actor no longer waits for. Call it before readers are shown a committed step. */
  follow(id: string, record: ActorRecord | null): void {
    const runs = this.#runs.get(id);
    if (runs === undefined) return;
    for (const [taskId, run] of runs) {
      if (record?.handoffs.some((each) => each.id === taskId && each.serial === run.serial) === true) {
        run.last = { createdAtMs: record.createdAtMs, revision: record.revision };
      } else {
        runs.delete(taskId);
        run.writer.end(run.last);
      }
    }
    if (runs.size === 0) this.#runs.delete(id);
  }

  #runOf({ actorId, taskId }: ChunkBatch): TaskRun | undefined {
    return this.#runs.get(actorId)?.get(taskId);
  }

  #isNewAttempt(batch: ChunkBatch): boolean {
    return batch.token > (this.#runOf(batch)?.token ?? -1);
  }

  /** A task may start before the step that has invoked it is committed. */
  #openAfterCommit(batch: ChunkBatch): Promise<void> {
    return new Promise((resolve) => {
      let record: ActorRecord | undefined;
      const amend = (head: ActorRecord): ActorRecord => {
        record = head;
        return head;
      };
      const done = (): void => {
        if (record !== undefined && this.#isNewAttempt(batch)) this.#open(batch, record);
        resolve();
      };
      this.#post(batch.actorId, { type: "amend", amend, done });
    });
  }

  #open({ taskId, token }: ChunkBatch, { id, handoffs, invocations, createdAtMs, revision }: ActorRecord): void {
    const handoff = handoffs.find((each) => each.id === taskId);
    const invocation = invocations.find(({ serial }) => serial === handoff?.serial);
    if (invocation === undefined) return;
    const last = { createdAtMs, revision };
    const runs = this.#runs.get(id) ?? new Map<string, TaskRun>();
    runs.get(taskId)?.writer.end(last);
    // Every host derives the same id, so the run continues when the actor moves.
    const runId = digestOf(`${token} ${taskId}`);
    const writer = this.#streams.write(id, invocationName(invocation), revision, runId);
    runs.set(taskId, { token, serial: invocation.serial, writer, last });
    this.#runs.set(id, runs);
  }
}
