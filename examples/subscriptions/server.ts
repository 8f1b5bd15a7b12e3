// A subscription service on PostgreSQL. Set DATABASE_URL, and run `npx tsx examples/subscriptions/server.ts`.
// It only prints its charges and e-mails, and has no authentication. year.test.ts needs no server.
import Fastify from "fastify";
import { ActorError, startApp, stopOnSignals } from "fractal-tree/app";
import { Pool, type PoolClient } from "pg";
import { z } from "zod";
import { billing, erase, type Providers } from "./billing.js";
import { subscription } from "./subscription.js";

const { DATABASE_URL, PORT = "3000" } = process.env;
if (DATABASE_URL === undefined) throw new Error("set DATABASE_URL to the URL of a PostgreSQL database");
const http = Fastify({ logger: { level: "warn" } });
const pool = new Pool({ connectionString: DATABASE_URL }).on("error", (error) => http.log.warn(error));
pool.on("connect", (client) => client.on("error", () => {})); // a checked-out client's next query reports the error
await pool.query(`
  select pg_advisory_xact_lock(1); -- replicas may start together
  create table if not exists customers (id text primary key, address text not null);
  create table if not exists webhooks (id text primary key, customer text references customers on delete cascade)`);

const providers: Providers = {
  charge: async ({ customer, cents }) => {
    console.log(`charged ${customer} ${cents} cents`);
    return "paid";
  },
  sendEmail: async ({ to, template }) => console.log(`sent ${template} to ${to}`),
  reconcile: async (night) => console.log(`reconciled ${night}`),
};
const app = await startApp({ ...billing(providers), storage: pool, logger: http.log });
const subscriptions = app.actors.of(subscription);

async function inTransaction(work: (transaction: PoolClient) => Promise<void>): Promise<void> {
  const client = await pool.connect();
  try {
    await client.query("begin");
    await work(client);
    await client.query("commit");
    client.release();
  } catch (error) {
    client.release(true); // closing the connection rolls back
    throw error;
  }
}

const Id = z.string().min(1).max(64);
const Signup = z.object({ customer: Id, address: z.email() });
const Webhook = z.object({ id: Id, customer: Id, type: z.enum(["cardUpdated", "cancel"]) });
type ById = { Params: { id: string } };

// The customer's row and the subscription commit together.
http.post("/customers", async ({ body }, reply) => {
  const { customer, address } = Signup.parse(body);
  await inTransaction(async (transaction) => {
    await transaction.query("insert into customers values ($1, $2) on conflict do nothing", [customer, address]);
    await subscriptions.create(customer, { customer, address, cents: 900 }, { transaction });
  });
  return reply.code(202).send();
});

// A webhook that is delivered again finds its row, and posts nothing.
http.post("/webhooks", async ({ body }, reply) => {
  const { id, customer, type } = Webhook.parse(body);
  await inTransaction(async (transaction) => {
    const record = "insert into webhooks select $1, id from customers where id = $2 on conflict do nothing";
    const { rowCount } = await transaction.query(record, [id, customer]);
    if (rowCount === 1) await subscriptions.post(customer, { type }, { transaction });
  });
  return reply.code(202).send();
});

http.get<ById>("/customers/:id", async ({ params }, reply) => {
  const found = await subscriptions.get(params.id);
  return found === null ? reply.code(404).send() : { state: found.value, isCancelled: found.context.isCancelled };
});

http.post<ById>("/customers/:id/cancel", async ({ params }, reply) => {
  await subscriptions.send(params.id, { type: "cancel" });
  return reply.code(204).send();
});

http.delete<ById>("/customers/:id", async ({ params }, reply) => {
  await erase(app, params.id);
  await pool.query("delete from customers where id = $1", [params.id]);
  return reply.code(204).send();
});

http.setErrorHandler((error, _, reply) => {
  if (error instanceof z.ZodError) return reply.code(400).send(error.issues);
  if (error instanceof ActorError && error.code === "ACTOR_NOT_FOUND") return reply.code(404).send();
  if (error instanceof ActorError && error.code === "ACTOR_DONE") return reply.code(409).send();
  return reply.send(error);
});

console.log(`listening on ${await http.listen({ host: "127.0.0.1", port: Number(PORT) })}`);
stopOnSignals(app, { server: http.server });
await app.ended;
await pool.end();
