/**
 * `node.actor`: the reference through which users follow and control a node's XState actor.
 *
 * Users do not get the actor itself. Its events change only the machine, so a shutdown would skip the node's children and
 * hooks. XState would also rethrow a subscriber's exception, and so end the process. So every listener is guarded,
 * and gets copies in which this reference stands for the actor.
 */
import {
  type ActorRef,
  type InspectionEvent,
  type Observer,
  type Snapshot,
  type SnapshotFrom,
  type Subscription,
  toObserver,
} from "xstate";
import type {
  CoordinationEffect,
  CoordinationEvent,
  coordinationMachine,
} from "../../../../machines/node/coordination.js";
import { InvalidOptionError, WrongStateError } from "../../../base/errors.js";
import { propertyOf } from "../../../base/mishaps.js";
import type { NodeCore } from "../core/core.js";
import type { CoordinationActor } from "./coordination-run.js";
import { UserCopies } from "./user-copies.js";

type NodeSnapshot = SnapshotFrom<typeof coordinationMachine>;

type NodeActorEvent = Extract<
  CoordinationEvent,
  { type: "recovery.requested" | "fault.raised" | "shutdown.requested" }
>;

/** The type of `node.actor`: an XState `ActorRef` whose snapshots are those of `coordinationMachine`. */
export type NodeActor = ActorRef<NodeSnapshot, NodeActorEvent, CoordinationEffect>;

type Subscriber<Value> = Observer<Value> | ((value: Value) => void);

interface Selection<Value> {
  get(): Value;
  subscribe(subscriber: Subscriber<Value>): Subscription;
}

export interface ControlledNode {
  start(): Promise<void>;
  stop(): Promise<void>;
  recover(): void;
  fail(reason: string): void;
}

interface NodeActorPort {
  readonly core: NodeCore;
  readonly coordinator: { readonly actor: CoordinationActor };
  readonly ending: { readonly isOver: boolean };
  settleCounts(): void;
}

export class NodeActorRef implements NodeActor {
  readonly id: string;
  readonly sessionId: string;
  readonly #findNode: () => ControlledNode | null;
  readonly #port: NodeActorPort;
  readonly #actor: CoordinationActor;
  readonly #copies: UserCopies;
  #system: NodeActor["system"] | null = null;
  declare [Symbol.observable]: () => this;

  constructor(findNode: () => ControlledNode | null, port: NodeActorPort) {
    this.#findNode = findNode;
    this.#port = port;
    this.#actor = port.coordinator.actor;
    this.#copies = new UserCopies(this.#actor, this);
    this.id = this.#actor.id;
    this.sessionId = this.#actor.sessionId;
    // RxJS looks for this key. The symbol exists only with a polyfill.
    Object.defineProperty(this, Symbol.observable ?? "@@observable", { value: () => this, configurable: true });
  }

  get system(): NodeActor["system"] {
    const { system } = this.#actor;
    return (this.#system ??= {
      ...system,
      inspect: (subscriber) => {
        const { next } = toObserver(subscriber);
        return system.inspect((event) => this.#notify(next, this.forUser(event)));
      },
      getSnapshot: () => this.#copies.of(system.getSnapshot()),
      // XState would arm the machine's timers a second time.
      start: () => {},
    });
  }

  /** Stately's inspector draws the statechart from this property. */
  get logic(): typeof coordinationMachine {
    return this.#actor.logic;
  }

  get src(): NodeActor["src"] {
    return this.#actor.src;
  }

  /** XState recognizes an actor in a machine's context by this property. */
  get ref(): this {
    return this;
  }

  getSnapshot(): NodeSnapshot {
    this.#port.settleCounts();
    return this.#copies.of(this.#actor.getSnapshot());
  }

  getPersistedSnapshot(): Snapshot<unknown> {
    return this.#copies.of(this.#actor.getPersistedSnapshot());
  }

  toJSON(): unknown {
    return this.#actor.toJSON();
  }

  subscribe(
    subscriber?: Subscriber<NodeSnapshot>,
    error?: (error: unknown) => void,
    complete?: () => void,
  ): Subscription {
    const observer = toObserver(subscriber, error, complete);
    if (this.#port.ending.isOver) {
      this.#notify(observer.complete, undefined);
      return { unsubscribe: () => {} };
    }
    const snapshots = this.#actor.subscribe((snapshot) => this.#notify(observer.next, this.#copies.of(snapshot)));
    const forgetEnd = this.#port.core.emitter.on("node.ended", () => this.#notify(observer.complete, undefined));
    return {
      unsubscribe: () => {
        snapshots.unsubscribe();
        forgetEnd();
      },
    };
  }

  readonly on: NodeActor["on"] = (type, handler) =>
    this.#actor.on(type, (emitted) => this.#notify(handler, this.#copies.of(emitted)));

  /** Newer releases of XState 5 have this method on every reference. */
  select<Value>(
    selector: (snapshot: NodeSnapshot) => Value,
    isEqual: (one: Value, other: Value) => boolean = Object.is,
  ): Selection<Value> {
    const get = (): Value => selector(this.getSnapshot());
    const subscribe = (subscriber: Subscriber<Value>): Subscription => {
      const observer = toObserver(subscriber);
      let latest = get();
      const next = (snapshot: NodeSnapshot): void => {
        const value = selector(snapshot);
        if (isEqual(latest, value)) return;
        latest = value;
        this.#notify(observer.next, value);
      };
      return this.subscribe({ ...observer, next });
    };
    return { get, subscribe };
  }

  /** Bound, as in XState, so that it can be passed as a callback. */
  readonly send = (event: NodeActorEvent): void => {
    if (event?.type === "recovery.requested") return this.#node.recover();
    if (event?.type === "fault.raised") return this.#node.fail(event.reason);
    if (event?.type === "shutdown.requested") return this.stop();
    const rule = '"recovery.requested", "fault.raised" or "shutdown.requested"';
    throw new InvalidOptionError("event.type", propertyOf(event, "type"), rule);
  };

  /** XState's `sendTo` delivers through this method. */
  _send(event: NodeActorEvent): void {
    this.send(event);
  }

  start(): void {
    this.#node.start().catch((error: unknown) => this.#port.core.complain("node.actor.start()", error));
  }

  stop(): void {
    void this.#node.stop();
  }

  /** Copies an inspection event of the actor for user code. */
  forUser(event: InspectionEvent): InspectionEvent {
    return this.#copies.of(event);
  }

  get #node(): ControlledNode {
    const node = this.#findNode();
    if (node === null) throw new WrongStateError(`the actor of ${this.id} can only be observed`);
    return node;
  }

  #notify<Value>(listener: ((value: Value) => void) | undefined, value: Value): void {
    if (listener === undefined) return;
    const { core } = this.#port;
    core.emitter.notify(listener, value, (thrown) => core.complain("a subscriber of node.actor", thrown));
  }
}
