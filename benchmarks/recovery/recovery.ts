/**
 * How long a crash goes unnoticed, and how long it takes to be whole again, with the default options. In memory a crash
 * is a node that from one moment on neither sends nor hears anything; over NATS it is a process that is killed.
 *
 * The parent has a second child that lives on, so that it is DEGRADED after the crash and not FAILED.
 */
import { createNode, memoryTransport, type Node, type Transport } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { setTimeout as sleep } from "node:timers/promises";
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { Bench, BenchOptions, Measure, Reading, Subject } from "../harness/bench.js";
import { closing, forkProgram } from "../harness/child-process.js";
import { severable } from "../harness/severable.js";
import { PATIENCE_MS } from "../../test/support/patience.js";

/** How old a link is when its child crashes. */
interface Ages {
  /** Past its opening, but before its heartbeats have slowed down. */
  readonly youngMs: number;
  /** The heartbeat interval has grown to its maximum. */
  readonly settledMs: number;
}

/** A worker that is up, or coming up. */
interface Worker extends AsyncDisposable {
  /** Ends without a word. */
  crash(): Promise<void>;
  /** From its `start()` to SYNCHRONIZED, milliseconds. */
  readonly readyMs: Promise<number>;
}

type Spawn = () => Worker;

const RETURN = "only child's return to the first answer";

export const recovery: Bench = {
  name: "recovery",
  question: "How long does a crash go unnoticed, and how long does recovery take?",
  runs: 1,
  warmUps: 0,
  long: { runs: 5 },
  baseline: null,
  goals: Object.fromEntries(
    ["memory", "NATS"].map((variant) => [`${variant}, ${RETURN}`, { of: "value", is: "<=", limit: 1_000 }]),
  ),
  stage,
};

async function stage({ length }: BenchOptions, measure: Measure): Promise<void> {
  const ages = length === "smoke" ? { youngMs: 0, settledMs: 0 } : { youngMs: 2_000, settledMs: 12_000 };
  const memory = memoryTransport();
  await using server = await startNatsServer();
  const servers = server.url;
  await using nats = closing(await connectNats({ servers, tree: "bench" }));
  await measure([
    toSubject("memory", memory, () => memoryWorker(memory), ages),
    toSubject("NATS", nats, () => natsWorker(servers), ages),
  ]);
}

function toSubject(variant: string, transport: Transport, spawn: Spawn, ages: Ages): Subject {
  return {
    variant,
    measure: async () => [await measureReturn(transport), ...(await measureCrashes(transport, spawn, ages))],
  };
}

/** The parent has failed for lack of its only child, and its backoff has grown to the default's maximum. */
async function measureReturn(transport: Transport): Promise<Reading> {
  const backoff = { baseMs: 30_000, maxMs: 30_000 };
  await using parent = createNode({
    path: "lone",
    transport,
    children: [{ id: "worker" }],
    initTimeoutMs: 50,
    backoff,
  });
  await parent.start();
  await parent.until("DISCONNECTED", { timeoutMs: PATIENCE_MS });
  await using worker = createNode({ path: "lone.worker", transport, commands: { ping: () => "pong" } });
  const returnedAtMs = performance.now();
  await worker.start();
  while ((await parent.tryCommand("worker", "ping")).status !== "completed") await sleep(5);
  return toReading(RETURN, performance.now() - returnedAtMs);
}

async function measureCrashes(transport: Transport, spawn: Spawn, ages: Ages): Promise<readonly Reading[]> {
  await using parent = createNode({
    path: "bench",
    transport,
    children: [{ id: "worker" }, { id: "steady" }],
    initTimeoutMs: PATIENCE_MS,
  });
  await using steady = createNode({ path: "bench.steady", transport });
  await Promise.all([parent.start(), steady.start()]);
  const first = spawn();
  await parent.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  await sleep(ages.youngMs);
  const young = await crashAndWait(parent, first, spawn);
  await sleep(ages.settledMs);
  const settled = await crashAndWait(parent, young.worker, spawn);
  await sleep(ages.youngMs);
  const atOnce = await crashAndReplace(parent, settled.worker, spawn);
  return [
    toReading("crash to DEGRADED, young link", young.detectedMs),
    toReading("crash to DEGRADED, settled link", settled.detectedMs),
    toReading("respawn to SYNCHRONIZED", settled.recoveredMs),
    toReading("… of it after the node's start()", settled.readyMs),
    toReading("crash to SYNCHRONIZED, respawned at once", atOnce),
  ];
}

function toReading(name: string, value: number): Reading {
  return { case: name, unit: "ms", value };
}

/** Crashes the worker, lets the parent notice it by itself, and starts another. */
async function crashAndWait(parent: Node, worker: Worker, spawn: Spawn) {
  const crashedAtMs = performance.now();
  await worker.crash();
  await parent.until("DEGRADED", { timeoutMs: PATIENCE_MS });
  const detectedMs = performance.now() - crashedAtMs;
  const spawnedAtMs = performance.now();
  const whole = wholeAgain(parent);
  const next = spawn();
  await whole;
  return { worker: next, detectedMs, recoveredMs: performance.now() - spawnedAtMs, readyMs: await next.readyMs };
}

async function crashAndReplace(parent: Node, worker: Worker, spawn: Spawn): Promise<number> {
  const crashedAtMs = performance.now();
  await worker.crash();
  const whole = wholeAgain(parent);
  await using next = spawn();
  await whole;
  const recoveredMs = performance.now() - crashedAtMs;
  await next.readyMs;
  return recoveredMs;
}

/** Resolves when another incarnation of the worker is ready and the parent SYNCHRONIZED. */
async function wholeAgain(parent: Node): Promise<void> {
  const former = parent.child("worker")?.epoch;
  for await (const { id, state, epoch } of parent.events("child.changed")) {
    if (id === "worker" && state === "alive" && epoch !== former) break;
  }
  await parent.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
}

function memoryWorker(memory: Transport): Worker {
  const { transport, sever } = severable(memory);
  const node = createNode({ path: "bench.worker", transport });
  const end = async (): Promise<void> => {
    sever();
    await node.stop({ timeoutMs: 10 });
  };
  return { crash: end, readyMs: readyMs(node), [Symbol.asyncDispose]: end };
}

async function readyMs(node: Node): Promise<number> {
  const startedAtMs = performance.now();
  await node.start();
  await node.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  return performance.now() - startedAtMs;
}

function natsWorker(servers: string): Worker {
  const program = forkProgram(new URL("recovery-worker.ts", import.meta.url), { servers });
  const ready = program.message().then((message) => (message as { readonly readyMs: number }).readyMs);
  ready.catch(() => {});
  const crash = (): Promise<void> => program.kill();
  return { crash, readyMs: ready, [Symbol.asyncDispose]: crash };
}
