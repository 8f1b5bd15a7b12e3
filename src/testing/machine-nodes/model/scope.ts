/**
 * What XState needs of an actor and its system during `transition`. Actions really run, but their timers, events and
 * invocations become data of the model.
 *
 * These are private names of XState, so the model's tests also run on the oldest version.
 */
import { type AnyActor, type AnyActorScope, type AnyEventObject, toObserver } from "xstate";
import { nodeChildren } from "../../../tree/node/machine/node-children.js";
import type { Node } from "../../../tree/node/node.js";
import { parentPath } from "../../../tree/protocol/path.js";
import { surround } from "../../../tree/statechart/host.js";
import { STAYS_IN_TREE } from "../../../tree/statechart/logic.js";
import { isPort, portOf } from "../../../tree/statechart/port.js";
import type { MachineTestSettings } from "../options.js";
import { nameOf } from "../tested-machine.js";
import type { Calls } from "./calls.js";
import { childrenOf, type Draft, type Invocation, ModelGap, type Timer } from "./state.js";

export interface ScopePort {
  readonly root: string;
  readonly settings: MachineTestSettings;
  readonly draft: Draft;
  readonly calls: Calls;
  send(path: string, event: AnyEventObject): void;
  /** The machine has invoked `nodeChildren`. */
  followChildren(path: string, invocation: Invocation): void;
}

export class Scope {
  readonly forXState: AnyActorScope;
  /** What XState has put off until the end of the transition. */
  readonly deferred: (() => void)[] = [];
  readonly #port: ScopePort;
  readonly #path: string;
  readonly #self: object;

  constructor(port: ScopePort, path: string) {
    this.#port = port;
    this.#path = path;
    const system = this.#createSystem();
    this.#self = this.#createSelf(system);
    const unused = { logger: ignore, emit: ignore, stopChild: ignore };
    const defer = (job: () => void): void => void this.deferred.push(job);
    const actionExecutor: AnyActorScope["actionExecutor"] = ({ exec, info, params }) =>
      this.#assertSynchronous((exec as ((...args: unknown[]) => unknown) | undefined)?.(info, params));
    const scope = { ...unused, self: this.#self, id: path, sessionId: path, system, defer, actionExecutor };
    this.forXState = scope as unknown as AnyActorScope;
  }

  /** Sends an event to another node, to the machine itself, or to one of its stand-ins. */
  relay(target: object, event: AnyEventObject): void {
    const { draft } = this.#port;
    const path = this.#path;
    if (isPort(target)) return (target as { _send(event: AnyEventObject): void })["_send"](event);
    if (target === this.#self) return void draft.jobs.unshift(() => this.#port.send(path, event));
    const note = (each: Invocation): Invocation =>
      each.actor === target ? { ...each, received: [...each.received, event] } : each;
    draft.change(path, { invocations: draft.at(path).invocations.map(note) });
  }

  #createSystem(): object {
    const { draft, calls, root } = this.#port;
    const path = this.#path;
    const system = {
      _bookId: () => "x:0",
      _register: ignore,
      _unregister: ignore,
      _set: ignore,
      _relay: (_source: unknown, target: object, event: AnyEventObject) => this.relay(target, event),
      _sendInspectionEvent: ({ type, actorRef }: { type: string; actorRef: AnyActor }) =>
        type === "@xstate.actor" ? this.#adopt(actorRef) : draft.countWork(),
      scheduler: {
        schedule: (_source: unknown, target: object, event: AnyEventObject, delayMs: number, id?: string) =>
          this.#setTimer({ path, id, target, event, delayMs, dueAtMs: draft.state.nowMs + delayMs }),
        cancel: (_source: unknown, id: string) => this.#clearTimer(id),
        cancelAll: ignore,
      },
      get: () => {
        throw new ModelGap(`${path} uses system.get`);
      },
    };
    surround(system, {
      node: nodeAt(draft, draft.at(path).plan.actor === undefined ? path : root),
      machineHost: {
        probe: { sentToActor: (to, event, create) => calls.postToActor(path, to, event, create) },
        post: (to, event) => calls.postToNode(path, to, event),
      },
    });
    return system;
  }

  #createSelf(system: object): object {
    const { draft, calls } = this.#port;
    const path = this.#path;
    const parent = draft.at(path).plan.actor === undefined ? parentPath(path) : null;
    return {
      id: path,
      system,
      _parent: parent === null ? undefined : portOf(parent, (event) => calls.postToNode(path, null, event)),
      getSnapshot: () => draft.at(path).snapshot,
      send: (event: AnyEventObject) => this.relay(this.#self, event),
      subscribe: (...given: Parameters<typeof toObserver>) => {
        const observer = toObserver(...given);
        if (observer.next) throw new ModelGap(`${path} subscribes to its own snapshots`);
        draft.change(path, { observers: [...draft.at(path).observers, observer] });
        return { unsubscribe: ignore };
      },
    };
  }

  #setTimer(timer: Timer): void {
    const { state } = this.#port.draft;
    state.timers = [...state.timers, timer].toSorted(
      (one, other) => one.dueAtMs - other.dueAtMs || this.#byPath(one, other),
    );
  }

  /** As in `RunMachines.timers`: the tested node first, and the others by path. */
  #byPath(one: Timer, other: Timer): number {
    if (one.path === other.path) return 0;
    if (other.path === this.#port.root) return 1;
    return one.path === this.#port.root || one.path < other.path ? -1 : 1;
  }

  #clearTimer(id: string): void {
    const { state } = this.#port.draft;
    state.timers = state.timers.filter((timer) => timer.path !== this.#path || timer.id !== id);
  }

  /** XState announces an actor before it starts. None of them runs in the model. */
  #adopt(actor: AnyActor): void {
    const { draft, settings, root } = this.#port;
    const path = this.#path;
    const logic = actor.logic as { readonly start?: unknown };
    const name = nameOf(actor);
    const hasStandIn = Object.hasOwn(settings.invocations, name);
    actor.start = () => actor;
    if ("root" in logic || logic.start === undefined) throw new ModelGap(`${path} has the inner actor ${name}`);
    if (!hasStandIn && logic !== nodeChildren) {
      const reallyRuns = path === root || STAYS_IN_TREE in logic;
      if (reallyRuns) throw new ModelGap(`${path}: ${name} has no stand-in`);
      return;
    }
    const invocation = { actor, name: hasStandIn ? name : null, received: [] };
    draft.change(path, { invocations: [...draft.at(path).invocations, invocation] });
    if (!hasStandIn) this.#port.followChildren(path, invocation);
  }

  #assertSynchronous(result: unknown): void {
    if (!(result instanceof Promise)) return;
    result.catch(ignore);
    throw new ModelGap(`${this.#path} has an async action`);
  }
}

/** What `check` and `nodeOf` get in place of a node. */
export function nodeAt(draft: Draft, path: string): Node {
  const get = (_target: object, name: string | symbol): unknown => {
    if (typeof name === "symbol") return undefined;
    if (name === "path") return path;
    if (name !== "state") throw new ModelGap(`the model has no node.${name}`);
    const hasCrashedChild = childrenOf(draft.state, path).some((each) => draft.at(each).snapshot === null);
    return hasCrashedChild && draft.state.downSinceMs !== null ? "DEGRADED" : "SYNCHRONIZED";
  };
  return new Proxy({}, { get }) as Node;
}

function ignore(): void {}
