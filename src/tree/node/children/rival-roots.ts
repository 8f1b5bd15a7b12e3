/**
 * How two roots of one path learn of each other, also without children: each probes on the path's `ask` subject when it
 * probes its children, and now and then.
 *
 * Z1. Of two, the one with the higher epoch stays; with equal epochs, the one with the higher boot id. So one ends, never both.
 * Z2. A root with children leaves the verdict to them: its rival calls them, and they may refuse that one. Not so an
 *     elected root: the election has decided.
 * Z3. A root that has just started raises its epoch once above that of the one that was there: its clock may be behind.
 *
 * Example: `a` (epoch 100) runs, `b` (epoch 200) starts and probes. `a` hears 200 and ends. If the clock of `b` is behind, so
 * that its epoch is 50, `a` answers 100; `b` raises its own to 101 or more and probes again, and `a` ends.
 */
import { compareEpochs, type Epoch, isEpochPossible } from "../../../../machines/node/epoch.js";
import type { InitProbe } from "../../protocol/messages.js";
import { rootSubject } from "../../protocol/subjects.js";
import { type Carried, decodeCarried } from "../../session/frame-letter.js";
import type { Timer } from "../../../base/time/clock.js";
import { RateLimit } from "../../../base/time/rate-limit.js";
import type { Subscription } from "../../transport/transport.js";
import type { NodeCore, Phase } from "../core/core.js";
import type { Children } from "./children.js";
import type { Rivalry } from "./rivalry.js";

export interface RivalRootsPort {
  readonly core: NodeCore;
  readonly phase: Phase;
  readonly children: Children;
  readonly rivalry: Rivalry;
  readonly ending: { fenced(epoch: Epoch): void };
}

/** A probe can be lost, and a divided network be whole again without anybody's notice. */
const CLAIM_INTERVAL_MS = 60_000;
/** For so long after its start a root takes whom it meets for the one that was there before. */
const STARTING_MS = 5_000;
/** Between answers to one rival, milliseconds. */
const ANSWER_INTERVAL_MS = 1_000;

export class RivalRoots {
  readonly #port: RivalRootsPort;
  readonly #answerLimit: RateLimit;
  readonly #startedAtMs: number;
  readonly #subscription: Subscription;
  #hasRaised = false;
  #timer: Timer | null = null;

  constructor(port: RivalRootsPort) {
    const { core } = port;
    this.#port = port;
    this.#startedAtMs = core.now();
    this.#answerLimit = new RateLimit(core.options.clock, ANSWER_INTERVAL_MS);
    this.#subscription = core.listen(rootSubject(core.options.transport, core.path), this.#hear.bind(this));
    this.#schedule();
  }

  close(): void {
    this.#subscription.unsubscribe();
    if (this.#timer !== null) this.#port.core.options.clock.clearTimeout(this.#timer);
  }

  /** Within a thread nothing is lost. */
  #schedule(): void {
    const { core, children } = this.#port;
    if (core.staysInThread) return;
    this.#timer = core.options.clock.setTimeout(() => {
      if (core.options.transport.connected) children.voice.claimRoot();
      this.#schedule();
    }, CLAIM_INTERVAL_MS);
  }

  #hear(carried: Carried): void {
    const { core, phase } = this.#port;
    const decoded = decodeCarried(carried, "down");
    if (decoded.kind === "malformed") return core.drop(core.path, decoded.reason);
    for (const message of decoded.frame.messages) {
      if (message.kind !== "init.probe") core.drop(core.path, "no session");
      else if (message.parentBoot !== core.boot && phase === "running") this.#met(message);
    }
  }

  #met({ treeId, parentBoot, parentEpoch }: InitProbe): void {
    const { core, children } = this.#port;
    if (treeId !== core.options.treeId) return core.drop(core.path, "foreign tree");
    if (!isEpochPossible(parentEpoch)) return core.drop(core.path, "impossible epoch");
    const order = compareEpochs(parentEpoch, core.epoch);
    const isNewer = order > 0 || (order === 0 && parentBoot > core.boot); // Z1
    const isLeftToChildren = children.hasOpen && core.options.epochStore?.isElected !== true;
    if (isNewer && !isLeftToChildren) return this.#outranked(parentEpoch); // Z2
    // The other learns of us, and its children do.
    if (this.#answerLimit.allows(parentBoot)) children.voice.probe();
  }

  #outranked(epoch: Epoch): void {
    const { core, rivalry } = this.#port;
    const isStarting = core.now() - this.#startedAtMs < STARTING_MS;
    if (this.#hasRaised || !isStarting) return this.#port.ending.fenced(epoch);
    this.#hasRaised = true; // Z3
    rivalry.outrank(epoch);
  }
}
