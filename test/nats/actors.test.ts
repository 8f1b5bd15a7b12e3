/** Durable actors on several hosts over a real server, each process with a connection of its own. */
import { expect, it } from "vitest";
import { actorLogNames, actors, type ActorState, logActors, postgresActors } from "../../src/actors.js";
import { createClient, createNode, type Endpoint, memoryLog, type Node, type Transport } from "../../src/index.js";
import { clientPermissions, jetStreamLog, natsPermissions } from "../../src/nats.js";
import { hosting } from "../../src/services.js";
import { listKind, range } from "../actors/cluster/kit.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { authorization, openAs, TREE } from "./permissions/permission-stage.js";

const SHARDS = 2;
const IDS = range(8).map((n) => `x${n}`);
const PATIENT = {
  failureDetector: { pauseMs: PATIENCE_MS, deadMs: 2 * PATIENCE_MS },
  commandTimeoutMs: PATIENCE_MS,
  shutdownTimeoutMs: PATIENCE_MS,
};

const directTo = ["shop.a", "shop.b"];
const ofHost = { tree: TREE, direct: true, directTo, logs: actorLogNames(["list"], { shards: SHARDS }) };
const USERS = {
  shop: natsPermissions("shop", { tree: TREE }),
  a: natsPermissions("shop.a", ofHost),
  b: natsPermissions("shop.b", ofHost),
  gateway: clientPermissions({ tree: TREE, root: "shop", name: "gateway", directTo }),
};

/** Moves all actors from one host to another under load. Returns what the server has denied. */
async function handOver(
  server: NatsServer,
  stateOver: (transport: Transport) => ActorState,
): Promise<readonly Error[]> {
  await using stack = new Stack();
  const denied: Error[] = [];
  const connect = async (user: string) => {
    const transport = await openAs(server, user, (error) => denied.push(error));
    stack.push(() => transport.close());
    return { transport, ...PATIENT };
  };
  const started = <Started extends Endpoint>(endpoint: Started): Started => {
    stack.push(() => endpoint.stop());
    return endpoint;
  };
  const host = async (name: string): Promise<Node> => {
    const common = await connect(name);
    const state = stateOver(common.transport);
    stack.push(() => state.close());
    const node = started(createNode({ path: `shop.${name}`, ...common }));
    await node.start();
    await actors(node).host([listKind], { state });
    return node;
  };
  await started(createNode({ path: "shop", ...(await connect("shop")), ...hosting(memoryLog()) })).start();
  const first = await host("a");
  const routes = new Set<string | undefined>();
  const telemetry = { begin: () => ({ end: ({ route }: { readonly route?: string }) => void routes.add(route) }) };
  const gateway = started(createClient({ root: "shop", name: "gateway", ...(await connect("gateway")), telemetry }));
  const lists = actors(gateway).of(listKind);
  await Promise.all(IDS.map((id) => lists.create(id)));
  const load = { rounds: 0, isOver: false };
  const sending = (async () => {
    for (; !load.isOver; load.rounds++) {
      await Promise.all(IDS.map((id) => lists.send(id, { type: "add", n: load.rounds })));
      await new Promise<void>((resolve) => gateway.clock.setTimeout(resolve, 50));
    }
  })();
  const closing = lists.until("x0", "closing");

  await expect.poll(() => routes.has("direct")).toBe(true);
  await host("b");
  const shares = async () => (await actors(gateway).kinds())[0]?.hosts.map(({ shards }) => shards.length);
  await expect.poll(shares).toEqual([1, 1]);
  await first.stop();
  await expect.poll(shares).toEqual([SHARDS]);
  load.isOver = true;
  await sending;

  for (const id of IDS) expect((await lists.get(id))?.context.seen).toEqual(range(load.rounds));
  await lists.send("x0", { type: "close" });
  await closing;
  expect(await lists.count()).toMatchObject({ byState: { open: IDS.length - 1, closing: 1 } });
  return denied;
}

/** Undoes in reverse order. Node.js 20 has no AsyncDisposableStack. */
class Stack extends Array<() => Promise<void>> {
  async [Symbol.asyncDispose](): Promise<void> {
    for (let undo = this.pop(); undo !== undefined; undo = this.pop()) await undo();
  }
}

it("hosts hand their actors over on JetStream", async () => {
  await using server = await startNatsServer({ jetstream: true, config: authorization(USERS) });
  expect(await handOver(server, (transport) => logActors(jetStreamLog(transport), { shards: SHARDS }))).toEqual([]);
});

it("hosts hand their actors over on PostgreSQL", async () => {
  await using server = await startNatsServer({ config: authorization(USERS) });
  await using postgres = await startPostgres(await findPostgres());
  expect(
    await handOver(server, () => postgresActors({ connectionString: postgres.connectionString, shards: SHARDS })),
  ).toEqual([]);
});
