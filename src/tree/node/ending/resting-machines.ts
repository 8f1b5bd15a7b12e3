/**
 * Brings the machines that end with a stopping node to rest. They stop one after the other, so whatever one of them sent later
 * could find its receiver gone.
 *
 * The _subtree_ is the node and its descendants that end with it. It is _at rest_ when none of its machines owes a reply, no
 * call of another process passes it, and no event is on its way. Its timers are held from then on, because each could send another event.
 *
 * RMA1. A child in another thread brings its own subtree to rest when it is asked. All events between two such children pass
 *       this thread, so a round of questions during which nothing was sent to any of them proves the rest.
 * RMA2. A machine whose timers are held gets them back with its next call or question, as from a sibling's stop hook.
 * RMA3. A node that goes on may have joined anywhere in the subtree. So each descendant is _closed_ first, and then treats the
 *       calls and events of such children as the stopping node does (Q7).
 */
import { encodePayload } from "../../protocol/payloads/payload.js";
import type { ChildLink } from "../children/child-link.js";
import type { Children } from "../children/children.js";
import type { NodeCore } from "../core/core.js";
import type { HostedMachine } from "../core/hosted-machine.js";
import type { OwnCalls } from "../core/own-calls.js";
import { areServicesAtRest } from "../core/services.js";
import type { OwnedChildren } from "../owned-children/owned-children.js";
import type { BuiltInLane } from "../routing/built-in-lane.js";
import { type Patience, untilTrue, withDeadline } from "./shutdown.js";

/** The built-in operation of RMA1 and RMA3. */
export const PREPARE_STOP = "ft.node.prepareStop";

export interface StopPreparation {
  readonly step: "close" | "rest";
  readonly withinMs: number;
  /** What is left of the first quarter of the stop. */
  readonly quarterMs: number;
}

export interface RestingNode {
  readonly core: NodeCore;
  readonly children: Children;
  readonly owned: OwnedChildren;
  readonly work: {
    readonly hasCommands: boolean;
    readonly isRelayingForOthers: boolean;
    readonly sequelCallers: readonly string[];
    needLane(): BuiltInLane;
  };
  readonly rest: { readonly hasJoiners: boolean; hasJoinedBelow(path: string): boolean };
  /** When the first quarter of an ancestor's stop ends; null unless that has closed this node. */
  closedUntilMs: number | null;
  /** It is coming to rest, and takes nothing more from the processes that go on. */
  isSealed: boolean;
}

/** A child in another thread, with its parent in this one. */
interface DistantChild {
  readonly parent: RestingNode;
  readonly link: ChildLink;
}

export class RestingMachines {
  readonly #core: NodeCore;
  readonly #nodes: RestingNode[] = [];
  readonly #distant: DistantChild[] = [];
  #isClosing = false;
  /** The calls without a signal that the nodes had made at first, unless they are stopping themselves. A machine's stop ends the others. */
  readonly #ownCalls: OwnCalls[] = [];

  constructor(node: RestingNode) {
    this.#core = node.core;
    this.#add(node);
  }

  #add(node: RestingNode): void {
    const { core } = node;
    this.#nodes.push(node);
    if (!core.isLeaving && core.ownCalls.hasWithoutSignal) this.#ownCalls.push(core.turnOwnCalls());
    if (!node.owned.hasActive) return;
    for (const link of node.children.all()) {
      if (!link.isOpen || !node.owned.stopsInOrder(link.id)) continue;
      const child = link.localCore?.owner as RestingNode | null | undefined;
      if (child) this.#add(child);
      else if (link.report !== null) this.#distant.push({ parent: node, link });
    }
  }

  /** Whether it has no machine, and no descendant that passes on the calls of other processes. */
  get isIdle(): boolean {
    const isAtWork = ({ core, work }: RestingNode): boolean =>
      core.machine !== null || (core !== this.#core && work.isRelayingForOthers);
    return this.#distant.every(({ link }) => link.hasOnlyHandlers) && !this.#nodes.some(isAtWork) && !this.#hasStreams;
  }

  /** Whether it serves a stream whose caller has joined a descendant, which might stop before the stream's handler. */
  get #hasStreams(): boolean {
    const { rest, isSealed } = this.#nodes[0] as RestingNode;
    const isJoiner = (caller: string): boolean => rest.hasJoinedBelow(caller);
    // One that has outlasted the time for owed work may never end.
    return !isSealed && rest.hasJoiners && this.#nodes.some(({ work }) => work.sequelCallers.some(isJoiner));
  }

  get machines(): readonly HostedMachine[] {
    return this.#nodes.flatMap(({ core }) => core.machine ?? []);
  }

  /** Whether a call that may need the machines has yet to be answered. */
  get hasCalls(): boolean {
    if (this.#isClosing || this.#ownCalls.some(({ hasWithoutSignal }) => hasWithoutSignal)) return true;
    return this.#nodes.some(({ work }) => work.isRelayingForOthers) || this.#hasStreams;
  }

  get owesAnswers(): boolean {
    return this.hasCalls || this.#nodes.some(({ core }) => core.machine?.owesReplies === true);
  }

  /** Closes the subtree (RMA3). `owesAnswers` holds until the parents in other threads have answered what they owe. */
  close(quarterEndsAtMs: number, patience: Patience): void {
    for (const node of this.#nodes) node.closedUntilMs ??= quarterEndsAtMs;
    const parents = this.#answering.filter(({ link }) => link.report?.nodes !== 1);
    const answers = parents.map((child) => ask(child, "close", patience.deadlineAtMs()));
    this.#isClosing = answers.length > 0;
    if (this.#isClosing) void Promise.all(answers).then(() => (this.#isClosing = false));
  }

  /** Undoes `close` and `comeToRest` in this thread. */
  resume(): void {
    for (const node of this.#nodes) {
      node.closedUntilMs = null;
      node.isSealed = false;
      node.core.machine?.releaseTimers();
    }
  }

  get #answering(): readonly DistantChild[] {
    return this.#core.options.transport.connected ? this.#distant.filter(({ link }) => link.state === "alive") : [];
  }

  /** Resolves when the subtree is at rest, or the time is over. */
  async comeToRest(patience: Patience): Promise<void> {
    const core = this.#core;
    for (const node of this.#nodes) node.isSealed = true;
    do await untilTrue(core, () => this.#holdAndLook(), patience);
    while (!core.isOver && core.now() < patience.deadlineAtMs() && !(await this.#areOthersAtRest(patience)));
  }

  /** Holds the timers that no work needs. Returns whether this thread's part of the subtree is at rest. */
  #holdAndLook(): boolean {
    let isAtRest = !this.owesAnswers;
    for (const { core, work } of this.#nodes) {
      if (core.isOver) continue;
      const isFinishingCalls = core.isLeaving && work.hasCommands;
      if (!isFinishingCalls && core.machine?.owesReplies === false) core.machine.holdTimers();
      isAtRest &&= areServicesAtRest(core);
    }
    return isAtRest;
  }

  /** RMA1 */
  async #areOthersAtRest(patience: Patience): Promise<boolean> {
    const core = this.#core;
    const children = this.#answering;
    if (children.length === 0) return true;
    const answers = children.map((child) => ask(child, "rest", patience.deadlineAtMs()));
    const sentBefore = children.map(({ link }) => link.channel?.sentSeq);
    await withDeadline(core, Promise.all(answers), patience);
    return this.#holdAndLook() && children.every(({ link }, index) => link.channel?.sentSeq === sentBefore[index]);
  }
}

/** Resolves with any outcome: a child that cannot answer has nothing more to send. */
function ask({ parent, link }: DistantChild, step: StopPreparation["step"], deadlineAtMs: number): Promise<unknown> {
  const { core, work } = parent;
  const quarterMs = (parent.closedUntilMs ?? 0) - core.now();
  const input = encodePayload({ step, withinMs: deadlineAtMs - core.now(), quarterMs }, "input");
  const content = { name: PREPARE_STOP, input, meta: null, origin: null, deadlineAtMs };
  const options = { idempotent: false, urgent: false, minSyncVersion: 0 };
  return new Promise((settle) => {
    const call = { id: `${core.boot}~${step}~${link.id}`, target: "", content: { ...content, ...options } };
    work.needLane().askChild({ ...call, sink: { progress: () => {}, settle } }, link.id);
  });
}
