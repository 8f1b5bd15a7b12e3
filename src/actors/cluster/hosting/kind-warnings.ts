/** Warns once of a kind's `version` or `retention.doneMs` that does not do what its author expects. */
import type { NodeCore } from "../../../tree/node/core/core.js";
import type { ActorKind } from "../../kind/actor-kind.js";
import { versionWarnings } from "../../shard/dry-run.js";
import type { KindStore } from "../../state/state.js";

/** When the option is new, it misses all finished actors, so a sample finds them. */
const SAMPLE_SIZE = 100;

export class KindWarnings {
  readonly #core: NodeCore;
  readonly #kind: ActorKind;
  readonly #store: KindStore;
  #hasWarnedOfRetention = false;

  constructor(core: NodeCore, kind: ActorKind, store: KindStore) {
    this.#core = core;
    this.#kind = kind;
    this.#store = store;
  }

  checkVersion(): void {
    const { log, path } = this.#core;
    const { name: kind, version } = this.#kind;
    for (const { reason } of versionWarnings(version))
      log.warn({ event: "actors.versionUnordered", path, kind }, reason);
  }

  /** Call it for each claimed shard. On a central storage, the owner of the first shard checks the whole kind. */
  async checkRetention(shard: number): Promise<void> {
    const { doneMs } = this.#kind.settings;
    const { isCentral } = this.#store;
    if (doneMs === null || (isCentral && shard !== 0)) return;
    const query = { status: "done", limit: SAMPLE_SIZE, ...(!isCentral && { shards: [shard] }) } as const;
    // The shard itself reports a storage that fails.
    const finished = await this.#store.list(query).catch(() => []);
    const isMissed = finished.some(
      ({ wakeAtMs, updatedAtMs }) => (wakeAtMs ?? Infinity) > Math.ceil(updatedAtMs + doneMs),
    );
    if (isMissed && !this.#hasWarnedOfRetention) this.#warnOfRetention(doneMs);
  }

  #warnOfRetention(doneMs: number): void {
    this.#hasWarnedOfRetention = true;
    const { log, path, options } = this.#core;
    const kind = this.#kind.name;
    const before = new Date(Math.max(0, options.clock.wallNow() - doneMs)).toISOString();
    log.warn(
      { event: "actors.retentionMissed", path, kind },
      `retention.doneMs misses the actors of ${kind} that finished before it was set or lowered; delete those that are due with "fractal-tree actor delete ${kind} --all --status done --updated-before ${before}"`,
    );
  }
}
