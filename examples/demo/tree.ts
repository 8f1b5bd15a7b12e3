// The demo's first act: a parent and three child processes, which all run machines. One child is killed three times,
// and the parent's machine (shop.ts) reacts. The act then shows how heartbeats slow down, and how commands are batched.
// At its end, it replays the crash of a machine (crash.ts).
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { childProcess, createNode, machineAt, memoryTransport, type Node, type Transport } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { showReplay } from "./crash.js";
import { shopMachine } from "./shop.js";
import { Trace, type Traced } from "./trace.js";

type Say = (text: string) => void;

const CHILDREN = ["orders", "stock", "mail"];
/** By default, a fourth restart within 30 seconds would make the supervisor fail. */
const KILLS = 3;
/** Gives the viewer time to read. */
const PAUSE_MS = 1_000;
const ORDERS = "shop.orders";
const HANDSHAKE = new Set(["ready.announce", "init.open", "ready.subtree"]);
const HEARTBEATS = 5;
const COMMANDS = 20;

/** Plays the act, and resolves when all its processes have ended. Rejects if `signal` aborts. */
export async function showTree(say: Say, signal: AbortSignal, servers?: string): Promise<void> {
  if (servers === undefined) return await supervise(memoryTransport(), {}, say, signal);
  // A name of its own keeps the demo apart from other trees on that server.
  const tree = `demo-${randomUUID().slice(0, 8)}`;
  const transport = await connectNats({ servers, tree });
  say(`Each process connects to NATS, in the tree ${tree}.`);
  try {
    await supervise(transport, { DEMO_SERVERS: servers, DEMO_TREE: tree }, say, signal);
  } finally {
    await transport.close();
  }
}

async function supervise(
  transport: Transport,
  env: Record<string, string>,
  say: Say,
  signal: AbortSignal,
): Promise<void> {
  const trace = new Trace();
  // The child's program is JavaScript, and starts faster without this process's TypeScript loader.
  const start = childProcess(new URL("../children/demo-child.mjs", import.meta.url), { execArgv: [], env });
  await using shop = createNode({
    path: "shop",
    transport,
    machine: shopMachine,
    children: CHILDREN.map((id) => ({ id, start })),
    // Five times the default minimum, so that you can watch the delays.
    supervision: { backoff: { baseMs: 500, maxMs: 5_000 } },
    initTimeoutMs: 60_000,
    logger: trace.logger,
    revealPayloads: true,
    logCrashReports: true,
  });
  const stopNarrating = [
    shop.on("state.changed", ({ from, state }) => say(`shop: ${from} -> ${state}`)),
    shop.on("supervision.decided", ({ id, decision, attempt, delayMs }) => {
      if (decision === "restarting") say(`shop restarts ${id} after a backoff of ${delayMs} ms (restart ${attempt}).`);
    }),
  ];
  const findProcess = async (id: string): Promise<number> => {
    const pid = Number(await shop.command(id, "pid", undefined, { signal }));
    say(`Process ${pid} runs shop.${id}.`);
    return pid;
  };

  try {
    await shop.start();
    await shop.until("SYNCHRONIZED", { signal });
    let pid = await findProcess("orders");
    for (const id of CHILDREN.slice(1)) await findProcess(id);
    const machine = machineAt<typeof shopMachine>(shop, "shop");
    const showMachine = ({ value }: { readonly value: string }, why: string): void =>
      say(`shop's machine is ${value}: ${why}.`);
    showMachine(await machine.until("open", { signal }), "it takes orders");

    for (let kill = 0; kill < KILLS; kill++) {
      await sleep(PAUSE_MS, undefined, { signal });
      console.log();
      say(`kill -9 ${pid}`);
      if (kill === KILLS - 1) stopNarrating.push(showHandshake(trace, say));
      process.kill(pid, "SIGKILL");
      await shop.until("DEGRADED", { signal });
      showMachine(await machine.until("closed", { signal }), "it has learned that orders is down");
      showMachine(await machine.send({ type: "order" }, { signal }), "an order has arrived, and it keeps it");
      say(`Meanwhile shop.stock still answers: ${String(await shop.command("stock", "reserve", "A1", { signal }))}.`);
      await shop.until("SYNCHRONIZED", { signal });
      pid = await findProcess("orders");
      showMachine(await machine.until("open", { signal }), "the restarted child's machine has served the order");
    }
    console.log();
    await showHeartbeats(trace, say, signal);
    await showBatch(shop, trace, say, signal);
    console.log(
      "\nOnly that child was restarted, and each order was served. The machine is in examples/demo/shop.ts.\n",
    );
    for (const stop of stopNarrating.splice(0)) stop();
    await showReplay(shop, trace, say, signal);
    await sleep(PAUSE_MS, undefined, { signal });
  } finally {
    for (const stop of stopNarrating) stop();
  }
}

function showHandshake(trace: Trace, say: Say): () => void {
  return trace.listen(({ from, to, kind, msg }) => {
    if (HANDSHAKE.has(kind) && [from, to].includes(ORDERS)) say(`  ${msg}`);
  });
}

function isHeartbeat({ from, kind }: Traced): boolean {
  return from === ORDERS && kind === "status.report";
}

async function showHeartbeats(trace: Trace, say: Say, signal: AbortSignal): Promise<void> {
  say("While nothing changes, heartbeats slow down:");
  let previousMs: number | undefined;
  const stopListening = trace.listen((message) => {
    if (!isHeartbeat(message)) return;
    if (previousMs !== undefined) say(`  ${message.msg}, after ${message.time - previousMs} ms`);
    previousMs = message.time;
  });
  await trace.next(HEARTBEATS, isHeartbeat, signal).finally(stopListening);
}

async function showBatch(shop: Node, trace: Trace, say: Say, signal: AbortSignal): Promise<void> {
  say(`shop sends ${COMMANDS} commands at once:`);
  const [commands, answers] = await Promise.all([
    trace.next(COMMANDS, ({ kind }) => kind === "command.run", signal),
    trace.next(COMMANDS, ({ kind }) => kind === "complete.command", signal),
    ...Array.from({ length: COMMANDS }, (_, place) => shop.command("stock", "reserve", `B${place}`, { signal })),
  ]);
  for (const messages of [commands, answers]) {
    const batches = new Set(messages.map(({ batch }) => batch)).size;
    say(`  ${messages[0]?.msg}, ${messages.length} times in ${batches} ${batches === 1 ? "batch" : "batches"}`);
  }
}
