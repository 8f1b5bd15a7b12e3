/**
 * What the option `inspect` receives: XState's inspection events, arranged as a tree, and the messages between nodes.
 *
 * Each node's machine is the root of an actor system of its own, and its parent may run in another process. So the
 * events carry views of the actors, which have the session id and the parent that follow from the node's path.
 *
 * Several processes may feed one inspector, so an inspected node registers itself and reports the messages that it
 * receives. A neighbour does both for a node whose handshake says that it is not inspected.
 *
 * An inspector may reject a second actor under a known session id, or take `stopped` as final. So a later node at a path
 * has its boot id in its session id.
 */
import { type AnyActorRef, type AnyEventObject, createActor, createMachine, type InspectionEvent } from "xstate";
import { isAmongClients } from "../../tree/protocol/client-path.js";
import { labelOf } from "../message-label.js";
import type { Message } from "../../tree/protocol/messages.js";
import { parentPath, rootOf } from "../../tree/protocol/path.js";
import { POST_EVENTS_MAX } from "../../tree/protocol/post.js";
import { allBelow } from "../../tree/protocol/sequence.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Inspect } from "../../tree/node/options/options.js";
import { isBuiltIn } from "../../tree/node/routing/built-in-lane.js";
import { createView, moveView } from "./actor-views.js";
import { contentOf, type MessageContent } from "./message-content.js";
import { actorOf, bootOfSender, callIdOf, isHeartbeat } from "./message-summary.js";
import { RunningNodes } from "./running-nodes.js";
import type { ShownMessage } from "./shown-messages.js";

/** The actors that are shown for a path. */
interface Place {
  /** Has the path's plain session id, by which other processes name the path too. */
  readonly first: AnyActorRef;
  /** The node that has run there last, if it ran in this process. */
  latest: { readonly view: AnyActorRef; readonly boot: string } | null;
}

/** How many actors and calls are remembered. A forgotten actor is introduced again at its next handshake. */
const REMEMBERED_MAX = 10_000;

const trees = new WeakMap<Inspect, InspectedTree>();

export function treeOf(inspect: Inspect): InspectedTree {
  const tree = trees.get(inspect) ?? new InspectedTree(inspect);
  trees.set(inspect, tree);
  return tree;
}

/** The nodes that share one inspector, and the nodes and clients that they exchange messages with. */
export class InspectedTree {
  /** Distinguishes this process from others that feed the inspector. It is the boot id of its first node. */
  id = "";
  readonly running = new RunningNodes();
  readonly #inspect: Inspect;
  readonly #places = new Map<string, Place>();
  /** Whether the node at a path is inspected, here or elsewhere. It is unknown until its handshake. */
  readonly #isInspected = new Map<string, boolean>();
  /** The last handshake sent to each unknown node, which is reported if that node turns out not to be inspected. */
  readonly #unanswered = new Map<string, InspectionEvent>();
  /** The nodes that were last reported as stopped, and have sent no handshake since. */
  readonly #stopped = new WeakSet<object>();
  readonly #callNames = new Map<string, string>();

  constructor(inspect: Inspect) {
    this.#inspect = inspect;
  }

  report(path: string, event: InspectionEvent): void {
    if (event.type === "@xstate.snapshot" && event.snapshot.status === "active") this.#stopped.delete(event.actorRef);
    else if (event.type === "@xstate.snapshot") this.#stopped.add(event.actorRef);
    const placed = { ...event, rootId: sessionIdOf(rootOf(path)) };
    if (typeof this.#inspect === "function") this.#inspect(placed);
    else this.#inspect.next?.(placed);
  }

  /** Places the actor of an inspected node at its path, and returns its view. */
  add({ path, boot }: NodeCore, actor: AnyActorRef): AnyActorRef {
    this.id ||= boot;
    const view = this.#viewOfNewNode(path, boot, actor);
    this.#isInspected.set(path, true);
    this.#placeAt(path).latest = { view, boot };
    return view;
  }

  isShownRunning(path: string, view: AnyActorRef): boolean {
    return this.#isInspected.get(path) === true && !this.#stopped.has(view);
  }

  /** Returns an actor without states for a node that runs elsewhere. That does not register it. */
  actorAt(path: string): AnyActorRef {
    const { first, latest } = this.#placeAt(path);
    return this.running.at(path).findLast(({ isLost }) => !isLost)?.view ?? latest?.view ?? first;
  }

  /** The actor as which a node of another process has registered itself. */
  remoteActorAt(path: string): AnyActorRef {
    return this.#placeAt(path).first;
  }

  /** Both ends of a link see a message. The receiver reports it, or the sender if the receiver is not inspected. */
  carried(witness: string, from: string, to: string, shown: ShownMessage): void {
    if (shown.isRepeated) return;
    const { message } = shown;
    const { kind } = message;
    if (isHeartbeat(kind) || ("name" in message && !("inspected" in message) && isBuiltIn(message.name))) return;
    const callId = callIdOf(message);
    const content = contentOf(shown, POST_EVENTS_MAX);
    const { events, detail } = content;
    for (const [at, type] of this.#labelsOf(message, content).entries()) {
      const sender = events?.senders?.[at];
      const event = { type, kind, ...(callId && { callId }), ...(sender && { sender }), ...(detail && { detail }) };
      this.#draw(witness, from, to, message, event);
    }
  }

  /** One label for each arrow. The answer to a call that was not shown has none. */
  #labelsOf(message: Message, { name, events }: MessageContent): readonly string[] {
    const callId = callIdOf(message);
    if (callId !== undefined && name !== undefined) this.#noteCall(callId, events?.types[0] ?? name);
    if (events !== null) return events.types;
    if (callId === undefined) return [labelOf(message.kind, undefined)];
    const callName = this.#callNames.get(callId);
    return callName === undefined ? [] : [labelOf(message.kind, callName)];
  }

  #draw(witness: string, from: string, to: string, message: Message, event: AnyEventObject): void {
    const arrowTo = (target: string): InspectionEvent => {
      const sourceRef = this.actorAt(this.#shownAs(from));
      return { type: "@xstate.event", actorRef: this.actorAt(this.#shownAs(target)), sourceRef, event, rootId: "" };
    };
    if (witness !== from) {
      if ("inspected" in message) this.#meet(witness, from, message.inspected, bootOfSender(message));
      this.report(witness, arrowTo(witness));
    } else if (to === allBelow(from)) {
      for (const [path, isInspected] of this.#isInspected) {
        if (!isInspected && parentPath(path) === from) this.report(witness, arrowTo(path));
      }
    } else {
      const isInspected = this.#isInspected.get(this.#shownAs(to));
      if (isInspected === false) this.report(witness, arrowTo(to));
      if (isInspected === undefined && "inspected" in message) this.#unanswered.set(this.#shownAs(to), arrowTo(to));
    }
  }

  /** Clients of one name share an actor, unless they register their own. */
  #shownAs(path: string): string {
    return this.#isInspected.get(path) === true ? path : actorOf(path);
  }

  /** An actor that has only stood in for the node, as the parent of its children, becomes that node. */
  #viewOfNewNode(path: string, boot: string, actor: AnyActorRef): AnyActorRef {
    const first = this.#places.get(path)?.first;
    if (first === undefined) return this.#newPlace(path, actor).first;
    if (!this.#isInspected.has(path)) return moveView(first, actor);
    return this.#newView(path, actor, `${sessionIdOf(path)}#${boot}`);
  }

  #placeAt(path: string): Place {
    return this.#places.get(path) ?? this.#newPlace(path, createActor(createMachine({ id: path }), { id: path }));
  }

  #newPlace(path: string, actor: AnyActorRef): Place {
    const place = { first: this.#newView(path, actor, sessionIdOf(path)), latest: null };
    if (this.#places.size >= REMEMBERED_MAX) this.#forgetOneActor();
    this.#places.set(path, place);
    return place;
  }

  #newView(path: string, actor: AnyActorRef, sessionId: string): AnyActorRef {
    const parent = shownParentOf(path);
    return createView(actor, { sessionId, _parent: parent ? this.actorAt(parent) : undefined });
  }

  /** Handles a handshake that `witness` has received from `peer`. */
  #meet(witness: string, peer: string, isInspected: boolean, boot: string | null): void {
    const unanswered = this.#unanswered.get(peer);
    const place = this.#places.get(peer);
    this.#unanswered.delete(peer);
    const isHere = place?.latest?.boot === boot || this.running.at(peer).some(({ core }) => core.boot === boot);
    if (place !== undefined && boot !== null && !isHere) place.latest = null;
    if (place !== undefined) this.#stopped.delete(this.actorAt(peer));
    if (isInspected) return void this.#isInspected.set(peer, true);
    // Ancestors send no handshake here. They count as not inspected only if the tree above the witness is not.
    if (peer === parentPath(witness) || this.#isInspected.get(rootOf(peer)) === false) this.#introduceAncestors(peer);
    this.#introduce(actorOf(peer));
    if (unanswered !== undefined) this.report(witness, unanswered);
  }

  #introduceAncestors(path: string): void {
    const parent = shownParentOf(path);
    if (parent === null || this.#isInspected.has(parent)) return;
    this.#introduceAncestors(parent);
    this.#introduce(parent);
  }

  /** Registers a node that is not inspected, once. */
  #introduce(path: string): void {
    const isRegistered = this.#isInspected.has(path);
    this.#isInspected.set(path, false);
    if (!isRegistered) this.report(path, { type: "@xstate.actor", actorRef: this.actorAt(path), rootId: "" });
  }

  #noteCall(callId: string, name: string): void {
    this.#callNames.set(callId, name);
    if (this.#callNames.size > REMEMBERED_MAX) this.#callNames.delete(this.#callNames.keys().next().value as string);
  }

  #forgetOneActor(): void {
    for (const path of this.#places.keys()) {
      if (this.running.at(path).length > 0) continue;
      this.#places.delete(path);
      this.#isInspected.delete(path);
      this.#unanswered.delete(path);
      return;
    }
  }
}

/** It differs from the actor's id, or Stately's inspector would name each node after its machine. */
function sessionIdOf(path: string): string {
  return `node:${path}`;
}

function shownParentOf(path: string): string | null {
  return isAmongClients(path) ? null : parentPath(path);
}
