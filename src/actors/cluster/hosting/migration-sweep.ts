/**
 * Migrates the sleeping actors that a deploy has left with wrong timers or invocations, or in a state that they must leave.
 * An actor is otherwise migrated when it wakes, and a timer that `migrate` adds would never wake it.
 *
 * A migration cannot be undone, so the sweep waits until the older hosts have left, writes only the actors that need it,
 * goes slowly, and stops at the first actor that it cannot migrate.
 */
import { shardOf } from "../../../../machines/actors/placement.js";
import { compareVersions } from "../../../../machines/actors/versions.js";
import { sleep } from "../../../base/async/sleep.js";
import type { Clock } from "../../../base/time/clock.js";
import { withDescendants } from "../../../statechart/describe.js";
import { statePath } from "../../../statechart/view.js";
import type { ActorKind } from "../../kind/actor-kind.js";
import { wakeDecisionOn } from "../../shard/outdated-row.js";
import { inspecting, type Surroundings } from "../../shard/residents/activation.js";
import type { Shard } from "../../shard/shard.js";
import type { ActorFilter, KindStore, StoredActor } from "../../state/state.js";
import { isTransient } from "../../statechart/new-always.js";
import { inGroups, type Sweep } from "./shard-sweeps.js";

export interface MigrationPort {
  readonly kind: ActorKind;
  readonly store: KindStore;
  readonly clock: Clock;
  readonly node: object;
  /** The machine versions of the kind's other hosts. */
  otherVersions(): readonly string[];
  /** The sweep has stopped for good at this actor. */
  stopped(id: string, reason: string): void;
}

type Shards = ReadonlyMap<number, Shard>;

const GROUP_SIZE = 20;
/** With `GROUP_SIZE`, a host writes at most 200 actors a second, and examines at most 2,000. */
const WRITE_PAUSE_MS = 100;
const READ_PAUSE_MS = 10;

export class MigrationSweep implements Sweep {
  readonly #port: MigrationPort;
  readonly #around: Surroundings;
  /** The paths of the states that an `always` leaves at once. An actor rests there only after a deploy. */
  readonly #transientStates: readonly string[];
  #hasStopped = false;

  constructor(port: MigrationPort) {
    const { kind, store, node } = port;
    this.#port = port;
    this.#around = inspecting(kind, store.valueBytesMax, node);
    this.#transientStates = withDescendants(kind.machine.root)
      .filter(isTransient)
      .map(({ path }) => statePath(path));
  }

  isDue(): boolean {
    const { version } = this.#port.kind;
    if (this.#hasStopped || (version === "" && this.#transientStates.length === 0)) return false;
    return !this.#port.otherVersions().some((other) => this.#isOlder(other));
  }

  async pass(shards: Shards, signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#port;
    for (const filter of await this.#filters([...shards.keys()], signal)) {
      const groups = inGroups(
        (page) => store.scan({ ...filter, ...page, shards: [...shards.keys()] }),
        GROUP_SIZE,
        signal,
      );
      for await (const rows of groups) {
        if (!this.isDue()) throw new Error("an older host has returned");
        const outdated = this.#outdatedAmong(rows);
        await Promise.all(outdated.map((row) => this.#wake(row, shards)));
        if (this.#hasStopped) return;
        await sleep(clock, outdated.length > 0 ? WRITE_PAUSE_MS : READ_PAUSE_MS, signal);
      }
    }
  }

  #isOlder(version: string): boolean {
    return compareVersions(version, this.#port.kind.version) < 0;
  }

  /** The paused come first, so that an actor which its migration pauses is not taken up twice. */
  async #filters(shards: readonly number[], signal: AbortSignal): Promise<readonly ActorFilter[]> {
    const { store, kind } = this.#port;
    const filters: ActorFilter[] = [];
    for (const status of ["paused", "active"] as const) {
      const { byVersion, byState } = await store.count({ status, shards }, { signal });
      for (const version of byVersion.keys()) if (this.#isOlder(version)) filters.push({ status, version });
      for (const state of status === "active" ? this.#transientStates : []) {
        if (byState.has(state)) filters.push({ status, version: kind.version, states: [state] });
      }
    }
    return filters;
  }

  /** It looks no further than the first failure. */
  #outdatedAmong(rows: readonly StoredActor[]): readonly StoredActor[] {
    const outdated: StoredActor[] = [];
    for (const row of rows) {
      const decision = wakeDecisionOn(this.#around, row, Math.floor(this.#port.clock.wallNow()));
      if (decision.type === "wake") outdated.push(row);
      if (decision.type !== "failure") continue;
      this.#stop(row.id, decision.reason);
      break;
    }
    return outdated;
  }

  /** Any call makes the shard load the actor and commit its migration. */
  async #wake({ id, status }: StoredActor, shards: Shards): Promise<void> {
    const view = await shards.get(shardOf(id, this.#port.store.shards))?.get(id);
    if (view?.status === "paused" && status !== "paused") this.#stop(id, "it was paused when it woke");
  }

  #stop(id: string, reason: string): void {
    if (!this.#hasStopped) this.#port.stopped(id, reason);
    this.#hasStopped = true;
  }
}
