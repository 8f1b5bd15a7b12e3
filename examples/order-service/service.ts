// An order back end; docs/guides/order-service.md builds it step by step. `npm run example:orders` needs no server.
import Fastify, { type FastifyError } from "fastify";
import { createClient, createNode, memoryLog, memoryTransport, operation, stopOnSignals } from "fractal-tree";
import { actors, postgresActors } from "fractal-tree/actors";
import { dashboard } from "fractal-tree/dashboard";
import { connectNats } from "fractal-tree/nats";
import { hosting, schedules, task, tasks } from "fractal-tree/services";
import { payload, postgresState, stepType, workflow, workflows } from "fractal-tree/workflows";
import { Pool, type PoolClient } from "pg";
import { z } from "zod";
import { delivery, Scan } from "./delivery.js";
import { provider } from "./provider.js";

const { NATS_URL, DATABASE_URL, PORT = "3000" } = process.env;
const DAY = 86_400_000;
const app = Fastify({ logger: { level: "warn" } });

// Connections. Without NATS this process is its own root; without PostgreSQL the root keeps the runs.
const transport = NATS_URL ? await connectNats({ servers: NATS_URL, tree: "shop" }) : memoryTransport();
if (!NATS_URL) await createNode({ path: "shop", transport, ...hosting(memoryLog()) }).start();
const client = createClient({ root: "shop", name: "orders", transport, logger: app.log });
const pool = DATABASE_URL ? new Pool({ connectionString: DATABASE_URL }) : undefined;
pool?.on("error", (error) => app.log.warn(error));

// Jobs: an email with retries, a rate-limited partner API, and a report.
const email = task("email", operation<{ to: string; text: string }, void>(), { retry: { maxAttempts: 8 } });
const parcel = task("parcel", operation<{ order: string }, void>(), { rateLimit: { max: 5, perMs: 1_000 } });
const report = task("report", operation<void, void>());
const jobs = tasks(client);

// The workflow: pay, wait for approval, give the customer a day to cancel, ship. A failure or a cancel refunds.
const Order = z.object({ id: z.string().min(1).max(64), email: z.email(), cents: z.int32().positive() });
const charge = stepType("charge", operation<number, number>());
const refund = stepType("refund", operation<number, void>());
const decline = stepType("decline", operation<void, void>());
const ship = stepType("ship", operation<void, void>());
const notify = stepType("notify", operation<string, void>());
const order = workflow("order", operation({ input: Order, output: z.void() }))
  .step("pay", charge, ({ variable }) => ({ input: variable("cents"), retry: { maxAttempts: 5 }, undo: refund }))
  .firstOf("decision", { approved: payload(), rejected: payload() }, { dependencies: ["pay"], timeoutMs: 3 * DAY })
  .step("decline", decline, { when: { decision: ["rejected", "timeout"] } })
  .sleep("coolOff", DAY, { when: { decision: "approved" } })
  .step("ship", ship, { dependencies: ["coolOff"] })
  .step("notify", notify, ({ variable }) => ({ dependencies: ["ship"], input: variable("email") }))
  .build();

const flows = workflows(client, {
  ...(pool && { state: postgresState({ pool }) }),
  executors: {
    ...charge.implement(({ runId, input: cents, idempotencyKey, signal }) =>
      provider("/charges", idempotencyKey, { order: runId, cents }, signal).then(() => cents),
    ),
    ...refund.implement(({ runId, input: cents, idempotencyKey, signal }) =>
      provider("/refunds", idempotencyKey, { order: runId, cents }, signal),
    ),
    ...decline.implement(() => Promise.reject(new Error("the order was not approved"))),
    ...ship.implement(
      async ({ runId, idempotencyKey: id }) => (await jobs.create(parcel, { order: runId }, { id })).result,
    ),
    ...notify.implement(async ({ input: to, idempotencyKey: id }) => {
      await jobs.create(email, { to, text: "Your order has shipped" }, { id });
    }),
  },
});
const { version } = await flows.define(order);
const orders = flows.of(order);

// This process runs the jobs, the nightly schedule and its share of the parcels' actors.
const handlers = {
  ...email.handler(({ id, input, signal }) => provider("/emails", id, input, signal)),
  ...parcel.handler(({ id, input, signal }) => provider("/parcels", id, input, signal)),
  ...report.handler(async ({ id, meta }) => {
    const untilMs = Date.parse(meta?.["scheduledAt"] ?? "");
    const day = { createdSinceMs: untilMs - DAY, createdBeforeMs: untilMs };
    const runs = await flows.list({ name: "order", ...day, limit: 100_000 });
    await jobs.create(email, { to: "owner@example.org", text: `${runs.length} orders` }, { id: `${id}/email` });
  }),
};
await jobs.work(handlers, { slots: 8 });
await schedules(client).declare("nightly-report", { cron: "30 2 * * *", timeZone: "Europe/Berlin", task: report });
await actors(client).host([delivery], pool && { state: postgresActors({ pool }) });
const deliveries = actors(client).of(delivery);

// HTTP. The order's row and its run commit together, and a repeated request changes nothing.
await pool?.query("create table if not exists orders (id text primary key, email text, cents integer)");
async function place({ id, email: to, cents }: z.infer<typeof Order>, sql: PoolClient): Promise<void> {
  try {
    await sql.query("begin");
    await sql.query("insert into orders values ($1, $2, $3) on conflict do nothing", [id, to, cents]);
    await orders.start({ id, email: to, cents }, { id, transaction: sql });
    await sql.query("commit");
    sql.release();
  } catch (error) {
    sql.release(true); // closing the connection rolls back
    throw error;
  }
}
app.post("/orders", async ({ body }, reply) => {
  const { data: input, error } = Order.safeParse(body);
  if (!input) return reply.code(400).send(error.issues);
  await (pool ? place(input, await pool.connect()) : orders.start(input, { id: input.id }));
  return reply.code(202).send({ id: input.id });
});
type ById = { Params: { id: string } };
app.get<ById>("/orders/:id", ({ params }) => flows.explain(params.id));
app.post<ById>("/orders/:id/approve", ({ params }) => orders.signal(params.id, "approved"));
app.post<ById>("/orders/:id/reject", ({ params }) => orders.signal(params.id, "rejected"));
app.delete<ById>("/orders/:id", async ({ params }, reply) => {
  const run = await orders.get(params.id);
  if (run.steps.coolOff.status === "completed") return reply.code(409).send({ message: "too late to cancel" });
  return flows.cancel(params.id, { by: "customer", expectedVersion: run.version });
});
app.post<ById>("/orders/:id/scans", async ({ params, body }, reply) => {
  const { data: scan, error } = Scan.safeParse(body);
  if (!scan) return reply.code(400).send(error.issues);
  await orders.get(params.id); // rejects an unknown order
  await deliveries.create(params.id);
  return deliveries.send(params.id, { type: scan.type }, { idempotencyKey: scan.id });
});
const STATUS: Record<string, number> = { WORKFLOW_NOT_FOUND: 404, WORKFLOW_REFUSED: 409, ACTOR_DONE: 409 };
app.setErrorHandler((e: FastifyError, _, reply) => reply.code(STATUS[e.code] ?? e.statusCode ?? 500).send(e));
const board = dashboard(client, { allowActions: true, payloads: true });
app.all("/ops", board.fastify).addHook("preClose", async () => board.close());

const url = await app.listen({ host: "127.0.0.1", port: Number(PORT) });
console.log(`order v${version} listens on ${url}\ndashboard: ${board.link(`${url}/ops`)}`);
stopOnSignals(client, { before: () => app.close() });
await client.ended;
await Promise.all([pool?.end(), transport.close()]);
