/**
 * The child's side: what the program of a worker thread or of a forked process calls.
 *
 * RC1. When the node has ended the thread or process ends: by itself, or after a while regardless of what is left in it.
 * RC2. A process whose parent's process is gone ends in order, unless it is to outlive it; also while its node is made, and
 *     before it was told what to make. The nodes that others have started below it keep running.
 * RC3. Signals of a terminal are its parent's to answer: a process ignores SIGINT, and its node stops at SIGTERM.
 */
import { isMainThread, parentPort } from "node:worker_threads";
import { offerLogger } from "../tree/supervision/inherited-settings.js";
import { resolveLogger } from "../base/logging/resolve-logger.js";
import { realClock } from "../base/time/real-clock.js";
import { type MessagePort, PortTransport } from "../tree/transport/port-transport.js";
import type { Clock, Random } from "../base/time/clock.js";
import type { Transport } from "../tree/transport/transport.js";
import { InvalidOptionError, WrongStateError } from "../base/errors.js";
import { relayStandardError } from "../base/logging/thread-lines.js";
import { codeOf, propertyOf, textOf, toError, withCode } from "../base/mishaps.js";
import { onceSignal } from "../base/repeated-signals.js";
import { evidenceToPass, inheritEvidence } from "../statechart/crash/evidence-store.js";
import type { Spared } from "../tree/protocol/messages.js";
import { encodePayload } from "../tree/protocol/payloads/payload.js";
import { known, optionsOf } from "./program-options.js";
import { watchOwnGroup } from "./process-group.js";
import { tellBootsTo } from "../tree/supervision/boots.js";
import { runningSingletons } from "../tree/supervision/running-singletons.js";
import { hasStarterMark } from "../tree/supervision/starter-mark.js";
import { whileSparing } from "../tree/supervision/supervisor-stop.js";
import { watchThreadProcesses } from "./thread-processes.js";
import { asToChild, EXIT_DEPENDENCY_DOWN, fromChild, type StartOrder } from "./child-channel.js";
import { codeOfStart, exitOfEnd, isDependencyDown } from "../tree/supervision/exit.js";
import { assertNode, type StartableNode, watchFailure } from "../tree/supervision/in-process.js";

/** What a child's program is given. */
export interface ChildContext {
  /** The path that it holds. */
  readonly path: string;
  readonly id: string;
  /** Counts the incarnations that its supervisor started: 1, 2, … */
  readonly generation: number;
  /** The fencing token of a singleton. It rises with each move, and stays the same through restarts in place. */
  readonly token?: number;
  /** Its parent's transport, through the channel between the two. Production opens a connection to NATS instead. */
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  /** What its declaration, or `startChild`, gave for it. */
  readonly args: unknown;
  /** What the starter gave. */
  readonly data: unknown;
  /** Aborts when the node is no longer wanted before it is made: at a stop, at SIGTERM, or when the parent's process is gone. */
  readonly signal: AbortSignal;
}

export interface RunChildOptions {
  /**
   * How long the process may take to end by itself once its node has ended, milliseconds. Where a connection or server is
   * left open, an ordered stop takes so much longer. @default 1_000
   */
  readonly exitTimeoutMs?: number;
}

/** The channel to the starter. */
interface ParentChannel extends MessagePort {
  /** Ends it once everything is sent, so that it does not keep the thread or process alive. */
  close(): Promise<void>;
}

/** How long a process whose parent is gone may take to shut its tree down, and to exit, milliseconds. */
const ORPHAN_TIMEOUT_MS = 3_000;
const ORPHAN_EXIT_MS = 4_000;

/** How long a node may take to stop at SIGTERM, and its process to exit, milliseconds. */
const TERMINATION_TIMEOUT_MS = 5_000;
const TERMINATION_EXIT_MS = 10_000;

/** A program runs one child: its process ends with it. */
let isCalled = false;

/**
 * Runs the node that `build` makes, as its supervisor's child. Resolves when the node has ended; the thread or process then
 * ends, too.
 *
 * A stop during `build` aborts the context's `signal`, and the child has its `shutdown` time to exit. Before this call,
 * a stop sends a process SIGTERM and terminates a thread. After it, a process ignores SIGINT, and SIGTERM stops the
 * child with a `normal` exit.
 *
 * @throws InvalidOptionError; WrongStateError when the program was not started by `workerThread` or `childProcess`, or has
 * called this before
 */
export async function runChild(
  build: (context: ChildContext) => StartableNode | Promise<StartableNode>,
  options: RunChildOptions = {},
): Promise<void> {
  if (typeof build !== "function") throw new InvalidOptionError("build", build, "a function that makes the node");
  const exitTimeoutMs = exitTimeoutOf(options);
  const channel = parentChannel();
  if (isCalled) throw new WrongStateError("runChild was called before: a program runs one child");
  isCalled = true;
  tellBootsTo((boots) => channel.post(fromChild("booted", boots)));
  if (!isMainThread) watchThreadProcesses();
  if (!isMainThread) relayStandardError();
  const life = new Life();
  const unlisten = channel.listen((received) => {
    const message = asToChild(received);
    if (message?.[1] === "stop") life.shutDown(message[2], "supervisor", message[3]);
  });
  const order = await hello(channel);
  const transport = new PortTransport(channel, order);
  const forget = isMainThread ? watchProcess({ channel, transport, life, order }) : () => {};
  if (order.isWithinSingleton === true) runningSingletons.set(order.path, "leading");
  inheritEvidence(order.path, order.evidence);
  const logger = order.logLevel === undefined ? null : resolveLogger(order.logLevel);
  offerLogger({ path: order.path, transport, timeLimits: order.timeLimits ?? null }, logger);
  const node = await startNode(channel, life, order.path, () => build(contextOf(order, transport, life.signal)));
  if (node !== null) {
    channel.post(fromChild("started"));
    await untilEnded(channel, node);
  }
  await life.shutdown;
  unlisten();
  forget();
  await transport.close();
  await channel.close();
  setTimeout(() => process.exit(), exitTimeoutMs).unref(); // RC1
}

function exitTimeoutOf(options: RunChildOptions): number {
  known(optionsOf("runChild", options), ["exitTimeoutMs"]);
  const { exitTimeoutMs = 1_000 } = options;
  if (typeof exitTimeoutMs === "number" && exitTimeoutMs >= 0 && exitTimeoutMs < 2 ** 31) return exitTimeoutMs;
  throw new InvalidOptionError("exitTimeoutMs", exitTimeoutMs, "a number of milliseconds >= 0");
}

function contextOf(order: StartOrder, transport: Transport, signal: AbortSignal): ChildContext {
  const { path, id, generation, args, data, token } = order;
  const given = { path, id, generation, args, data, ...(token !== undefined && { token }) };
  return { ...given, transport, clock: realClock, random: Math.random, signal };
}

/** What can be ended at any time: first the making of the node, then the node. */
class Life {
  /** Resolves when the node has shut down, if it was told to. That may be after its start has rejected. */
  shutdown: Promise<unknown> | undefined;
  readonly #abort = new AbortController();
  #node: StartableNode | null = null;

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  get hasNode(): boolean {
    return this.#node !== null;
  }

  /** From now on it is the node that ends. */
  begin(node: StartableNode): void {
    this.signal.throwIfAborted();
    this.#node = node;
  }

  shutDown(timeoutMs: number, reason: string, spared: Spared): void {
    const node = this.#node;
    if (node === null) this.#abort.abort(withCode(new Error(reason), "START_ABORTED"));
    else this.shutdown = whileSparing(spared, () => node.shutdownTree({ timeoutMs: Math.max(1, timeoutMs), reason }));
  }

  stop(timeoutMs: number, reason: string): void {
    if (this.#node === null) this.#abort.abort(withCode(new Error(reason), "START_ABORTED"));
    else void this.#node.stop({ timeoutMs, reason });
  }
}

/** Says that the program is there, and learns what it is to be. */
function hello(channel: ParentChannel): Promise<StartOrder> {
  const found = isMainThread ? exitWhenForsaken() : () => {};
  return new Promise((resolve) => {
    const unlisten = channel.listen((received) => {
      const message = asToChild(received);
      if (message?.[1] !== "start") return;
      unlisten();
      found();
      resolve(message[2]);
    });
    channel.post(fromChild("hello"));
  });
}

/** Whose parent is gone before it said what is to run has nothing to run, whatever else the program has open. */
function exitWhenForsaken(): () => void {
  process.once("disconnect", giveUp);
  // On Windows, Ctrl-C reaches every process of the console: the parent shuts its children down in order.
  process.on("SIGINT", () => {}); // RC3
  if (!process.connected) giveUp();
  return () => void process.off("disconnect", giveUp);
}

function giveUp(): never {
  process.exit(1);
}

/** The started node; null when there is none, which the starter was told. */
async function startNode(
  channel: ParentChannel,
  life: Life,
  path: string,
  build: () => StartableNode | Promise<StartableNode>,
): Promise<StartableNode | null> {
  try {
    life.signal.throwIfAborted();
    const node = await build();
    assertNode(node, path);
    life.begin(node);
    await node.start();
    return node;
  } catch (error) {
    const isDown = isDependencyDown(error);
    const code = codeOfStart(isDown, codeOf(error));
    channel.post(fromChild("refused", code, textOf(error), stackOf(error), detailsOf(error)));
    passEvidence(channel, path);
    process.exitCode = isDown ? EXIT_DEPENDENCY_DOWN : 1;
    return null;
  }
}

/** Undefined for what cannot travel: why there is no node is told all the same. */
function detailsOf(thrown: unknown): unknown {
  try {
    const details = propertyOf(thrown, "details");
    encodePayload(details, "details");
    return details;
  } catch {
    return undefined;
  }
}

/** With that of its cause: what a hook threw, for example. */
function stackOf(thrown: unknown): string {
  const { stack = "", cause } = toError(thrown);
  return cause === undefined ? stack : `${stack}\n  [cause]: ${toError(cause).stack ?? ""}`;
}

async function untilEnded(channel: ParentChannel, node: StartableNode): Promise<void> {
  const lastFailure = watchFailure(node);
  const reason = await node.ended;
  const { kind } = exitOfEnd(reason, { failure: null });
  if (kind === "failed") process.exitCode ??= 1;
  if (kind === "dependencyDown") process.exitCode ??= EXIT_DEPENDENCY_DOWN;
  channel.post(fromChild("ended", reason, lastFailure()));
  passEvidence(channel, node.path);
}

function passEvidence(channel: ParentChannel, path: string): void {
  const evidence = evidenceToPass(path);
  if (evidence.length > 0) channel.post(fromChild("evidence", evidence));
}

interface Watched {
  readonly channel: ParentChannel;
  readonly transport: PortTransport;
  readonly life: Life;
  readonly order: StartOrder;
}

/** A process hears of its parent's end, and of signals meant for it. Returns how to miss the former. */
function watchProcess({ channel, transport, life, order }: Watched): () => void {
  const orphaned = (): void => {
    transport.lost();
    if (order.outlivesParent) return;
    exitWithin(ORPHAN_EXIT_MS, life);
    life.shutDown(ORPHAN_TIMEOUT_MS, "the parent's process is gone", "unsupervised");
  };
  process.once("disconnect", orphaned); // RC2
  if (order.outlivesParent) watchOwnGroup();
  onceSignal("SIGTERM", () => {
    exitWithin(TERMINATION_EXIT_MS, life);
    life.stop(TERMINATION_TIMEOUT_MS, "SIGTERM");
  });
  process.on("uncaughtExceptionMonitor", (error) => channel.post(fromChild("crashed", textOf(error), codeOf(error))));
  if (!process.connected) orphaned();
  return () => void process.off("disconnect", orphaned);
}

/** Whatever else runs here, and even if the node is never made. */
function exitWithin(ms: number, life: Life): void {
  setTimeout(() => process.exit(life.hasNode ? undefined : 1), ms).unref();
}

function parentChannel(): ParentChannel {
  const channel = parentPort === null ? processChannel() : workerChannel(parentPort);
  // Whose parent is gone already is told nothing: it just ends.
  if (channel !== null && (hasStarterMark() || (isMainThread && !process.connected))) return channel;
  const rule = "runChild belongs into a program that workerThread() or childProcess() starts";
  if (channel === null) throw new WrongStateError(rule);
  const others = "such as node --watch, tsx, a test runner or a process manager";
  throw new WrongStateError(`${rule}; this one was started by something else that opens a channel to it, ${others}`);
}

function workerChannel(port: NonNullable<typeof parentPort>): ParentChannel {
  return {
    post: (message) => port.postMessage(message),
    listen: (listener) => {
      port.on("message", listener);
      return () => void port.off("message", listener);
    },
    close: async () => port.close(),
  };
}

/** Null in a process without one. */
function processChannel(): ParentChannel | null {
  if (process.send === undefined) return null;
  let lastSent = Promise.resolve();
  return {
    post: (message) => {
      if (!process.connected) return;
      lastSent = new Promise((resolve) => process.send?.(message, undefined, undefined, () => resolve()));
    },
    listen: (listener) => {
      process.on("message", listener);
      return () => void process.off("message", listener);
    },
    close: async () => {
      await lastSent;
      if (process.connected) process.disconnect();
    },
  };
}
