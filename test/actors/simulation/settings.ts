/** The options of a run's hosts, kind and transport. Small limits stand in for large loads. */
import type { ActorKindOptions, ActorRetention } from "../../../src/actors.js";
import type { ShardLimits } from "../../../src/actors/shard/ports.js";
import type { Random } from "../../../src/base/time/clock.js";
import { pick } from "../../workflows/simulation/dags.js";

export interface Settings {
  readonly shards: number;
  readonly limits: ShardLimits;
  readonly idleMs: number;
  readonly retention: ActorRetention & { readonly keysMs: number };
  /** Further options of the kind. */
  readonly kind: Pick<ActorKindOptions, "maxSnapshotBytes" | "promisesMax" | "finishTimeoutMs" | "interruptionsMax">;
  readonly maxPayloadBytes: number;
  /** What each context holds besides its history. */
  readonly ballastBytes: number;
  /** The actor that the migration of version 2 cannot convert. */
  readonly unmigratable: string | null;
  /** Whether actors are deleted and created again, and finish more often. */
  readonly isDeleting: boolean;
}

export function drawSettings(random: Random, given: Partial<Settings>): Settings {
  const { isDeleting = random() < 0.4 } = given;
  const doneMs = isDeleting ? pick(random, [0, 100, 1_500, undefined]) : undefined;
  return {
    shards: pick(random, [1, 2, 3, 4]),
    idleMs: pick(random, [1, 100, 400]),
    // The first purge, after a minute, comes after the shorter time and before the longer one.
    retention: { keysMs: pick(random, [45_000, 120_000]), ...(doneMs !== undefined && { doneMs }) },
    kind: random() < 0.2 ? { finishTimeoutMs: 300, promisesMax: 2 } : {},
    maxPayloadBytes: 1_048_576,
    ballastBytes: 0,
    unmigratable: pick(random, ["a", null]),
    isDeleting,
    ...given,
    limits: { maxAwake: pick(random, [1, 100]), ...given.limits },
  };
}
