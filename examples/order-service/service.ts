// An order back end; the README beside it explains the design. `npm run example:orders` needs no server.
import Fastify, { type FastifyError } from "fastify";
import { type App, operation, startApp, stopOnSignals, task } from "fractal-tree/app";
import { dashboard } from "fractal-tree/dashboard";
import { Pool, type PoolClient } from "pg";
import type { z } from "zod";
import { delivery, Scan } from "./delivery.js";
import { charge, DAY, decline, notify, Order, order, refund, ship } from "./order.js";
import { provider } from "./provider.js";

const { NATS_URL, DATABASE_URL, PORT = "3000" } = process.env;
const http = Fastify({ logger: { level: "warn" } });
const pool = DATABASE_URL ? new Pool({ connectionString: DATABASE_URL }) : undefined;
pool?.on("error", (error) => http.log.warn(error)).on("connect", (client) => client.on("error", () => {}));

// Jobs: an email with retries, a rate-limited partner API, and a report.
const email = task("email", operation<{ to: string; text: string }, void>(), { retry: { maxAttempts: 8 } });
const parcel = task("parcel", operation<{ order: string }, void>(), { rateLimit: { max: 5, perMs: 1_000 } });
const report = task("report", operation<void, void>());
const handlers = {
  ...email.handler(({ id, input, signal }) => provider("/emails", id, input, signal)),
  ...parcel.handler(({ id, input, signal }) => provider("/parcels", id, input, signal)),
  ...report.handler(async ({ id, meta }) => {
    const untilMs = Date.parse(meta?.["scheduledAt"] ?? "");
    const day = { createdSinceMs: untilMs - DAY, createdBeforeMs: untilMs };
    const runs = await app.workflows.list({ name: "order", ...day, limit: 100_000 });
    await app.tasks.create(email, { to: "owner@example.org", text: `${runs.length} orders` }, { id: `${id}/email` });
  }),
};

// The workflow's steps. Like the jobs, they run only after startApp has returned.
const executors = {
  ...charge.implement(({ runId, input: cents, idempotencyKey, signal }) =>
    provider("/charges", idempotencyKey, { order: runId, cents }, signal).then(() => cents),
  ),
  ...refund.implement(({ runId, input: cents, idempotencyKey, signal }) =>
    provider("/refunds", idempotencyKey, { order: runId, cents }, signal),
  ),
  ...decline.implement(() => Promise.reject(new Error("the order was not approved"))),
  ...ship.implement(
    async ({ runId, idempotencyKey: id }) => (await app.tasks.create(parcel, { order: runId }, { id })).result,
  ),
  ...notify.implement(async ({ input: to, idempotencyKey: id }) => {
    await app.tasks.create(email, { to, text: "Your order has shipped" }, { id });
  }),
};

const app: App = await startApp({
  name: "shop",
  storage: pool ?? "memory",
  nats: NATS_URL,
  logger: http.log,
  actors: [delivery],
  tasks: handlers,
  workflows: { definitions: [order], executors },
  schedules: { "nightly-report": { cron: "30 2 * * *", timeZone: "Europe/Berlin", task: report } },
});
const orders = app.workflows.of(order);
const deliveries = app.actors.of(delivery);

// HTTP. The order's row and its run commit together, and a repeated request changes nothing.
await pool?.query(`select pg_advisory_xact_lock(1); -- replicas may start together
  create table if not exists orders (id text primary key, email text, cents integer)`);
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
http.post("/orders", async ({ body }, reply) => {
  const { data: input, error } = Order.safeParse(body);
  if (!input) return reply.code(400).send(error.issues);
  await (pool ? place(input, await pool.connect()) : orders.start(input, { id: input.id }));
  return reply.code(202).send({ id: input.id });
});
type ById = { Params: { id: string } };
http.get<ById>("/orders/:id", ({ params }) => app.workflows.explain(params.id));
http.post<ById>("/orders/:id/approve", ({ params }) => orders.signal(params.id, "approved"));
http.post<ById>("/orders/:id/reject", ({ params }) => orders.signal(params.id, "rejected"));
http.delete<ById>("/orders/:id", async ({ params }, reply) => {
  const run = await orders.get(params.id);
  if (run.steps.coolOff.status === "completed") return reply.code(409).send({ message: "too late to cancel" });
  return app.workflows.cancel(params.id, { by: "customer", expectedVersion: run.version });
});
http.post<ById>("/orders/:id/scans", async ({ params, body }, reply) => {
  const { data: scan, error } = Scan.safeParse(body);
  if (!scan) return reply.code(400).send(error.issues);
  await orders.get(params.id); // rejects an unknown order
  await deliveries.create(params.id);
  return deliveries.send(params.id, { type: scan.type }, { idempotencyKey: scan.id });
});
const STATUS: Record<string, number> = { WORKFLOW_NOT_FOUND: 404, WORKFLOW_REFUSED: 409, ACTOR_DONE: 409 };
http.setErrorHandler((e: FastifyError, _, reply) => reply.code(STATUS[e.code] ?? e.statusCode ?? 500).send(e));
const board = dashboard(app.node, { allowActions: true, payloads: true });
http.all("/ops", board.fastify);

const url = await http.listen({ host: "127.0.0.1", port: Number(PORT) });
stopOnSignals(app, { server: http.server });
console.log(`the shop listens on ${url}\ndashboard: ${board.link(`${url}/ops`)}`);
await app.ended;
await pool?.end();
