/**
 * What the option `inspect` receives: XState's inspection events, arranged as a tree, and the messages between nodes.
 *
 * Each node's machine is the root of an actor system of its own, and its parent may run in another process. So the
 * events carry views of the actors, which have the session id and the parent that follow from the node's path.
 */
import { type AnyActorRef, createActor, createMachine, type InspectionEvent } from "xstate";
import { isAmongClients } from "../../protocol/client-path.js";
import type { Message } from "../../protocol/messages.js";
import { parentPath, rootOf } from "../../protocol/path.js";
import { allBelow } from "../../protocol/sequence.js";
import type { NodeCore } from "../core/core.js";
import type { Inspect } from "../options/options.js";
import { isBuiltIn } from "../routing/built-in-lane.js";
import { actorOf, callIdOf, detailOf, isHeartbeat, labelOf } from "./message-summary.js";

type Listener = (event: InspectionEvent) => void;

/** How many actors and calls are remembered. A forgotten actor is introduced again. */
const REMEMBERED_MAX = 10_000;
const RECOVERY_TIMEOUT = "xstate.after.recoveryTimeout";

const trees = new WeakMap<Inspect, InspectedTree>();

/** Reports the node's messages to `inspect`, and returns the inspector for the node's coordination machine. */
export function inspectNode(core: NodeCore, inspect: Inspect): Listener {
  const tree = treeOf(inspect);
  const { path } = core;
  const hidesRecoveryTimeout = core.options.recoveryTimeoutMs === null;
  let view: AnyActorRef | undefined;
  core.tap = {
    carried: (from, to, messages) => {
      for (const message of messages) if (message.kind !== "unknown") tree.carried(path, from, to, message);
    },
    stepped: () => {},
  };
  core.emitter.on("node.ended", () => tree.running.delete(core.path, core));
  return (event) => {
    if (hidesRecoveryTimeout && isOfRecoveryTimeout(event)) return;
    view ??= tree.add(path, event.actorRef as AnyActorRef);
    if (event.type === "@xstate.snapshot" && event.event.type === "xstate.init") tree.running.add(path, core);
    tree.report(path, withView(event, event.actorRef, view));
  };
}

/** Returns the inspector for a user's machine, which appears below the node at `path`. */
export function inspectMachine(path: string, inspect: Inspect): Listener {
  const tree = treeOf(inspect);
  let root: { readonly actor: unknown; readonly view: AnyActorRef } | undefined;
  return (event) => {
    root ??= { actor: event.actorRef, view: viewOf(event.actorRef as AnyActorRef, { _parent: tree.actorAt(path) }) };
    tree.report(path, withView(event, root.actor, root.view));
  };
}

function treeOf(inspect: Inspect): InspectedTree {
  const tree = trees.get(inspect) ?? new InspectedTree(inspect);
  trees.set(inspect, tree);
  return tree;
}

/** The running nodes by path. During a handover a path has two. */
class RunningNodes {
  readonly #byPath = new Map<string, Set<NodeCore>>();

  has(path: string): boolean {
    return this.#byPath.has(path);
  }

  add(path: string, core: NodeCore): void {
    this.#byPath.set(path, (this.#byPath.get(path) ?? new Set<NodeCore>()).add(core));
  }

  delete(path: string, core: NodeCore): void {
    const cores = this.#byPath.get(path);
    cores?.delete(core);
    if (cores?.size === 0) this.#byPath.delete(path);
  }
}

/** The nodes that share one inspector, and the nodes and clients that they exchange messages with. */
class InspectedTree {
  readonly running = new RunningNodes();
  readonly #inspect: Inspect;
  readonly #actors = new Map<string, AnyActorRef>();
  /** The paths of the actors that stand for nodes without this inspector. */
  readonly #peers = new Set<string>();
  readonly #callNames = new Map<string, string>();

  constructor(inspect: Inspect) {
    this.#inspect = inspect;
  }

  report(path: string, event: InspectionEvent): void {
    const placed = { ...event, rootId: sessionIdOf(rootOf(path)) };
    if (typeof this.#inspect === "function") this.#inspect(placed);
    else this.#inspect.next?.(placed);
  }

  /** Places an actor at a path, and returns its view. */
  add(path: string, actor: AnyActorRef): AnyActorRef {
    const parent = isAmongClients(path) ? null : parentPath(path);
    const view = viewOf(actor, { sessionId: sessionIdOf(path), _parent: parent ? this.actorAt(parent) : undefined });
    this.#peers.delete(path);
    this.#actors.set(path, view);
    if (this.#actors.size > REMEMBERED_MAX) this.#forgetOneActor();
    return view;
  }

  /** Introduces an actor without states if the path has none yet. */
  actorAt(path: string): AnyActorRef {
    const known = this.#actors.get(path);
    if (known !== undefined) return known;
    const actorRef = this.add(path, createActor(createMachine({ id: path }), { id: path }));
    this.#peers.add(path);
    this.report(path, { type: "@xstate.actor", actorRef, rootId: "" });
    return actorRef;
  }

  /** Both ends of a link see a message. The receiver reports it, or the sender if the receiver lacks this inspector. */
  carried(witness: string, from: string, to: string, message: Message): void {
    const { kind } = message;
    if (isHeartbeat(kind) || ("name" in message && isBuiltIn(message.name))) return;
    const callId = callIdOf(message);
    const name = callId === undefined ? undefined : this.#nameOf(callId, message);
    if (callId !== undefined && name === undefined) return;
    const detail = detailOf(message);
    const event = { type: labelOf(kind, name), kind, ...(callId && { callId }), ...(detail && { detail }) };
    for (const target of witness === from ? this.#uninspectedReceivers(from, to) : [witness]) {
      const sourceRef = this.actorAt(actorOf(from));
      const actorRef = this.actorAt(actorOf(target));
      this.report(witness, { type: "@xstate.event", actorRef, sourceRef, event, rootId: "" });
    }
  }

  #uninspectedReceivers(from: string, to: string): readonly string[] {
    if (to === allBelow(from)) return [...this.#peers].filter((path) => parentPath(path) === from);
    return this.running.has(to) ? [] : [to];
  }

  /** Undefined for the answer to a call that was not shown. */
  #nameOf(callId: string, message: Message): string | undefined {
    if ("name" in message) this.#callNames.set(callId, message.name);
    if (this.#callNames.size > REMEMBERED_MAX) this.#callNames.delete(this.#callNames.keys().next().value as string);
    return this.#callNames.get(callId);
  }

  #forgetOneActor(): void {
    for (const path of this.#actors.keys()) {
      if (this.running.has(path)) continue;
      this.#actors.delete(path);
      this.#peers.delete(path);
      return;
    }
  }
}

/** It differs from the actor's id, or Stately's inspector would name each node after its machine. */
function sessionIdOf(path: string): string {
  return `node:${path}`;
}

/** The actor with some fields replaced. A real `_parent` would receive the actor's errors and share its system. */
function viewOf(actor: AnyActorRef, fields: Readonly<Record<PropertyKey, unknown>>): AnyActorRef {
  return new Proxy(actor, {
    get: (target, key): unknown => {
      if (Object.hasOwn(fields, key)) return fields[key];
      const value: unknown = Reflect.get(target, key);
      return typeof value === "function" && key !== "constructor" ? value.bind(target) : value;
    },
  });
}

function withView(event: InspectionEvent, actor: unknown, view: AnyActorRef): InspectionEvent {
  const isSource = event.type === "@xstate.event" && event.sourceRef === actor;
  return { ...event, ...(event.actorRef === actor && { actorRef: view }), ...(isSource && { sourceRef: view }) };
}

/** The machine arms this timer even when the timeout is off. It then fires at once, without effect. */
function isOfRecoveryTimeout(event: InspectionEvent): boolean {
  if ("event" in event) return event.event.type.startsWith(RECOVERY_TIMEOUT);
  if (event.type !== "@xstate.action") return false;
  const { id, sendId = id } = (event.action.params ?? {}) as { readonly id?: unknown; readonly sendId?: unknown };
  return typeof sendId === "string" && sendId.startsWith(RECOVERY_TIMEOUT);
}
