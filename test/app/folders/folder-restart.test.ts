/** An application on a folder is killed and started again. A wait for one of its leases would outlast the test. */
import { once } from "node:events";
import { executable } from "fractal-tree";
import { actorKind, type App, startApp } from "fractal-tree/app";
import { beforeEach, expect, it } from "vitest";
import { createMachine, fromCallback } from "xstate";
import { scratchFolder } from "../../log/raft/folders.js";
import { eventually } from "../../support/eventually.js";
import { runProgram } from "../../processes/processes.js";

const EVERYTHING = ["task", "step", "actor", "singleton", "lock", "election", "scheduled task", "scheduled run"];
const logger = { debug() {}, info() {}, warn() {}, error() {} };
let storage: string;

beforeEach(() => {
  const folder = scratchFolder();
  storage = `file:${folder.path}`;
  return () => folder[Symbol.dispose]();
});

async function killWhenBusy(...flags: readonly string[]): Promise<void> {
  const { child, output } = runProgram("busy-shop.mjs", storage, ...flags);
  await eventually(() => expect(output().split("\n")).toEqual(expect.arrayContaining(EVERYTHING)));
  child.kill("SIGKILL");
  await once(child, "exit");
}

function restart(): Promise<App> {
  return startApp({ name: "shop", storage, logger, failoverMs: 600_000, tasks: { mail: () => "sent" } });
}

async function isHeld(app: App, lock: string): Promise<boolean> {
  await using held = await app.locks.tryAcquire(lock);
  return held === null;
}

async function sendMail(app: App): Promise<unknown> {
  return (await app.tasks.create({ type: "mail" })).result;
}

it("continues all that the killed process held, and counts the interruptions", async () => {
  await killWhenBusy();
  await killWhenBusy();
  await using app = await restart();
  expect(await app.tasks.get("long")).toMatchObject({ interruptions: 2 });
});

it.each([
  { interruptionsMax: 5, isAlone: false },
  { interruptionsMax: 2, isAlone: true },
])("isolates a task after two kills only if that is its limit: %j", async ({ interruptionsMax, isAlone }) => {
  await killWhenBusy();
  await killWhenBusy();
  let finish: (() => void) | undefined;
  const tasks = { long: () => new Promise<void>((resolve) => (finish = resolve)), mail: () => "sent" };
  const parts = { services: { tasks: { interruptionsMax } } };
  await using app = await startApp({ name: "shop", storage, logger, failoverMs: 600_000, tasks, parts });
  await eventually(() => expect(finish).toBeDefined());
  const { id } = await app.tasks.create({ type: "mail" });
  const mail = await app.tasks.get(id);
  finish?.();
  expect(mail?.state === "waiting").toBe(isAlone);
});

it.each([
  { interruptionsMax: 5, isAlone: false },
  { interruptionsMax: 3, isAlone: true },
])("isolates an invocation after three kills only if that is its limit: %j", async ({ interruptionsMax, isAlone }) => {
  for (let kills = 0; kills < 3; kills++) await killWhenBusy();
  let starts = 0;
  const machine = createMachine({ invoke: { src: fromCallback(() => void starts++) }, on: { ping: {} } });
  const order = actorKind("order", machine, { interruptionsMax });
  await using app = await startApp({ name: "shop", storage, logger, failoverMs: 600_000, actors: [order] });
  await eventually(() => expect(starts).toBe(1));
  await app.actors.of(order).create("new");
  await app.actors.of(order).send("new", { type: "ping" });
  // An invocation may start in a later event-loop iteration than its actor's step.
  if (!isAlone) await eventually(() => expect(starts).toBeGreaterThan(1));
  expect(starts).toBe(isAlone ? 1 : 2);
});

it("starts no handler before startApp has returned, although a child is slow to start", async () => {
  await killWhenBusy();
  const slow = "setTimeout(() => console.log('ready'), 1_000); setInterval(() => {}, 1_000)";
  const children = [{ id: "slow", start: executable(process.execPath, ["-e", slow], { ready: { output: /ready/ } }) }];
  let hasReturned = false;
  await using app = await startApp({ name: "shop", storage, logger, children, tasks: { long: () => hasReturned } });
  hasReturned = true;
  expect(await app.tasks.result("long")).toBe(true);
});

it("frees the lock of a thread, and keeps that of a child process, which gets no new task", async () => {
  await killWhenBusy("children");
  await using app = await restart();
  expect(await isHeld(app, "thread")).toBe(false);
  expect(await isHeld(app, "process")).toBe(true);
  expect(await sendMail(app)).toBe("sent");
});

it.skipIf(process.platform === "win32")(
  "keeps the locks of a process that had no Unix socket, which gets no new task",
  async () => {
    await killWhenBusy("weak");
    await using app = await restart();
    expect(await isHeld(app, "till")).toBe(true);
    expect(await sendMail(app)).toBe("sent");
  },
);
