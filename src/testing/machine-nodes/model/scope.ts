/**
 * What XState needs of an actor and its system during `transition`. Actions really run, but their timers, events and
 * invocations become data of the model.
 *
 * Each member does what XState's does in a node, which `test/testing/model-lockstep.test.ts` checks. Any other member
 * is a gap. Some are private names of XState, so the model's tests also run on the oldest version.
 */
import { type AnyActor, type AnyActorScope, type AnyEventObject, type InspectionEvent, toObserver } from "xstate";
import { propertyOf } from "../../../base/mishaps.js";
import type { Node } from "../../../node-api/node.js";
import { parentPath } from "../../../tree/protocol/path.js";
import { hasEffect } from "../../../statechart/has-effect.js";
import { STOP_CHILD } from "../../../statechart/guards/held-step.js";
import { notePassedOn, surround } from "../../../statechart/host.js";
import { lendParent } from "../../../statechart/guards/lent-parent.js";
import { isPort, portOf } from "../../../statechart/port.js";
import { Asks, type AsksPort } from "./asks.js";
import { InnerActors, type InnerActorsPort } from "./inner-actors.js";
import { childrenOf, type Draft, type Member, type OpenAsk } from "./state.js";
import { Timers } from "./timers.js";

export interface ScopePort extends InnerActorsPort, AsksPort {
  send(path: string, event: AnyEventObject): void;
}

type Action = Parameters<AnyActorScope["actionExecutor"]>[0];

export class Scope {
  readonly forXState: AnyActorScope;
  readonly timers: Timers;
  readonly asks: Asks;
  readonly innerActors: InnerActors;
  /** Whether a transition has taken the present event. Null until the first microstep, as in `RootStep`. */
  isHandled: boolean | null = null;
  /** What XState has put off until the end of the transition. A job may add further ones. */
  readonly deferred: (() => void)[] = [];
  readonly #port: ScopePort;
  readonly #path: string;
  readonly #self: object;

  constructor(port: ScopePort, path: string) {
    this.#port = port;
    this.#path = path;
    this.timers = new Timers(port.draft, port.root, path);
    this.asks = new Asks(port, path, this.timers, this.deferred);
    this.innerActors = new InnerActors(port, path, this.asks);
    const system = this.#createSystem();
    this.#self = this.#createSelf(system);
    const defer = (job: () => void): void => void this.deferred.push(job);
    const actionExecutor = (action: Action): void => {
      // XState runs the first actions only when the actor starts.
      if (this.#member.snapshot === null) defer(() => this.#execute(action));
      else this.#execute(action);
    };
    // Only `self.on`, which is a gap, could hear an emitted event.
    const scope = { logger: ignore, emit: ignore, self: this.#self, id: path, system, defer, actionExecutor };
    this.forXState = scope as unknown as AnyActorScope;
  }

  get #member(): Member {
    return this.#port.draft.at(this.#path);
  }

  /** Sends an event to another node, to the machine itself, or to one of its stand-ins. */
  relay(target: object, event: AnyEventObject): void {
    if (isPort(target)) this.#port.calls.noteIfReply(this.#path, event);
    if (target === this.#self) this.#port.send(this.#path, event);
    else if (isPort(target)) (target as { _send(event: AnyEventObject): void })["_send"](event);
    else this.innerActors.give(target, event);
  }

  /** `event` is the ask's reply or its timeout. */
  endAsk(ask: OpenAsk, event: AnyEventObject): void {
    this.innerActors.stop(ask.actor);
    this.#port.send(this.#path, this.asks.resultOf(ask, event));
  }

  #inspect(event: InspectionEvent): void {
    if (event.type === "@xstate.actor") return this.innerActors.adopt(event.actorRef as AnyActor);
    this.#port.draft.countWork();
    if (event.type === "@xstate.microstep") this.isHandled ??= event["_transitions"].some(hasEffect);
  }

  #execute({ type, exec, info, params }: Action): void {
    if (type === STOP_CHILD) return this.innerActors.stop(params as AnyActor | undefined);
    const result = (exec as ((...args: unknown[]) => unknown) | undefined)?.(info, params);
    if (typeof propertyOf(result, "then") !== "function") return;
    Promise.resolve(result).catch(ignore);
    this.#port.draft.giveUp(`${this.#path} has an async action`);
  }

  #createSystem(): object {
    const { draft, calls, root } = this.#port;
    const path = this.#path;
    const system = this.#withGaps("system", {
      // An inner actor only keeps these two.
      _clock: undefined,
      _logger: undefined,
      _bookId: () => draft.newSessionId(),
      _set: (systemId: string, actor: AnyActor) => this.innerActors.register(systemId, actor),
      _relay: (_source: unknown, target: object, event: AnyEventObject) => this.relay(target, event),
      _sendInspectionEvent: (event: InspectionEvent) => this.#inspect(event),
      scheduler: this.#withGaps("system.scheduler", {
        schedule: (_source: unknown, target: object, event: AnyEventObject, delayMs: number, id?: string) =>
          this.timers.set({ id, target, event, delayMs }),
        cancel: (_source: unknown, id: string) => this.timers.cancel(id),
      }),
    });
    const { machine, actor } = this.#member.plan;
    const parent = actor === undefined ? parentPath(path) : null;
    const toParent = (event: AnyEventObject): void => {
      notePassedOn(system, event);
      calls.postToNode(path, null, event);
    };
    if (parent !== null) lendParent(system, machine, portOf(parent, toParent));
    surround(system, {
      node: nodeAt(draft, actor === undefined ? path : root),
      isTestedDurable: actor === "durable",
      owed: { delete: (replyTo) => void this.asks.settle(replyTo) },
      machineHost: {
        probe: { sentToActor: (to, event, create) => calls.postToActor(path, to, event, create) },
        post: (to, event) => calls.postToNode(path, to, event),
      },
    });
    return system;
  }

  #createSelf(system: object): object {
    const sessionId = (): string => this.#member.sessionId;
    return this.#withGaps("self", {
      get id() {
        return sessionId();
      },
      get sessionId() {
        return sessionId();
      },
      system,
      _parent: undefined,
      getSnapshot: () => this.#member.snapshot ?? undefined,
      send: (event: AnyEventObject) => this.relay(this.#self, event),
      subscribe: (...given: Parameters<typeof toObserver>) => this.#subscribe(toObserver(...given)),
    });
  }

  #subscribe(observer: ReturnType<typeof toObserver>): { unsubscribe(): void } {
    const { draft } = this.#port;
    const path = this.#path;
    if (observer.next) draft.giveUp(`${path} subscribes to its own snapshots`);
    draft.change(path, { observers: [...this.#member.observers, observer] });
    const unsubscribe = (): void => {
      if (!(path in draft.state.members)) return;
      draft.change(path, { observers: this.#member.observers.filter((each) => each !== observer) });
    };
    return { unsubscribe };
  }

  #withGaps(owner: string, members: object): object {
    const get = (target: object, name: string | symbol): unknown =>
      name in target || typeof name === "symbol"
        ? Reflect.get(target, name)
        : this.#port.draft.giveUp(`${this.#path} uses ${owner}.${name}`);
    return new Proxy(members, { get });
  }
}

/** What `check` and `nodeOf` get in place of a node. */
export function nodeAt(draft: Draft, path: string): Node {
  const get = (_target: object, name: string | symbol): unknown => {
    if (typeof name === "symbol") return undefined;
    if (name === "path") return path;
    if (name !== "state") draft.giveUp(`the model has no node.${name}`);
    const hasCrashedChild = childrenOf(draft.state, path).some((each) => draft.at(each).snapshot === null);
    return hasCrashedChild && draft.state.downSinceMs !== null ? "DEGRADED" : "SYNCHRONIZED";
  };
  return new Proxy({}, { get }) as Node;
}

function ignore(): void {}
