/**
 * Lets a root, or an autonomous node, stop in order before a new process takes its path. No parent can arrange that, so the
 * two talk on the subject on which rivals meet (`rival-roots.ts`). A _question_ is a probe without an epoch: it claims
 * nothing, and the successor sends it before it starts.
 *
 * RHA1. A predecessor stops only for a question that names its boot id, which the successor learns from the first answer.
 *       Any other question may be a late one of a dead process.
 * RHA2. The successor starts when its predecessor has ended, does not answer, will not stop, or has had `handoverMs`.
 *       `rival-roots.ts` then decides between two that run.
 * RHA3. Two processes that are both restarted would replace each other for ever without an error. So a root that has come
 *       after too many quick handovers does not stop, and its successor inherits the count.
 */
import { HANDOVER_REASON, isQuestion } from "../../protocol/handover.js";
import type { InitProbe } from "../../protocol/messages.js";
import { childrenSubject, claimSubject, upSubject } from "../../protocol/subjects.js";
import { decodeCarried } from "../../session/frame-letter.js";
import { hasSubscriber, isOwn } from "../../transport/own-transports.js";
import { runsLocally } from "../../transport/thread-nodes.js";
import type { Subscription } from "../../transport/transport.js";
import type { Voice } from "./voice.js";
import type { NodeCore } from "../core/core.js";
import { dismissedNodes } from "../core/stop-cause.js";
import { FIRST_ANSWER_MS } from "./predecessor-stops.js";

export interface RootHandoverPort {
  readonly core: NodeCore;
  readonly children: { readonly voice: Voice; readonly calledAtMs: number };
  /** The handovers in quick succession that have led to this process. */
  readonly earlierHandovers: number;
  shutDown(timeoutMs: number, why: string): void;
}

const QUESTION_INTERVAL_MS = 100;
/** A root that is replaced after a longer life begins a new count (RHA3). */
const QUICK_MS = 60_000;
const QUICK_HANDOVERS_MAX = 10;

/** RHA3 */
function willStop(handovers: number): boolean {
  return handovers > 0 && handovers <= QUICK_HANDOVERS_MAX;
}

/** The predecessor's part. Returns whether the node has agreed to stop. */
export function answerQuestion(node: RootHandoverPort, { predecessor }: InitProbe): boolean {
  const { core, children } = node;
  const { handoverMs, epochStore } = core.options;
  const isQuick = core.now() < children.calledAtMs + QUICK_MS;
  const handovers = 1 + (isQuick ? node.earlierHandovers : 0);
  const handsOver = handoverMs > 0 && epochStore?.isElected !== true;
  children.voice.claimRoot(handsOver ? { handovers } : {});
  if (!handsOver || !willStop(handovers) || predecessor !== core.boot) return false; // RHA1
  dismissedNodes.add(core);
  node.shutDown(handoverMs, HANDOVER_REASON);
  return true;
}

/**
 * The successor's part. Resolves with the number of quick handovers, which is 0 if no predecessor has counted them. Returns null
 * if there is nobody to wait for.
 */
export function awaitPredecessor(node: RootHandoverPort): Promise<number> | null {
  const { transport, handoverMs, epochStore } = node.core.options;
  if (handoverMs === 0 || epochStore?.isElected === true || !transport.connected) return null;
  return mayHavePredecessor(node.core) ? new Promise((resolve) => new Questions(node, resolve).begin()) : null;
}

/** A user's own transport that cannot report a missing subscriber may run on a clock that stands still. */
function mayHavePredecessor({ path, options: { transport } }: NodeCore): boolean {
  if (transport.locals !== undefined) return runsLocally(transport, path);
  const isKnown = hasSubscriber(transport, childrenSubject(transport, path));
  return isKnown ?? (isOwn(transport) || transport.onNoListener !== undefined);
}

class Questions {
  readonly #node: RootHandoverPort;
  readonly #resolve: (handovers: number) => void;
  readonly #subscriptions: (Subscription | undefined)[] = [];
  readonly #overdueAtMs: number;
  #silentAtMs: number;
  /** Null until it has answered. */
  #answer: InitProbe | null = null;
  #cancelTimer: () => void = () => {};

  constructor(node: RootHandoverPort, resolve: (handovers: number) => void) {
    const { core } = node;
    this.#node = node;
    this.#resolve = resolve;
    this.#overdueAtMs = core.now() + core.options.handoverMs;
    this.#silentAtMs = core.now() + FIRST_ANSWER_MS;
  }

  /** The first question leaves before this node listens for answers, so that the server can report that nobody has got it. */
  begin(): void {
    const { path, options } = this.#node.core;
    const { transport } = options;
    const hintSubject = upSubject(transport, `${path}._successor`);
    this.#subscriptions.push(
      transport.subscribe(childrenSubject(transport, path), () => {}),
      transport.onNoListener?.((subject) =>
        subject === hintSubject && this.#answer === null ? this.#end() : undefined,
      ),
    );
    this.#ask(hintSubject);
    this.#subscriptions.push(transport.subscribe(claimSubject(transport, path), (bytes) => this.#hear(bytes)));
  }

  #ask(hintSubject?: string): void {
    const { core, children } = this.#node;
    this.#cancelTimer();
    if (core.isOver || core.now() >= Math.min(this.#silentAtMs, this.#overdueAtMs)) return this.#end(); // RHA2
    children.voice.claimRoot({ parentEpoch: [], predecessor: this.#answer?.parentBoot ?? "" }, hintSubject);
    this.#cancelTimer = core.wait(() => this.#ask(), QUESTION_INTERVAL_MS);
  }

  #hear(bytes: Uint8Array): void {
    const decoded = decodeCarried(bytes, "down");
    if (decoded.kind === "malformed") return;
    for (const message of decoded.frame.messages)
      if (message.kind === "init.probe" && message.treeId === this.#node.core.options.treeId) this.#met(message);
  }

  /** A predecessor's last word is a probe without an epoch. */
  #met(probe: InitProbe): void {
    const { core } = this.#node;
    const isFirst = this.#answer === null;
    if (isFirst ? isQuestion(probe) : probe.parentBoot !== this.#answer?.parentBoot) return;
    this.#answer ??= probe;
    if (isQuestion(probe) || !willStop(this.#answer.handovers ?? 0)) return this.#end(); // RHA2
    this.#silentAtMs = core.now() + 2 * core.options.failureDetector.pauseMs;
    if (!isFirst) return;
    core.log.info({ event: "node.awaitsPredecessor", path: core.path }, "waiting for the predecessor to stop");
    this.#ask();
  }

  #end(): void {
    this.#cancelTimer();
    for (const subscription of this.#subscriptions.splice(0)) subscription?.unsubscribe();
    this.#resolve(this.#answer?.handovers ?? 0);
  }
}
