/** A replica's children while the server that carries the tree's messages is away. */
import { assign, createMachine } from "xstate";
import { expect, it } from "vitest";
import type { AppOptions } from "../../../src/app/options/options.js";
import { startApp } from "../../../src/app/start-app.js";
import { childProcess, createNode, machineAt, type StartContext } from "../../../src/index.js";
import { eventually } from "../../support/eventually.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { programUrl } from "../../processes/program-url.js";

const FAILOVER_MS = 3_000;

const counter = createMachine({
  context: { count: 0 },
  on: {
    add: { actions: assign({ count: ({ context }) => context.count + 1 }) },
    crash: { actions: () => JSON.parse("{") as void },
  },
});

interface Server extends AsyncDisposable {
  readonly options: Pick<AppOptions, "storage" | "nats">;
  stop(): Promise<void>;
  resume(): Promise<void>;
}

async function postgres(): Promise<Server> {
  const server = await startPostgres(await findPostgres());
  return {
    options: { storage: server.connectionString },
    stop: () => server.crash(),
    resume: () => server.restart(0),
    [Symbol.asyncDispose]: async () => server[Symbol.asyncDispose](),
  };
}

async function nats(signal: "SIGKILL" | "SIGSTOP"): Promise<Server> {
  const server = await startNatsServer({ jetstream: true });
  return {
    options: { storage: "jetstream", nats: server.url },
    stop: () => server.kill(signal),
    resume: () => (signal === "SIGKILL" ? server.restart() : server.kill("SIGCONT")),
    [Symbol.asyncDispose]: () => server.stop(),
  };
}

function blockEventLoop(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** A replica is never replaced, so its children need not pause without the server. */
const pausing = ({ path, transport }: StartContext) =>
  createNode({ path, transport, logger: "silent", onOrphaned: "pause", commands: { ask: () => 7 } });

it.each([
  ["PostgreSQL is down", postgres],
  ["NATS is down", () => nats("SIGKILL")],
  ["NATS is frozen", () => nats("SIGSTOP")],
])("calls, starts, restarts and stops children while %s", { timeout: 120_000 }, async (_, open) => {
  await using server = await open();
  await using app = await startApp({
    name: "ev",
    ...server.options,
    failoverMs: FAILOVER_MS,
    logger: { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} },
    children: [
      { id: "steady", machine: counter },
      { id: "forked", start: childProcess(programUrl("asking.mjs")) },
      { id: "pausing", start: pausing },
    ],
    parts: { node: { commands: { price: () => 7 } } },
  });
  const { node } = app;
  const steady = machineAt<typeof counter>(node, `${node.path}.steady`);
  const ask = (id: string) => node.call(`${node.path}.${id}`, "ask");
  const views = steady.watch();
  await views.next();

  await server.stop();
  let count = 0;
  const endMs = performance.now() + 3 * FAILOVER_MS;
  while (performance.now() < endMs) {
    expect((await steady.send({ type: "add" })).context.count).toBe(++count);
    expect(await views.next()).toMatchObject({ value: { context: { count } } });
    expect(await ask("forked")).toBe(7);
    expect(await ask("pausing")).toBe(7);
    // After a stall, the replica waits for a word from the root that cannot come.
    if (count === 3) blockEventLoop(FAILOVER_MS / 2);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  const late = machineAt<typeof counter>(node, (await node.startChild({ id: "late", machine: counter })).path);
  await late.send({ type: "add" });
  await late.send({ type: "crash" }).catch(() => {});
  await late.until(({ status, context }) => status === "active" && context.count === 0);
  await node.terminateChild("late");
  await node.startChild({ id: "second", start: childProcess(programUrl("asking.mjs")) });
  expect(await ask("second")).toBe(7);
  await node.terminateChild("second");

  await server.resume();
  await eventually(() => expect(app.health.ready).toBe(true));
  await app.store.put("back", true);
  expect((await steady.get()).context.count).toBe(count);
  expect(await ask("forked")).toBe(7);
  expect(node.whichChildren().slice(0, 2)).toMatchObject([
    { state: "running", generation: 1 },
    { state: "running", generation: 1 },
  ]);
});
