/**
 * Reports one node to the option `inspect`, and keeps the state that is shown for its path true.
 *
 * An inspector shows the last snapshot of a session id, whichever process sent it. So a node repeats its snapshot after another
 * process may have reported the path as stopped. A killed node reports nothing, so its parent reports its end, or its
 * children if it is the root.
 */
import { type AnyActorRef, createActor, type InspectionEvent } from "xstate";
import { coordinationMachine } from "../../../machines/node/coordination.js";
import { compareEpochs } from "../../../machines/node/epoch.js";
import { decodeEndNotice } from "../../tree/protocol/end-notice.js";
import { rootOf } from "../../tree/protocol/path.js";
import { endSubject } from "../../tree/protocol/subjects.js";
import type { Subscription } from "../../tree/transport/transport.js";
import type { Children } from "../../tree/node/children/children.js";
import { type CoordinationActor, coordinationInput } from "../../tree/node/coordination/coordination-run.js";
import { type ControlledNode, NodeActorRef } from "../../tree/node/coordination/node-actor.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { NODE_DEFAULTS } from "../../tree/node/options/defaults.js";
import type { Inspect } from "../../tree/node/options/options.js";
import { withViews } from "./actor-views.js";
import { type InspectedTree, treeOf } from "./inspected-tree.js";
import type { RunningNode } from "./running-nodes.js";
import { type ShownMessage, ShownMessages } from "./shown-messages.js";

export interface InspectedNodePort {
  readonly core: NodeCore;
  readonly children: Children;
  readonly uplink: { readonly parentBoot: string } | null;
  readonly ending: { readonly isOver: boolean; readonly hasGivenUp: boolean };
  readonly userNode: ControlledNode | null;
}

/** How long another process's report may take to reach the inspector, in milliseconds. */
const REPEAT_DELAY_MS = 250;
const RECOVERY_TIMEOUT = "xstate.after.recoveryTimeout";

/** Reports the node's messages to `inspect`, and returns the inspector for the node's coordination machine. */
export function inspectNode(port: InspectedNodePort, inspect: Inspect): (event: InspectionEvent) => void {
  let node: InspectedNode | undefined;
  return (event) => {
    node ??= new InspectedNode(port, treeOf(inspect), event.actorRef as CoordinationActor);
    node.report(event);
  };
}

class InspectedNode implements RunningNode {
  readonly core: NodeCore;
  readonly view: AnyActorRef;
  isLost = false;
  readonly #port: InspectedNodePort;
  readonly #tree: InspectedTree;
  readonly #actor: NodeActorRef;
  #endNotices: Subscription | null = null;
  #cancelRepeat: (() => void) | null = null;
  #hasParentLeft = false;

  constructor(port: InspectedNodePort, tree: InspectedTree, actor: CoordinationActor) {
    const { core, ending } = port;
    this.core = core;
    this.#port = port;
    this.#tree = tree;
    // An inspector reads snapshots during a step, which must not cause another step.
    this.#actor = new NodeActorRef(() => port.userNode, { core, ending, coordinator: { actor }, settleCounts() {} });
    this.view = tree.add(core, this.#actor);
    const shownMessages = new ShownMessages();
    core.tap = {
      carried: (from, to, messages, session) => {
        for (const shown of shownMessages.of(from, to, messages, session)) this.#carried(from, to, shown);
      },
      stepped: () => {},
    };
    this.#watchChildren();
  }

  report(event: InspectionEvent): void {
    if (this.core.options.recoveryTimeoutMs === null && isOfRecoveryTimeout(event)) return;
    const step = event.type === "@xstate.snapshot" ? event.event.type : null;
    if (step === "xstate.init" && !this.core.isOver) this.#started();
    this.#show(this.#actor.forUser(event));
    if (step === "uplink.lost") this.#parentLost();
    if (step === "xstate.stop") this.#stopped();
  }

  repeatSoon(): void {
    this.#cancelRepeat?.();
    this.#cancelRepeat = this.core.wait(() => this.#repeat(), REPEAT_DELAY_MS);
  }

  #repeat(): void {
    this.isLost = false;
    if (this.core.isOver) return;
    const snapshot = this.#actor.getSnapshot();
    this.#show({
      type: "@xstate.snapshot",
      actorRef: this.#actor,
      snapshot,
      event: { type: "node.observed" },
      rootId: "",
    });
  }

  #show(event: InspectionEvent): void {
    this.#tree.report(this.core.path, withViews(event));
  }

  #started(): void {
    const { core } = this;
    const { transport } = core.options;
    this.#tree.running.add(this);
    if (core.isClient) return;
    this.#endNotices = transport.subscribe(endSubject(transport, core.path), (payload) => {
      const notice = decodeEndNotice(payload);
      if (notice !== null && compareEpochs(notice.epoch, core.outerEpoch) !== 0) this.repeatSoon();
    });
  }

  #stopped(): void {
    this.#endNotices?.unsubscribe();
    this.#tree.running.delete(this);
  }

  #carried(from: string, to: string, shown: ShownMessage): void {
    const { message } = shown;
    const { path, parentPath } = this.core;
    this.#tree.carried(path, from, to, shown);
    if (from === parentPath && message.kind === "init.open") this.#hasParentLeft = false;
    if (from === parentPath && message.kind === "shutdown.leaving") this.#hasParentLeft = true;
    // A returning child may have reported this root as lost.
    if (parentPath === null && message.kind === "ready.announce" && message.epoch.length > 0) this.repeatSoon();
  }

  #watchChildren(): void {
    const { core, children, ending } = this.#port;
    const isJudging = (): boolean => !core.isOver && !ending.hasGivenUp;
    core.emitter.on("child.changed", ({ id, state, boot }) => {
      if (state === "dead" && isJudging()) this.#reportLost(`${core.path}.${id}`, boot);
    });
    core.emitter.on("client.changed", ({ path, state }) => {
      if (state === "dead" && isJudging()) this.#reportLost(path, null);
    });
    // A child that is killed during its stop counts as left, not as dead.
    core.emitter.on("child.exited", ({ id, boots, exit }) => {
      const link = children.get(id);
      if (exit.kind === "failed" && link !== undefined && boots.includes(link.boot))
        this.#reportLost(link.path, link.boot);
    });
  }

  #parentLost(): void {
    const { path, parentPath, options } = this.core;
    if (parentPath !== rootOf(path) || this.#hasParentLeft || !options.transport.connected) return;
    this.#reportLost(parentPath, this.#port.uplink?.parentBoot ?? null);
  }

  /** Shows the node with this boot id as stopped. If it ran elsewhere, a successor here may have its session id. */
  #reportLost(path: string, boot: string | null): void {
    const tree = this.#tree;
    tree.running.markLost(path, boot);
    const nodes = tree.running.at(path);
    const views =
      nodes.length === 0 ? [tree.actorAt(path)] : [tree.remoteActorAt(path), ...nodes.map(({ view }) => view)];
    for (const view of views) {
      const isAlive = nodes.some((node) => node.view === view && !node.isLost);
      if (!isAlive && tree.isShownRunning(path, view)) this.#showStopped(path, view);
    }
  }

  #showStopped(path: string, actorRef: AnyActorRef): void {
    const input = coordinationInput(NODE_DEFAULTS, path !== rootOf(path));
    const initial = createActor(coordinationMachine, { input }).getSnapshot();
    const context = structuredClone({ ...initial.context, failure: `lost by ${this.core.path}` });
    const snapshot = { ...initial, context, status: "stopped", output: undefined, error: undefined } as const;
    const event = { type: "node.lost" };
    this.#tree.report(path, { type: "@xstate.snapshot", actorRef, snapshot, event, rootId: "" });
  }
}

/** The machine arms this timer even when the timeout is off. It then fires at once, without effect. */
function isOfRecoveryTimeout(event: InspectionEvent): boolean {
  if ("event" in event) return event.event.type.startsWith(RECOVERY_TIMEOUT);
  if (event.type !== "@xstate.action") return false;
  const { id, sendId = id } = (event.action.params ?? {}) as { readonly id?: unknown; readonly sendId?: unknown };
  return typeof sendId === "string" && sendId.startsWith(RECOVERY_TIMEOUT);
}
