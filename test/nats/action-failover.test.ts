/** The NATS server of a dashboard dies during an action, and the operator still learns the real outcome. */
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { dashboard } from "../../src/dashboard.js";
import { createClient, createNode, memoryLog, type Node } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { type ActionEvent, TOKEN_HEADER } from "../../src/operations/dashboard/wire.js";
import { hosting, tasks } from "../../src/services.js";
import { PATIENT } from "../operations/dashboard/shop.js";
import { type NatsCluster, startNatsCluster } from "../support/servers/nats-cluster.js";
import type { NatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";

const TOKEN = "a-token-for-the-tests";
const TASKS = 10_000;

/** The root stays on the last server. The dashboard may use the others, and `server` is the one that it uses. */
async function startShop(beforeStart: () => unknown = () => null) {
  const cluster = closed(await startNatsCluster());
  const transport = closed(await connectNats({ servers: cluster.urls.slice(-1), tree: "shop" }));
  const start = async ({ path }: { readonly path: string }): Promise<Node> => {
    await beforeStart();
    return createNode({ ...PATIENT, path, transport });
  };
  const children = [{ id: "till", start }];
  const shop = closed(createNode({ ...PATIENT, path: "shop", transport, children, ...hosting(memoryLog()) }));
  await shop.start();
  await shop.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  const own = closed(await connectNats({ servers: cluster.urls.slice(0, -1), tree: "shop", name: "dashboard" }));
  const client = closed(createClient({ ...PATIENT, root: "shop", name: "dashboard", transport: own }));
  await client.ready({ timeoutMs: PATIENCE_MS });
  const http = closed(await dashboard(client, { token: TOKEN, allowActions: true, timeoutMs: PATIENCE_MS }).listen());
  return { shop, url: http.url.replace(/#.*/, ""), server: await serverOf(cluster, "dashboard") };
}

/** The hooks run in reverse order. */
function closed<Part extends AsyncDisposable | { close(): Promise<void> }>(part: Part): Part {
  onTestFinished(async () => ("close" in part ? part.close() : part[Symbol.asyncDispose]()));
  return part;
}

async function serverOf({ servers }: NatsCluster, name: string): Promise<NatsServer> {
  for (const server of servers) {
    const { connections } = (await (await fetch(`${server.monitoringUrl}/connz`)).json()) as {
      readonly connections: readonly { readonly name?: string }[];
    };
    if (connections.some((each) => each.name === name)) return server;
  }
  throw new Error(`no server has the connection ${name}`);
}

/** Acts as the page does, and resolves with the last event. */
async function act(url: string, name: string, params: object): Promise<ActionEvent> {
  const headers = { [TOKEN_HEADER]: TOKEN, "content-type": "application/json" };
  const response = await fetch(`${url}?act=${name}&follow=outcome`, {
    method: "POST",
    headers,
    body: JSON.stringify(params),
  });
  const lines = (await response.text()).split("\n").filter((line) => line.startsWith("data:"));
  return JSON.parse(lines.at(-1)?.slice(5) ?? "") as ActionEvent;
}

test("a bulk cancellation goes on through another server, and counts each task once", async () => {
  const { shop, url, server } = await startShop();
  const board = tasks(shop);
  await Promise.all(Array.from({ length: TASKS }, () => board.create({ type: "mail" })));
  const outcome = act(url, "task.cancelMany", { type: "mail" });
  // Each round trip of the action changes at most 1,024 tasks, and this question needs no round trip.
  while ((await board.stats()).tasks.cancelled === 0) await new Promise(setImmediate);
  const killed = server.kill("SIGKILL");
  expect((await board.stats()).tasks.waiting).toBeGreaterThan(0);
  await killed;
  expect(await outcome).toEqual({ kind: "done", done: { effect: `${TASKS} tasks cancelled`, count: TASKS } });
  expect((await board.stats()).tasks).toMatchObject({ waiting: 0, cancelled: TASKS });
});

test("a restart happens once, and its answer arrives through another server", async () => {
  const restart = new EventTarget();
  let starts = 0;
  const { url, server } = await startShop(async () => {
    if (++starts === 1) return;
    restart.dispatchEvent(new Event("began"));
    await once(restart, "proceed");
  });
  const began = once(restart, "began");
  const outcome = act(url, "node.restart", { path: "shop.till" });
  await began;
  await server.kill("SIGKILL");
  restart.dispatchEvent(new Event("proceed"));
  expect(await outcome).toEqual({ kind: "done", done: { effect: "shop.till: it was restarted, and is ready" } });
  expect(starts).toBe(2);
});
