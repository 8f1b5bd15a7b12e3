/** A process of the rolling deploys: the root, a member with a worker below it, or the gateway that calls. */
import { once } from "node:events";
import { setTimeout as after } from "node:timers/promises";
import { type CommandError, createClient, createNode, memberPath, pool, poolAt, stopOnSignals } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";

export interface Role {
  readonly role: "root" | "member" | "gateway";
  readonly servers: string;
  readonly callsPerSecond: number;
  /** Whether the pool is a direct pool. */
  readonly direct?: boolean;
  /** For every limit of time, milliseconds; absent for the library's defaults. */
  readonly patienceMs?: number;
}

export interface EndedCall {
  readonly n: number;
  readonly status: string;
  readonly message: string;
  readonly durationMs: number;
}

/** What a worker waits for each call, as for a database, milliseconds. */
const WORK_MS = 5;

const { role, servers, callsPerSecond, direct = false, patienceMs: ms } = JSON.parse(process.argv[2] ?? "") as Role;
const transport = await connectNats({ servers, tree: "deploys" });
const calling = {
  transport,
  ...(ms !== undefined && { commandTimeoutMs: ms, failureDetector: { pauseMs: ms, deadMs: 2 * ms } }),
};
const common = { ...calling, ...(ms !== undefined && { initTimeoutMs: ms, shutdownTimeoutMs: ms }) };
const tell = (message: object): Promise<unknown> => new Promise((resolve) => void process.send?.(message, resolve));

async function root(): Promise<void> {
  await createNode({ ...common, path: "shop", children: [pool("orders", { membersMin: 4, direct })] }).start();
  await tell({});
}

/** Tells at its end which calls it ran. */
async function member(): Promise<void> {
  const ran: number[] = [];
  const work = (n: number): Promise<number> => after(WORK_MS, ran.push(n));
  const node = createNode({
    ...common,
    path: memberPath("shop.orders"),
    children: [{ id: "worker", start: ({ path }) => createNode({ ...common, path, commands: { work } }) }],
    commands: { order: (n: number, { command }) => command("worker", "work", n) },
  });
  stopOnSignals(node);
  await node.start();
  await node.until("SYNCHRONIZED");
  await tell({});
  await node.ended;
  await transport.close();
  await tell(ran);
  process.disconnect();
}

/** Calls at a steady rate, whatever the answers. Each message asks for the calls since the one before; "last" ends them. */
async function gateway(): Promise<void> {
  const client = createClient({ ...calling, root: "shop", name: "gateway" });
  const order = async (n: number): Promise<EndedCall> => {
    const calledAtMs = performance.now();
    const { status, message } = await client.call("shop.orders", "order", n).then(
      () => ({ status: "completed", message: "" }),
      (error: CommandError) => error,
    );
    return { n, status, message, durationMs: performance.now() - calledAtMs };
  };
  await poolAt(client, "shop.orders").untilReady();
  const calls: Promise<EndedCall>[] = [];
  const startedAtMs = performance.now();
  let made = 0;
  const timer = setInterval(() => {
    const due = ((performance.now() - startedAtMs) * callsPerSecond) / 1_000;
    for (; made < due; made++) calls.push(order(made));
  }, 1);
  void tell({});
  for (;;) {
    if ((await once(process, "message"))[0] === "last") clearInterval(timer);
    void tell(await Promise.all(calls.splice(0)));
  }
}

process.once("disconnect", () => process.exit());
await { root, member, gateway }[role]();
