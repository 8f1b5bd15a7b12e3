/**
 * Teaches: a child that runs once among three replicas, and answers at the same address after kill -9 of its replica.
 * It needs PostgreSQL and a NATS server:
 *
 *   DATABASE_URL=postgres://localhost/shop NATS_URL=nats://127.0.0.1:4222 npx tsx examples/singleton.ts
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { createNode, type StartContext } from "fractal-tree";
import { type App, startApp } from "fractal-tree/app";

function startFeed({ path, transport, token }: StartContext) {
  return createNode({ path, transport, commands: { where: () => `process ${process.pid} with token ${token}` } });
}

function startReplica(): Promise<App> {
  return startApp({
    name: "shop",
    storage: process.env["DATABASE_URL"],
    nats: process.env["NATS_URL"] ?? "nats://127.0.0.1:4222",
    children: [{ id: "feed", start: startFeed, singleton: true }],
  });
}

async function forkReplica(): Promise<ChildProcess> {
  const replica = fork(import.meta.filename, ["replica"]);
  await once(replica, "message");
  return replica;
}

if (process.argv[2] === "replica") {
  const app = await startReplica();
  process.send?.("ready");
  await once(process, "disconnect");
  await app.stop();
} else {
  const first = await forkReplica(); // The first replica runs the singleton.
  await using app = await startReplica();
  const newest = await forkReplica(); // The newest replica takes over.
  const where = () => app.node.call("shop.feed", "where", null, { idempotent: true, timeoutMs: 60_000 });

  console.log("shop.feed runs in", await where());
  first.kill("SIGKILL");
  await once(first, "exit");
  console.log(`killed process ${first.pid}; waiting for the singleton to move`);
  console.log("shop.feed runs in", await where());

  newest.disconnect();
  await once(newest, "exit");
}
