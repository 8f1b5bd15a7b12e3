/**
 * Keeps `system.get` right while a step is held. XState frees the `systemId` of a child as soon as it computes the
 * child's stop, and has no public way to register the child again if that stop never happens.
 */
import type { AnyActor, AnyActorRef, AnyMachineSnapshot } from "xstate";
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";

/** Older versions of XState have no `getAll`. */
export interface ListingSystem {
  get: AnyActor["system"]["get"];
  getAll?: () => object;
}

/** @throws InvalidOptionError */
export function checkSystemId(option: string, id: unknown): string {
  if (typeof id === "string" && id !== "") return id;
  throw new InvalidOptionError(option, id, "a string that is not empty");
}

/** Reads the actor's options, because older versions of XState have no `systemId` on the actor. */
export function systemIdOf(actor: AnyActorRef): unknown {
  return propertyOf(propertyOf(actor, "options"), "systemId");
}

/** The ids that are in use in the system of a root actor, by its snapshot before a step. */
export function runningSystemIds(root: AnyActorRef, before: AnyMachineSnapshot | null): string[] {
  const children = Object.values<AnyActorRef | undefined>(before?.children ?? {});
  const named = children.flatMap((child) => [...withSystemIds(child)]);
  const running = named.filter(([, actor]) => propertyOf(actor.getSnapshot(), "status") === "active");
  return [systemIdOf(root), ...running.map(([id]) => id)].filter((id) => typeof id === "string");
}

export class SystemIds {
  /** Running actors that XState no longer lists. */
  readonly #kept = new Map<string, AnyActorRef>();

  constructor(system: AnyActor["system"]) {
    const { get, getAll } = system as ListingSystem;
    system.get = (id) => this.#running(id as string) ?? (get(id) as unknown);
    if (getAll === undefined) return;
    (system as ListingSystem).getAll = () => ({
      ...getAll(),
      ...Object.fromEntries([...this.#kept].filter(([id]) => this.#running(id))),
    });
  }

  /** Lists the actor and its descendants under their ids again. */
  keep(actor: AnyActorRef | undefined): void {
    this.#dropEnded();
    for (const [id, each] of withSystemIds(actor)) if (this.#running(id) === undefined) this.#kept.set(id, each);
  }

  /** Undoes `keep`. */
  forget(actor: AnyActorRef | undefined): void {
    if (this.#kept.size === 0) return;
    for (const [id, each] of withSystemIds(actor)) if (this.#kept.get(id) === each) this.#kept.delete(id);
  }

  /** An actor that finishes by itself is not stopped, so `forget` is never called for it. */
  #dropEnded(): void {
    for (const id of this.#kept.keys()) this.#running(id);
  }

  #running(id: string): AnyActorRef | undefined {
    const actor = this.#kept.get(id);
    if (actor === undefined || propertyOf(actor.getSnapshot(), "status") === "active") return actor;
    this.#kept.delete(id);
    return undefined;
  }
}

function* withSystemIds(actor: AnyActorRef | undefined): Iterable<[string, AnyActorRef]> {
  if (actor === undefined) return;
  const id = systemIdOf(actor);
  if (typeof id === "string") yield [id, actor];
  const children = propertyOf(actor.getSnapshot(), "children") ?? {};
  for (const child of Object.values(children as Record<string, AnyActorRef | undefined>)) yield* withSystemIds(child);
}
