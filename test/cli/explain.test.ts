/** What the built command says about an application's trouble, with a real PostgreSQL. */
import { hostname } from "node:os";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { createMachine, setup } from "xstate";
import {
  actorKind,
  type App,
  fromTask,
  fromWorkflow,
  HandlerError,
  liveKind,
  operation,
  startApp,
  stepType,
  task,
  workflow,
} from "../../src/app.js";
import { createNode } from "../../src/index.js";
import { eventually } from "../support/eventually.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { reusingCli, startCli } from "./run-cli.js";

const runCli = reusingCli();
const WAIT = { timeoutMs: PATIENCE_MS };
const DATABASE = "postgres://ann:s3cret@db/shop";

const reserve = stepType("reserve", operation<void, void>());
const release = stepType("release", operation<void, void>());
const transfer = stepType("transfer", operation<void, void>());
const payout = workflow("payout", operation<object, void>())
  .step("reserve", reserve, { undo: release })
  .step("transfer", transfer, { dependencies: ["reserve"] })
  .build();
const geocode = task("geocode", operation<object, void>());
const order = actorKind(
  "order",
  setup({ actors: { payout: fromWorkflow(payout), geocode: fromTask(geocode) } }).createMachine({
    initial: "open",
    states: {
      open: { on: { accept: "assigned", pay: "paying", locate: "locating", insist: "insisting", demand: "demanding" } },
      paying: { invoke: { src: "payout", input: {}, onError: "failed" } },
      locating: { invoke: { src: "geocode", input: {}, onError: "failed" } },
      insisting: { invoke: { src: "geocode", input: {} } },
      demanding: { invoke: { src: "payout", input: {} } },
      assigned: {},
      failed: {},
    },
  }),
  { history: {}, retry: { maxAttempts: 1 } },
);
const commands = { address: () => ({ url: DATABASE }) };
const lamp = createMachine({ initial: "off", states: { off: { on: { light: "on" } }, on: {} } });
const charger = liveKind("charger", lamp);

function fails(code: string): () => Promise<never> {
  return () => Promise.reject(new HandlerError(code, { retryable: false }));
}

let server: Postgres;
let first: App;
let second: App;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  const executors = {
    ...reserve.implement(() => {}),
    ...transfer.implement(fails("DECLINED")),
    ...release.implement(fails("HOLD_LOCKED")),
  };
  const start = (): Promise<App> =>
    startApp({
      name: "shop",
      storage: server.connectionString,
      failoverMs: 60_000,
      logger: "silent",
      actors: [order],
      tasks: geocode.handler(fails("NO_STREET")),
      workflows: { definitions: [payout], executors },
      children: [
        { id: "feed", machine: lamp, singleton: true },
        { id: "vault", start: ({ path, transport }) => createNode({ path, transport, commands }), singleton: true },
      ],
    });
  first = await start();
  second = await start();
}, 2 * PATIENCE_MS);
afterAll(async () => {
  await second.stop();
  await first.stop();
  await server[Symbol.asyncDispose]();
});

async function cli(line: string, code = 0): Promise<string> {
  const env = { FRACTAL_TREE_STORAGE: server.connectionString, NATS_URL: "" };
  const { stdout, stderr } = await runCli([...line.split(" "), "--timeout-ms", String(PATIENCE_MS)], { env, code });
  return stdout + stderr;
}

async function explainAfter(type: string): Promise<string> {
  const orders = first.actors.of(order);
  await orders.create(type);
  await orders.send(type, { type });
  await orders.until(type, ({ value, status }) => value === "failed" || status === "paused", WAIT);
  return await cli(`explain actor order ${type}`);
}

test("explain names the run whose failure an actor has handled, and the command that retries its undo", async () => {
  const text = await explainAfter("pay");
  const [run] = await first.workflows.list({ waitsFor: "retryUndo" });
  expect(text.match(/DECLINED/g)).toHaveLength(1);
  expect(text).toContain(`HOLD_LOCKED; use "fractal-tree run retry-undo ${run?.id}"`);
  expect(await cli(`run explain ${run?.id}`)).not.toContain("retryUndo()");
});

test.each(["locate", "insist"])("explain gives the error of a task once, after %s", async (type) => {
  const text = await explainAfter(type);
  expect(text).toContain("geocode");
  expect(text.match(/NO_STREET/g)).toHaveLength(1);
  expect(text.includes('use "fractal-tree actor resume order insist"')).toBe(type === "insist");
});

test("explain gives the error of a run once if it has paused the actor", async () => {
  expect((await explainAfter("demand")).match(/DECLINED|HOLD_LOCKED/g)).toEqual(["DECLINED", "HOLD_LOCKED"]);
});

test("explain and history mark an ignored event", async () => {
  await first.actors.of(order).create("o-1");
  for (let courier = 0; courier < 2; courier++) await first.actors.of(order).send("o-1", { type: "accept" });
  expect(await cli("explain actor order o-1")).toMatch(
    /accept \(ignored: no transition in state assigned\) {2}from shop\.\S+\n.* accept -> assigned {2}from shop\./,
  );
  expect(await cli("explain actor order o-1")).toContain("Its last event, accept, was ignored.");
  expect(await cli("actor history order o-1")).toMatch(/accept +assigned\b.*\n.*accept \(ignored\) +assigned/);
});

test("live explain marks an ignored event", async () => {
  const actor = await first.live.of(charger).start("c-1");
  for (let press = 0; press < 2; press++) await actor.send({ type: "light" });
  expect(await cli("live explain charger c-1")).toMatch(
    /light \(ignored: no transition in state on\) {2}from shop\.\S+\n.* light -> on {2}from shop\./,
  );
});

test("a singleton is found by its alias", async () => {
  const real = `${first.node.path}.feed`;
  expect(await cli("explain node shop.feed")).toContain(`shop.feed is an alias of ${real}\n${real} is SYNCHRONIZED`);
  expect(await cli("machine send shop.feed light")).toBe(`${real} has processed light, and its state is on\n`);
  expect(await cli("machine explain shop.feed")).toContain(`${real} is active in the state on`);
  expect(await cli("machine list shop.feed")).toContain(real);
  expect(await cli("call shop.vault")).toBe("address\n");
  expect(await cli("call shop.other address", 1)).toContain("there is no child other");
});

test("watch accepts a singleton's alias", async () => {
  const env = { FRACTAL_TREE_STORAGE: server.connectionString, NATS_URL: "" };
  const { child } = startCli(["watch", "shop.feed", "--timeout-ms", String(PATIENCE_MS)], { env });
  onTestFinished(() => void child.kill("SIGKILL"));
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream?.on("data", (text: Buffer) => (output += text.toString()));
  await eventually(() => expect(output).toContain("\n"));
  expect(output).toContain(`${first.node.path}.feed  SYNCHRONIZED`);
});

test("call prints its result unchanged, and an error hides a password", async () => {
  expect(JSON.parse(await cli("call shop.vault address"))).toEqual({ url: DATABASE });
  expect(await cli(`tree shop ${DATABASE}`, 2)).toContain("Unexpected argument 'postgres://***@db/shop'");
});

test("tree marks the root, shows where replicas run, and leaves out built-in operations", async () => {
  const text = await cli("tree");
  const place = `${hostname()}, pid ${process.pid})`;
  expect(text).toContain(`${first.node.path.split(".").at(-1)} (root, ${place}`);
  expect(text).toContain(`${second.node.path.split(".").at(-1)} (${place}`);
  expect(text).not.toMatch(/EPOCH|\bft[.-]/);
  expect(JSON.parse(await cli("tree --json"))).toContainEqual(
    expect.objectContaining({
      path: first.node.path,
      isRoot: true,
      pid: process.pid,
      epoch: expect.stringContaining("."),
      serves: expect.arrayContaining([expect.stringMatching(/^ft\./)]),
    }),
  );
});

test("explain lists the replicas of a singleton that none of them runs", async () => {
  for (const app of [second, first]) await app.node.terminateChild("vault");
  expect(await cli("explain node shop.vault")).toMatch(/^no replica runs the singleton shop\.vault\n.*vault is /);
  expect(await cli("call shop.vault address", 1)).toContain('"fractal-tree explain node shop.vault" says why');
});
