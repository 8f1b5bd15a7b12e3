/** What producers write into inboxes must not exhaust the memory of the replica that reads it. */
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { createMachine } from "xstate";
import { Pool } from "pg";
import { actorKind, connectApp, startApp } from "../../src/app.js";
import { decodeMessage, encodeMessage, markUnchecked, peekMessage } from "../../src/actors/shard/messages/messages.js";
import { recorder } from "../app/shop.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";

const order = actorKind(
  "order",
  createMachine({ initial: "open", states: { open: { on: { pay: "paid" } }, paid: {} } }),
);
const items: readonly unknown[] = Array.from({ length: 300_000 }, () => ({}));
const { logger } = recorder();
let server: Postgres;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  return () => server[Symbol.asyncDispose]();
});

it("a post or creation with too many values becomes a dead letter without being decoded", async () => {
  const address = { name: "shop", storage: server.connectionString, schema: "posts" };
  await using app = await startApp({ ...address, actors: [order], logger });
  await using client = await connectApp(address);
  const [orders, posts] = [app.actors.of(order), client.actors.of("order")];
  await posts.create("many", items);
  await posts.create("long", "x".repeat(1_000_000));
  await posts.post("long", { items, type: "note" });
  await posts.post("long", { type: "pay" });
  await eventually(async () => expect((await orders.get("long"))?.value).toBe("paid"));
  await eventually(async () => expect(await orders.deadLetters()).toHaveLength(2));
  const letters = await orders.deadLetters();
  expect(Object.fromEntries(letters.map(({ to, event }) => [to.id, event]))).toEqual({
    many: { type: "create" },
    long: { type: "note" },
  });
  for (const { reason } of letters) expect(reason).toContain("the receiver's limit is 262144");
});

it("a message for a newer host is marked without being decoded", () => {
  const address = { kind: "order", id: "1" };
  const message = { format: 1, from: address, to: address, event: { type: "note", items }, sentAtMs: 7 } as const;
  const marked = markUnchecked(encodeMessage(message));
  expect(peekMessage(marked)).toEqual({ ...message, event: { type: "note" }, isUnchecked: true });
  expect(decodeMessage(marked)?.event["items"]).toHaveLength(items.length);
});

it("a run, a signal or a task that is too large is rejected at its call", async () => {
  const address = { name: "shop", storage: server.connectionString, schema: "others" };
  await (await startApp({ ...address, logger })).stop();
  await using client = await connectApp(address);
  const input = [items, items.slice(), items.slice(), items.slice()];
  await expect(client.workflows.start([{ id: "a", input }])).rejects.toThrow("a definition of at most 1048576 values");
  await expect(client.workflows.start([{ id: "a" }], { variables: { input } })).rejects.toThrow("valueBytesMax");
  await expect(client.workflows.signal("run", "go", input)).rejects.toThrow("valueBytesMax");
  await expect(client.tasks.create({ type: "mail", input })).rejects.toThrow("valueBytesMax");
});

it("a limit's key may have a line break", async () => {
  const address = { name: "shop", storage: server.connectionString, schema: "keys" };
  await using app = await startApp({ ...address, logger });
  await using client = await connectApp(address);
  const pool = new Pool({ connectionString: server.connectionString });
  onTestFinished(() => pool.end());
  const key = "Ada\nLovelace";
  const options = { limit: { key, max: 1 }, rateLimit: { key, max: 100, perMs: 1_000 }, fairKey: "a" };
  await app.tasks.create({ type: "mail", id: "1", ...options });
  await client.tasks.create({ type: "mail", id: "2", limits: [{ key, max: 1 }] });
  await pool.query("select keys.create_task('mail', null, $1)", [{ id: "3", ...options }]);
  let running = 0;
  const mail = async (): Promise<number> => {
    const together = ++running;
    await app.tasks.stats();
    running--;
    return together;
  };
  await app.tasks.work({ mail }, { slots: 3 });
  expect(await Promise.all(["1", "2", "3"].map((id) => app.tasks.result(id)))).toEqual([1, 1, 1]);
});
