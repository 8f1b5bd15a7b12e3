// A hosted pooler in session mode admits eight clients, and rejects more with its own error (XX000, as Supabase's does). A burst of workflow starts takes turns, as it does under PostgreSQL's own limit.
import { connect, createServer } from "node:net";
import { startApp } from "fractal-tree/app";
import { freePort, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const [CODE, MESSAGE] = [
  "XX000",
  "(EMAXCONNSESSION) max clients reached in session mode - max clients are limited to pool_size: 8",
];
const server = await postgresServer();
const fields = Buffer.from(`SFATAL\0VFATAL\0C${CODE}\0M${MESSAGE}\0\0`);
const rejection = Buffer.concat([Buffer.from([69, 0, 0, 0, fields.length + 4]), fields]);
let clients = 0;
const port = await freePort();
createServer((client) => {
  client.on("error", () => {});
  if (clients >= 8) return void client.once("data", () => client.end(rejection));
  clients += 1;
  const upstream = connect(server.port, "127.0.0.1").on("error", () => client.destroy());
  client.pipe(upstream).pipe(client);
  client.on("close", () => ((clients -= 1), upstream.destroy()));
}).listen(port, "127.0.0.1");

const app = await startApp({
  name: "shop",
  storage: `postgresql://postgres@127.0.0.1:${port}/postgres`,
  failoverMs: 30_000,
  logger: { debug() {}, info() {}, warn() {}, error() {} },
  workflows: { definitions: [{ name: "signup", steps: [{ id: "greet" }] }], executors: { greet: () => "hello" } },
});

const starts = await Promise.allSettled(Array.from({ length: 60 }, () => app.workflows.start("signup")));
const errors = starts.flatMap((start) => (start.status === "rejected" ? String(start.reason) : []));
verdict(errors.length === 0, { rejected: errors.length, of: starts.length, first: errors[0] });
