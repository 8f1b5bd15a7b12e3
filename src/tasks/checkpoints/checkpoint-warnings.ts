/** Logs what keeps a worker's checkpoints from being stored, at most once a minute for each type of task. */
import { LogLimiter } from "../../coordination/host/log-limiter.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../../node-api/node.js";

interface TaskName {
  readonly id: string;
  readonly type: string;
}

export class CheckpointWarnings {
  readonly #node: Endpoint;
  readonly #limiter: LogLimiter;
  readonly #typesThatCaught = new Set<string>();

  constructor(node: Endpoint) {
    this.#node = node;
    this.#limiter = new LogLimiter(node.clock);
  }

  unfinished({ id, type }: TaskName, [checkpoint]: ReadonlySet<string>): void {
    if (checkpoint === undefined || this.#limiter.admit(`unfinished ${type}`) === null) return;
    coreOf(this.#node)?.log.warn(
      { event: "checkpoints.unfinished", path: this.#node.path, task: id, type, checkpoint },
      `an attempt of task ${id} (${type}) ended while its checkpoint ${JSON.stringify(checkpoint)} was running, so the next attempt repeats that work: snooze inside a checkpoint, which waits a while for the others, or first await them with Promise.allSettled`,
    );
  }

  /** The handler has completed although an error had to wait. Logged once for each type. */
  errorDelayed({ id, type }: TaskName): void {
    if (this.#typesThatCaught.has(type)) return;
    this.#typesThatCaught.add(type);
    coreOf(this.#node)?.log.warn(
      { event: "checkpoints.errorDelayed", path: this.#node.path, task: id, type },
      `task ${id} (${type}) caught the error of a checkpoint, which had waited for its other checkpoints and held back their results: catch the error inside the checkpoint's work`,
    );
  }

  storeFull({ id, type }: TaskName, checkpoint: string, reason: string): void {
    if (this.#limiter.admit(`storeFull ${type}`) === null) return;
    coreOf(this.#node)?.log.warn(
      { event: "checkpoints.storeFull", path: this.#node.path, task: id, type, checkpoint },
      `the checkpoint ${JSON.stringify(checkpoint)} of task ${id} (${type}) waits up to five minutes for space: ${reason}`,
    );
  }
}
