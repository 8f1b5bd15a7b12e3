/** The live actors that run in this replica, by kind and id. */
import type { NodeCore } from "../../tree/node/core/core.js";
import { compareIds } from "../state/names.js";
import type { LiveActor } from "./live-actor.js";
import type { Address, Target } from "./messages.js";

export class LocalActors {
  readonly #core: NodeCore;
  readonly #byKind = new Map<string, Map<string, LiveActor>>();
  /** Kept until an actor of the kind starts or ends, so that the pages of a list share one sort. */
  readonly #sorted = new Map<string, readonly LiveActor[]>();

  constructor(core: NodeCore) {
    this.#core = core;
  }

  get kinds(): readonly string[] {
    return [...this.#byKind.keys()];
  }

  get(address: Address): LiveActor | undefined {
    return this.#byKind.get(address.kind)?.get(address.id);
  }

  /** Returns undefined if this very start of the id is not here. */
  find(target: Target): LiveActor | undefined {
    const actor = this.get(target);
    return target.boot === this.#core.boot && actor?.serial === target.serial ? actor : undefined;
  }

  sizeOf(kind: string): number {
    return this.#byKind.get(kind)?.size ?? 0;
  }

  of(kind: string): Iterable<LiveActor> {
    return this.#byKind.get(kind)?.values() ?? [];
  }

  all(): LiveActor[] {
    return this.kinds.flatMap((kind) => [...this.of(kind)]);
  }

  sorted(kind: string): readonly LiveActor[] {
    if (!this.#byKind.has(kind)) return [];
    const sorted = this.#sorted.get(kind) ?? [...this.of(kind)].toSorted((a, b) => compareIds(a.id, b.id));
    this.#sorted.set(kind, sorted);
    return sorted;
  }

  /** Takes the place of an earlier actor of the id. */
  set(actor: LiveActor): void {
    const actors = this.#byKind.get(actor.kind) ?? new Map<string, LiveActor>();
    this.#byKind.set(actor.kind, actors.set(actor.id, actor));
    this.#sorted.delete(actor.kind);
  }

  /** Returns false if a successor has the id. */
  delete(actor: LiveActor): boolean {
    if (this.get(actor) !== actor) return false;
    this.#byKind.get(actor.kind)?.delete(actor.id);
    this.#sorted.delete(actor.kind);
    return true;
  }
}
