/**
 * A whole tree in virtual time: simulated processes with one node or several, what their handlers did, and an operator who
 * starts again what has ended and is nobody's child.
 */
import type { EndReason } from "../../tree/node/core/events.js";
import { createNode } from "../../create-node.js";
import type { Node } from "../../node-api/node.js";
import type { ChildSpec, OwnedChildSpec } from "../../tree/node/options/child-options.js";
import type { HandlerContext } from "../../tree/node/options/commands.js";
import type { EpochStore, NodeOptions } from "../../tree/node/options/options.js";
import type { ChildView } from "../../tree/node/views.js";
import { inProcess } from "../../tree/supervision/in-process.js";
import type { StartContext } from "../../tree/supervision/starter.js";
import type { Random } from "../../base/time/clock.js";
import { seededRandom } from "../world/prng.js";
import { SimulatedClock } from "../world/simulated-clock.js";
import type { SimulatedHost } from "../world/simulated-host.js";
import { SimulatedNetwork } from "../world/simulated-network.js";
import { whileSparing } from "../../tree/supervision/supervisor-stop.js";
import { setUnackedMax } from "../../tree/session/unacked-max.js";
import { type HandlerRun, Journal } from "./journal.js";
import { canHandOver, type PlannedNode, type TreePlan } from "./plan.js";
import { isLiving, type SimulatedProcess, type Span } from "./process.js";
import { type Forks, type Place, simulatedProcess } from "./simulated-process.js";
import { pathBelow } from "../../tree/protocol/path.js";

/** Who came to hold a path, as its parent sees it. */
interface Holder {
  readonly epoch: string;
  readonly atMs: number;
  readonly parent: SimulatedProcess;
}

export interface WorkInput {
  readonly value: number;
  readonly durationMs: number;
  readonly throws: boolean;
  readonly progress: number;
  /** Runs only where the caller's document has at least this count. */
  readonly minCount: number;
  /** What its handler calls in turn, if anything. */
  readonly next?: NextWork;
}

/** What a handler calls through its context. */
export interface NextWork {
  readonly path: string;
  readonly input: WorkInput;
}

/** What a handler is told besides: who really calls, and until when. */
export interface SentInput extends WorkInput {
  readonly by: string;
  /** When the first call of the chain was made, and when it is over. */
  readonly span: Span;
}

export interface Document {
  readonly by: number;
  readonly count: number;
}

class HandlerError extends Error {
  readonly code = "BROKEN_TOOL";
}

/** An operator starts again what ended after this time, milliseconds. */
const OPERATOR_MS = 500;

export class SimulatedTree implements Forks {
  readonly clock = new SimulatedClock();
  readonly network: SimulatedNetwork;
  readonly journal: Journal;
  readonly plan: TreePlan;
  readonly random: Random;
  /** Every process that ever was. */
  readonly processes: SimulatedProcess[] = [];
  /** Called with each process when it was made. */
  readonly spawned: ((process: SimulatedProcess) => void)[] = [];
  /** Told when a handler begins and ends. */
  readonly handled: ((moment: "begins" | "ends", input: SentInput, context: HandlerContext) => void)[] = [];
  /** From when to when parts of the network were apart. */
  readonly cutOffs: Span[] = [];
  /** Whom parents have accepted at each path, the latest last. */
  readonly accepted = new Map<string, Holder[]>();
  /** Whether the operator starts again what ends. */
  isOperated = true;
  /** Processes that learned that they were superseded. */
  superseded = 0;
  /** Processes that a newer one replaced while they were at work, and that may finish it. */
  handovers = 0;
  /** Probability that a start by a supervisor fails. */
  startFailure: number;
  readonly #byPath = new Map<string, SimulatedProcess[]>();
  #latestEpoch = 0;
  readonly #epochStore: EpochStore = { next: (_path, atLeast) => Promise.resolve(this.#nextEpoch(atLeast)) };

  constructor(plan: TreePlan) {
    this.plan = plan;
    this.startFailure = plan.startFailure;
    this.random = seededRandom(plan.seed * 3 + 5);
    this.network = new SimulatedNetwork({ clock: this.clock, random: seededRandom(plan.seed * 3 + 2) });
    this.journal = new Journal(() => this.clock.now());
  }

  get nowMs(): number {
    return this.clock.now();
  }

  /** The operator starts a process at a path; a living one there becomes its rival. */
  spawn(path: string): SimulatedProcess {
    return this.make(path, { host: this.newHost(path), owner: null, isDetached: false });
  }

  newHost(path: string): SimulatedHost {
    const { wallSkewMs, drift, unackedMax } = this.plan;
    const skewMs = (this.random() - 0.5) * wallSkewMs;
    const clockRate = 1 + (this.random() - 0.5) * 2 * drift;
    const host = this.network.host(`${path}@${this.processes.length}`, { wallSkewMs: skewMs, clockRate });
    setUnackedMax(host.transport, unackedMax);
    return host;
  }

  /** Makes a node, and starts it unless its supervisor does. */
  make(path: string, { host, owner, isDetached }: Place): SimulatedProcess {
    const number = this.processes.length;
    const name = `${path}#${number}`;
    const node = this.#createNode(path, host, () => process);
    const process: SimulatedProcess = {
      path,
      number,
      name,
      host,
      node,
      owner,
      isDetached,
      startedAtMs: this.nowMs,
      endReason: null,
      isDismissed: false,
      hasFailed: false,
      isFenced: false,
      killedAtMs: Infinity,
      firstChildAtMs: Infinity,
      pauses: [],
      cutOffs: [],
      open: 0,
    };
    this.processes.push(process);
    this.#byPath.set(path, [...(this.#byPath.get(path) ?? []), process]);
    this.journal.note(`spawn ${name}${owner === null ? "" : ` by ${owner.name}`}`);
    this.#watch(process);
    for (const tell of this.spawned) tell(process);
    if (owner === null) void node.start();
    return process;
  }

  /** The operator starts the roots and whoever is remote; the others follow from them. */
  spawnAll(): void {
    for (const { path, ownership } of this.plan.nodes) if (ownership === "remote") this.spawn(path);
  }

  /** The living processes that claim a path, oldest first. */
  claimants(path: string): readonly SimulatedProcess[] {
    return (this.#byPath.get(path) ?? []).filter(isLiving);
  }

  /** Those of the plan that live. */
  living(): readonly SimulatedProcess[] {
    return this.plan.paths.flatMap((path) => this.claimants(path));
  }

  /** All that live, also children that were added at run time. */
  everyone(): readonly SimulatedProcess[] {
    return this.processes.filter(isLiving);
  }

  /** The newest living process of a path. */
  holder(path: string): SimulatedProcess | undefined {
    return this.claimants(path).at(-1);
  }

  noteAccepted(path: string, holder: Holder): void {
    const isHandedOver = (process: SimulatedProcess): boolean =>
      process.node.epoch !== holder.epoch && process.node.status.running > 0 && canHandOver(this.plan, process);
    this.handovers += this.claimants(path).filter(isHandedOver).length;
    const holders = this.accepted.get(path);
    if (holders === undefined) this.accepted.set(path, [holder]);
    else holders.push(holder);
  }

  /** Kills like SIGKILL: every node of the process. */
  kill({ name, host }: SimulatedProcess): void {
    if (!host.isAlive) return;
    this.journal.note(`kill ${name}`);
    const victims = this.processes.filter((process) => process.host === host);
    for (const victim of victims) {
      victim.open = 0;
      if (isLiving(victim)) victim.killedAtMs = this.nowMs;
    }
    host.kill();
    for (const victim of victims) this.#bereave(victim);
  }

  /** Stands a process still for a while, like SIGSTOP and SIGCONT. */
  pause({ name, host }: SimulatedProcess): () => void {
    this.journal.note(`pause ${name}`);
    const span: Span = [this.nowMs, Infinity];
    for (const process of this.processes) if (process.host === host) process.pauses.push(span);
    host.pause();
    return () => {
      span[1] = this.nowMs;
      this.journal.note(`resume ${name}`);
      host.resume();
    };
  }

  /** Every path has exactly one claimant, and all of them are SYNCHRONIZED. */
  isWhole(): boolean {
    return this.plan.paths.every((path) => {
      const claimants = this.claimants(path);
      return claimants.length === 1 && isComplete((claimants[0] as SimulatedProcess).node);
    });
  }

  /** Starts what nobody holds and nobody owns, as an operator would. */
  revive(): void {
    for (const { path, ownership } of this.plan.nodes) {
      if (ownership === "remote" && this.claimants(path).length === 0) this.spawn(path);
    }
  }

  /** As `revive`, for one path. */
  reviveOne(path: string): void {
    const isRemote = this.plan.byPath.get(path)?.ownership === "remote";
    if (isRemote && this.isOperated && this.claimants(path).length === 0) this.spawn(path);
  }

  describe(): string {
    return this.everyone()
      .map(({ name, node, owner }) => {
        const children = node.children().map(({ id, link, pending }) => `${id}:${link}:${pending}`);
        const owned = node.whichChildren().filter(({ remote }) => !remote);
        const supervised = owned.map(({ id, state, generation }) => `${id}=${state}.${generation}`);
        const { state, reasons, failure } = node.status;
        const by = owner === null ? "" : `of ${owner.name} `;
        return `${name} ${by}${node.epoch} ${state} [${reasons.join()}] ${failure ?? ""} ${children.join(" ")} ${supervised.join(" ")}`;
      })
      .join("\n");
  }

  #nextEpoch(atLeast: number): number {
    this.#latestEpoch = Math.max(this.#latestEpoch + 1, atLeast);
    return this.#latestEpoch;
  }

  #createNode(path: string, host: SimulatedHost, self: () => SimulatedProcess): Node {
    const { byPath, children, options } = this.plan;
    const ids = children.get(path) ?? [];
    const listed = ids
      .map((id) => byPath.get(`${path}.${id}`))
      .filter((child): child is PlannedNode => child?.isListed === true);
    const work = (input: SentInput, context: HandlerContext): unknown => this.#work(self(), input, context);
    const nodeOptions: NodeOptions = {
      ...options,
      path,
      transport: host.transport,
      clock: host.clock,
      random: host.random,
      ...(this.plan.hasEpochStore ? { epochStore: this.#epochStore } : {}),
      onOrphaned: byPath.get(path)?.onOrphaned ?? "continue",
      children: listed.map((child) => this.#declare(child, self)),
      supervision: byPath.get(path)?.supervision ?? {},
      commands: { work },
      requests: { ...(path === "t" ? { far: work } : {}), ...(ids.length > 0 ? { near: work } : {}) },
    };
    return createNode(nodeOptions);
  }

  #declare({ path, ownership, isCritical, shutdown }: PlannedNode, parent: () => SimulatedProcess): ChildSpec {
    const id = path.slice(path.lastIndexOf(".") + 1);
    if (ownership === "remote") return { id, critical: isCritical };
    return { id, critical: isCritical, shutdown, start: this.starter(ownership, parent) };
  }

  /** How a parent starts a child, in its own process or in another. */
  starter(
    ownership: Exclude<PlannedNode["ownership"], "remote">,
    parent: () => SimulatedProcess,
  ): OwnedChildSpec["start"] {
    if (ownership !== "inProcess") return simulatedProcess(this, { parent, isDetached: ownership === "detached" });
    return inProcess(({ path }: StartContext) => {
      const owner = parent();
      this.mayStart(owner, path);
      return this.make(path, { host: owner.host, owner, isDetached: false }).node;
    });
  }

  /** Whatever may go wrong when a supervisor starts a child; also notes what must not happen. */
  mayStart(owner: SimulatedProcess, path: string): void {
    if (owner.endReason !== null)
      this.journal.violated("nothing-outlives", `${owner.name} has ended, but starts ${path}`);
    const former = this.claimants(path).findLast((process) => process.owner === owner && !process.isDetached);
    if (former !== undefined) {
      this.journal.violated("one-live-epoch", `${owner.name} starts ${path} while its ${former.name} lives`);
    }
    if (this.random() < this.startFailure) throw new Error("the start fails");
  }

  #watch(process: SimulatedProcess): void {
    const { node, name } = process;
    const { journal } = this;
    node.on("state.changed", ({ state, failure }) => {
      process.hasFailed ||= state === "FAILED";
      journal.note(`${name} ${state} ${failure ?? ""}`);
    });
    node.on("child.changed", ({ id, state }) => {
      process.firstChildAtMs = Math.min(process.firstChildAtMs, this.nowMs);
      journal.note(`${name} ${id}:${state}`);
    });
    node.on("node.fenced", ({ error }) => {
      this.superseded++;
      process.isFenced = true;
      journal.note(`${name} ${error.message}`);
    });
    node.on("supervision.decided", ({ id, decision, generation, reason, delayMs }) =>
      journal.note(`${name} ${id} ${decision} ${generation} ${reason} ${delayMs ?? ""}`),
    );
    node.on("node.ended", ({ reason }) => this.#ended(process, reason));
  }

  #ended(process: SimulatedProcess, reason: EndReason): void {
    process.endReason = reason;
    this.journal.note(`${process.name} ended: ${reason}`);
    const isShared = this.processes.some(
      (other) => other !== process && other.host === process.host && isLiving(other),
    );
    if (process.host.subscriptions > 0 && !isShared) {
      this.journal.violated("ends-clean", `${process.name} ended, but still listens`);
    }
    for (const child of this.processes) {
      const isLeft = child.owner === process && isLiving(child) && !child.isDetached;
      if (isLeft) this.journal.violated("nothing-outlives", `${child.name} outlives ${process.name}, which ${reason}`);
    }
    // What waited on the node must be told within the turn in which it ended.
    this.clock.defer(() =>
      this.clock.defer(() => {
        if (process.open > 0) {
          this.journal.violated("one-outcome", `${process.name} ended with ${process.open} promises open`);
        }
      }),
    );
    this.clock.setTimeout(() => this.reviveOne(process.path), OPERATOR_MS);
  }

  /** A forked child notices the closed channel of its dead parent soon, and ends in order or not at all. */
  #bereave(victim: SimulatedProcess): void {
    for (const child of this.processes) {
      if (child.owner !== victim || child.isDetached || !isLiving(child) || !child.host.isAlive) continue;
      const { clock } = child.host;
      const give = (): void => this.kill(child);
      clock.setTimeout(() => {
        const options = { timeoutMs: ORPHAN_SHUTDOWN_MS, reason: "the parent's process is gone" };
        void whileSparing("unsupervised", () => child.node.shutdownTree(options)).then(give);
      }, this.random() * 20);
      clock.setTimeout(give, ORPHAN_LIMIT_MS);
    }
  }

  async #work(process: SimulatedProcess, input: SentInput, context: HandlerContext): Promise<unknown> {
    const { path, commandId, epoch } = context;
    const { host, node } = process;
    const run = { id: commandId, value: input.value, path, process: process.number, epoch, hasEnded: false };
    this.journal.ran(run);
    checkPlace(this, process, run);
    checkHead(this, process, run);
    checkCutOff(this, process, context.caller);
    for (const watch of this.handled) watch("begins", input, context);
    const { count = 0 } = (node.synced?.document ?? {}) as Partial<Document>;
    if (count < input.minCount) {
      this.journal.violated("sync-before-run", `${host.name} ran ${input.value} with the document ${count}`);
    }
    for (let i = 0; i < input.progress; i++) context.progress(i);
    if (input.durationMs > 0) await new Promise<void>((resolve) => host.clock.setTimeout(resolve, input.durationMs));
    if (input.next !== undefined) await callNext(input.next, { by: path, span: input.span }, context);
    for (const watch of this.handled) watch("ends", input, context);
    run.hasEnded = true;
    if (input.throws) throw new HandlerError(`no luck with ${input.value}`);
    return { path, echo: input.value };
  }
}

/** How it ends is nothing to the handler that calls. */
async function callNext(
  { path, input }: NextWork,
  told: Pick<SentInput, "by" | "span">,
  { call }: HandlerContext,
): Promise<void> {
  await call(path, "work", { ...input, ...told } satisfies SentInput).catch(() => {});
}

/** How long a child without its parent's process may take to end in order, and at all, milliseconds. */
const ORPHAN_SHUTDOWN_MS = 1_500;
const ORPHAN_LIMIT_MS = 2_000;

/**
 * Who stood still while its parent accepted another process starts nothing when it wakes: its parent has to confirm first
 * that it holds its path, or that it may finish what it accepted, as long as it is not taken for lost. A process that lost its
 * parent goes on as an orphan.
 */
function checkPlace(tree: SimulatedTree, process: SimulatedProcess, { path, epoch, value }: HandlerRun): void {
  const holders = tree.accepted.get(process.path) ?? [];
  const holder = holders.at(-1);
  if (holder === undefined || holder.epoch === epoch || !isLiving(holder.parent)) return;
  const wasAccepted = holders.some((former) => former.parent === holder.parent && former.epoch === epoch);
  if (!wasAccepted || process.node.status.reasons.includes("uplink")) return;
  const { heartbeat, failureDetector } = tree.plan.options;
  // A stall is noticed by a late beat, which may have been due only as long after its start as beats are apart.
  const certainMs = (heartbeat?.maxMs ?? 0) + (failureDetector?.pauseMs ?? 0);
  const wasAsleep = ([fromMs, untilMs]: Span): boolean =>
    fromMs < holder.atMs && holder.atMs < untilMs && untilMs - fromMs > certainMs;
  const nap = process.pauses.find(wasAsleep);
  if (nap === undefined) return;
  const silentMs = nap[1] - heardUntilMs(tree, holder.parent, nap);
  // Its parent takes it for a leaf until its first child has come.
  const mayFinish = canHandOver(tree.plan, process) || (process.owner === null && process.firstChildAtMs > nap[0]);
  if (mayFinish && silentMs <= certainMs + (failureDetector?.pauseMs ?? 0)) return;
  tree.journal.violated(
    "no-stale-effect",
    `${process.name} woke and ran ${value} at ${path}, although ${holder.epoch} holds its path`,
  );
}

/** A parent in the same process never sees its child replaced. So the child is judged by the highest node there. */
function checkHead(tree: SimulatedTree, process: SimulatedProcess, run: HandlerRun): void {
  const head = headOf(tree, process);
  if (head === process || head.path === "t") return;
  const what = `${process.name} ran ${run.value}, although ${head.name}`;
  if (head.isFenced) return tree.journal.violated("no-stale-effect", `${what} was fenced`);
  const { state, reasons } = head.node.status;
  const isOrphaned = state === "DEGRADED" && reasons.includes("uplink");
  if (isOrphaned && [head, process].every(({ path }) => tree.plan.byPath.get(path)?.onOrphaned === "pause"))
    return tree.journal.violated("no-stale-effect", `${what} pauses without its parent`);
  checkPlace(tree, head, { ...run, epoch: head.node.epoch });
}

/** Without its server, a process cannot know whether it was replaced. Its nodes then call each other only if they may continue. */
function checkCutOff(tree: SimulatedTree, process: SimulatedProcess, caller: string | null): void {
  if (process.host.transport.connected || caller === null || caller === process.path) return;
  const head = headOf(tree, process);
  if (head.node.state === "DISCONNECTED" || pathBelow(head.path, caller) === null) return;
  if ([head, process].every(({ path }) => tree.plan.byPath.get(path)?.onOrphaned !== "pause")) return;
  tree.journal.violated(
    "no-stale-effect",
    `${process.name} ran a call of ${caller}, although it pauses and is cut off`,
  );
}

/** Follows the parents that have last accepted each node, for as long as they run in its process. */
function headOf(tree: SimulatedTree, process: SimulatedProcess): SimulatedProcess {
  const parent = tree.accepted.get(process.path)?.findLast(({ epoch }) => epoch === process.node.epoch)?.parent;
  return parent?.host === process.host ? headOf(tree, parent) : process;
}

/** The parent counts silence from the end of its own stalls and outages on; during one that is under way it counts none. */
function heardUntilMs(tree: SimulatedTree, parent: SimulatedProcess, [fromMs, untilMs]: Span): number {
  const excuses = [...tree.cutOffs, ...parent.cutOffs, ...parent.pauses].filter(([startMs]) => startMs < untilMs);
  return Math.max(fromMs, ...excuses.map(([, endMs]) => Math.min(endMs, untilMs)));
}

/**
 * SYNCHRONIZED, or missing nobody but children of others that joined and died: who came by itself and was ready is missed,
 * and nobody here starts it again.
 */
function isComplete(node: Node): boolean {
  const { state, reasons } = node.status;
  // A child that is not critical may still be coming, its word that it is ready having been lost.
  if (state === "SYNCHRONIZED") return node.children().every(({ link }) => link !== "opening");
  const areListedThere = node.children().every(({ listed, link }) => !listed || link === "alive");
  return state === "DEGRADED" && reasons.join() === "children" && areListedThere && node.children().some(isLost);
}

function isLost({ id, link, listed }: ChildView): boolean {
  return !listed && id.startsWith("x") && link === "dead";
}
