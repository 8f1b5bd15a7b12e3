/**
 * The actors that one machine of the model invokes or spawns. XState creates them, but none of them starts, because many
 * states share each one. What they are doing is in the machine's `Member`.
 */
import type { AnyActor, AnyEventObject } from "xstate";
import { propertyOf } from "../../../base/mishaps.js";
import { isHoldLock } from "../../../coordination/locks/state-lock.js";
import { nodeChildren } from "../../../machine-nodes/node-children.js";
import { isAskLogic } from "../../../statechart/ask-snapshot.js";
import { STAYS_IN_TREE } from "../../../statechart/logic.js";
import { hasType } from "../../../statechart/guards/untyped-events.js";
import type { MachineTestSettings } from "../options.js";
import { nameOf } from "../tested-machine.js";
import type { Asks } from "./asks.js";
import type { Locks } from "./locks.js";
import type { Draft, Invocation } from "./state.js";

export interface InnerActorsPort {
  readonly root: string;
  readonly settings: MachineTestSettings;
  readonly draft: Draft;
  readonly locks: Locks;
  /** The machine has invoked `nodeChildren`. */
  followChildren(path: string, invocation: Invocation): void;
}

export class InnerActors {
  readonly #port: InnerActorsPort;
  readonly #draft: Draft;
  readonly #path: string;
  readonly #asks: Asks;
  readonly #adopted = new WeakSet<object>();

  constructor(port: InnerActorsPort, path: string, asks: Asks) {
    this.#port = port;
    this.#asks = asks;
    this.#draft = port.draft;
    this.#path = path;
  }

  /** XState announces an actor before it starts. */
  adopt(actor: AnyActor): void {
    const { settings, root } = this.#port;
    const draft: Draft = this.#draft;
    const path = this.#path;
    const logic = actor.logic as { readonly start?: unknown };
    const name = nameOf(actor);
    const hasStandIn = Object.hasOwn(settings.invocations, name);
    this.#adopted.add(actor);
    this.#replaceMethods(actor, name);
    if ("root" in logic || logic.start === undefined) draft.giveUp(`${path} has the inner actor ${name}`);
    if (propertyOf(actor.options, "syncSnapshot") === true) draft.giveUp(`${path} follows the snapshots of ${name}`);
    if (!hasStandIn && isAskLogic(logic)) return this.#asks.adopt(actor);
    if (!hasStandIn && isHoldLock(logic)) return this.#port.locks.request(path, actor);
    if (!hasStandIn && logic !== nodeChildren) {
      const reallyRuns = path === root || STAYS_IN_TREE in logic;
      if (reallyRuns) draft.giveUp(`${path}: ${name} has no stand-in`);
      return;
    }
    const invocation = { actor, name: hasStandIn ? name : null, received: [] };
    draft.change(path, { invocations: [...draft.at(path).invocations, invocation] });
    if (!hasStandIn) this.#port.followChildren(path, invocation);
  }

  /** @throws if a running actor has that id */
  register(systemId: string, actor: AnyActor): void {
    const { registered } = this.#draft.at(this.#path);
    if (registered.some(({ options }) => options.systemId === systemId))
      throw new Error(`Actor with system ID '${systemId}' already exists.`);
    this.#draft.change(this.#path, { registered: [...registered, actor] });
  }

  /** An actor that has ended ignores the event. */
  give(target: object, event: AnyEventObject | null | undefined): void {
    const draft: Draft = this.#draft;
    const path = this.#path;
    if (!this.#adopted.has(target)) draft.giveUp(`${path} sends to an actor that is not its own`);
    // XState ends or fails an actor at these.
    if (event === null || event === undefined || (hasType(event) && event.type.startsWith("xstate.")))
      draft.giveUp(`${path} sends one of XState's own events, or none, to an inner actor`);
    const note = (each: Invocation): Invocation =>
      each.actor === target ? { ...each, received: [...each.received, event] } : each;
    draft.change(path, { invocations: draft.at(path).invocations.map(note) });
  }

  /** Call it when the machine stops the actor, or when the actor ends. */
  stop(actor: AnyActor | undefined): void {
    if (actor === undefined) return;
    if (!this.#adopted.has(actor)) this.#draft.giveUp(`${this.#path} stops an actor that is not its own`);
    const ask = this.#asks.of(actor);
    if (ask !== undefined) this.#asks.remove(ask);
    this.#port.locks.release((request) => request.actor === actor);
    const { invocations, registered } = this.#draft.at(this.#path);
    this.#draft.change(this.#path, {
      invocations: invocations.filter((each) => each.actor !== actor),
      registered: registered.filter((each) => each !== actor),
    });
  }

  /** The actor's own snapshot stays the first one, and it never calls a listener. */
  #replaceMethods(actor: AnyActor, name: string): void {
    const getFirstSnapshot = actor.getSnapshot.bind(actor);
    const giveUp = (): never => this.#draft.giveUp(`${this.#path} observes the inner actor ${name}`);
    const isRunning = (): boolean => this.#draft.at(this.#path).invocations.some((each) => each.actor === actor);
    actor.start = () => actor;
    actor.getSnapshot = (): unknown => (isRunning() ? getFirstSnapshot() : giveUp());
    actor.getPersistedSnapshot = giveUp;
    actor.subscribe = giveUp;
    actor.on = giveUp;
  }
}
