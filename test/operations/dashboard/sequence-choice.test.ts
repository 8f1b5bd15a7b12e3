/** Which machines of a large tree the sequence diagram shows. */
import { expect, onTestFinished, test } from "vitest";
import { type AnyStateMachine, createMachine } from "xstate";
import { dashboard } from "../../../src/dashboard.js";
import { createNode, machineAt, memoryTransport, type Node, sendToNode } from "../../../src/index.js";
import { byActivity } from "../../../src/operations/observe/machine-sequence/activity.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { PATIENT } from "./shop.js";
import { expectNoReplicas, Stage } from "./stage.js";

const stage = Stage.withoutShop();
const DIAGRAM = "Sequence diagram";
const QUIET = { ...PATIENT, heartbeat: { minMs: 5_000, maxMs: 10_000 }, initTimeoutMs: PATIENCE_MS };

const cow = createMachine({ id: "cow", on: { graze: { actions: () => {} } } });
const numbered = (name: string, length: number, machine: AnyStateMachine) =>
  Array.from({ length }, (_, place) => ({ id: `${name}-${String(place + 1).padStart(3, "0")}`, machine }));
const heads = (): Promise<string[]> => stage.page.locator(".heads a").allTextContents();

async function startFarm(children: ReturnType<typeof numbered>): Promise<Node> {
  const farm = createNode({ ...QUIET, path: "farm", transport: memoryTransport(), children, logger: "silent" });
  onTestFinished(() => farm.stop());
  await farm.start();
  expectNoReplicas(farm);
  await farm.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  return farm;
}

async function show(farm: Node, route: string): Promise<void> {
  const server = await dashboard(farm, { authorize: () => ({ who: "ada" }), timeoutMs: PATIENCE_MS }).listen();
  onTestFinished(() => server.close());
  await stage.page.goto(`${server.url}#/${route}`);
}

test("the last of 300 children is drawn with its ignored event, although all others have stepped since", async () => {
  const children = numbered("cow", 300, cow);
  const farm = await startFarm(children);
  const last = machineAt(farm, "farm.cow-300");
  await last.send({ type: "fly" });
  for (let count = 0; count < 110; count++) await last.send({ type: "graze" });
  for (const { id } of children.slice(0, -1)) await machineAt(farm, `farm.${id}`).send({ type: "graze" });
  await show(farm, "sequence?show=problems");
  await stage.sees(/cow-300.*fly/s, DIAGRAM);
  await stage.look("sequence-of-300");
  await stage.page.getByRole("button", { name: "All", exact: true }).click();
  await expect.poll(heads).toHaveLength(12);
  const numbers = (await heads()).map((name) => Number(name.slice(-3)));
  expect(numbers).toContain(300);
  expect(Math.min(...numbers)).toBeGreaterThan(12);
});

test("a survey asks at most 1,000 machines, and the next one asks the others first", async () => {
  const farm = await startFarm(numbered("cow", 1, cow));
  const { source } = new Observer(farm, { timeoutMs: PATIENCE_MS });
  const paths = Array.from({ length: 1_500 }, (_, place) => `farm.cow-${place}`);
  const asked: string[] = [];
  const call = (path: string, ...rest: unknown[]): unknown => {
    asked.push(path);
    return (farm.call as (...all: unknown[]) => unknown)("farm.cow-001", ...rest);
  };
  const counting = { ...source, endpoint: { clock: farm.clock, call } as never };
  await byActivity(counting, "", paths);
  expect(asked.splice(0)).toEqual(paths.slice(0, 1_000));
  await byActivity(counting, "", paths);
  expect(asked.slice(0, 500)).toEqual(paths.slice(1_000));
});

test("finished machines leave their columns to machines that run", async () => {
  const job = createMachine({
    initial: "working",
    states: {
      working: { on: { end: { target: "done", actions: sendToNode("farm.cow-001", { type: "graze" }) } } },
      done: { type: "final" },
    },
  });
  const jobs = numbered("job", 30, job);
  const farm = await startFarm([...numbered("cow", 10, cow), ...jobs]);
  for (const { id } of jobs) await machineAt(farm, `farm.${id}`).send({ type: "end" });
  await show(farm, "sequence");
  await expect.poll(async () => (await heads()).filter((name) => name.includes("cow"))).toHaveLength(10);
  await stage.sees(/job-\d+\s+finished in done/, DIAGRAM);
  await expect.poll(() => stage.page.locator("main").innerText()).not.toContain("are unknown");
  await stage.look("sequence-with-finished");
});
