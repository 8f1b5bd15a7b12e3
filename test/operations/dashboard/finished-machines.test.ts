/** Machines that have reached their final state, and the filter of the list of machines, in a real browser. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { machineLines } from "../../../src/cli/terminal/machine-text.js";
import { treeCells } from "../../../src/cli/terminal/text.js";
import { machineAt } from "../../../src/index.js";
import { explainNode } from "../../../src/operations/observe/node-explanation.js";
import { showFarm } from "./machine-stage.js";
import { Stage } from "./stage.js";

const stage = Stage.withoutShop();

const cow = createMachine({
  id: "cow",
  initial: "grazing",
  states: { grazing: { on: { sell: "sold" } }, sold: { type: "final" } },
});

function herd(count: number) {
  return Array.from({ length: count }, (_, index) => ({ id: `cow-${index}`, machine: cow }));
}

async function expectNoAlarm(name: string): Promise<void> {
  expect(await stage.page.locator("main").innerText()).not.toMatch(/unreachable|has left|cannot be asked/i);
  expect(await stage.page.locator("main :is(.bad, .warning)").allInnerTexts()).toEqual([]);
  await stage.look(name);
}

test("twelve machines that have finished are shown so, with their last state", async () => {
  const { root, observer } = await showFarm(stage, { children: herd(13) });
  for (const { id } of herd(12)) await machineAt(root, `farm.${id}`).send({ type: "sell" });
  await expect.poll(async () => (await root.tree("farm")).filter(({ link }) => link === "left")).toHaveLength(12);

  await stage.open("machines");
  await stage.sees(/(Finished\s+sold.*){12}/s, "Machine nodes");
  await stage.sees(/sold: 12.*grazing: 1/s, "Machine nodes by state");
  await expectNoAlarm("finished-list");
  await stage.open("tree");
  await stage.sees(/(Finished\s+sold.*){12}/s, "Nodes");
  await expectNoAlarm("finished-tree");
  await stage.open("machine/farm.cow-3");
  await stage.sees("The machine has finished in the state sold.");
  await expectNoAlarm("finished-machine");
  await stage.open("node/farm.cow-3");
  await stage.sees("farm.cow-3 is FINISHED; its machine is in the state sold");
  await expectNoAlarm("finished-node");

  const [, row] = await root.tree("farm");
  const cells = treeCells(row as NonNullable<typeof row>, { name: "cow-0", hasMachines: true });
  expect(cells).toEqual(["cow-0", "FINISHED", expect.any(String), "sold", "0", "0", "0", "0", "-", "-", ""]);
  expect(machineLines("cow-0", await observer.read("machine", { path: "farm.cow-0", withCrash: true }))).toEqual([
    "cow-0 has finished in the state sold",
  ]);
  expect((await explainNode(observer.source, "farm")).lines).toEqual(["farm is SYNCHRONIZED"]);
});

test("a machine that crashed before it finished still shows that crash", async () => {
  const kick = (): never => {
    throw new Error("bucket kicked");
  };
  const machine = createMachine({
    initial: "grazing",
    states: { grazing: { on: { milk: { actions: kick }, sell: "sold" } }, sold: { type: "final" } },
  });
  const { root, observer } = await showFarm(stage, { children: [{ id: "cow", machine }] });
  const read = () => observer.read("machine", { path: "farm.cow", withCrash: true });
  await expect(machineAt(root, "farm.cow").send({ type: "milk" })).rejects.toThrow("bucket kicked");
  await expect.poll(read).toMatchObject({ status: "active" });
  await machineAt(root, "farm.cow").send({ type: "sell" });
  await expect.poll(read).toMatchObject({ status: "finished" });
  expect(machineLines("cow", await read()).join("\n")).toMatch(/^cow has finished.*bucket kicked/s);
  await stage.open("machine/farm.cow?show=crash");
  await stage.sees(/crashed on milk.*bucket kicked.*and has finished/s);
  await stage.look("crash-before-finish");
});

test("a machine that was stopped on its way is neither finished nor unreachable", async () => {
  const { root } = await showFarm(stage, { children: herd(2) });
  await root.terminateChild("cow-0");
  await stage.open("machines");
  await stage.sees(/farm.cow-0\W+Stopped/, "Machine nodes");
  expect(await stage.page.locator("main").innerText()).not.toMatch(/finished|unreachable/i);
});

test("the filter finds a machine by a part of its path, beyond the first 200", async () => {
  await showFarm(stage, { children: herd(260) });
  await stage.open("machines?q=Cow-99");
  await stage.sees(/farm.cow-99\s+cow\s+Active/, "Machine nodes");
  await stage.page.getByRole("searchbox").fill("cow-257");
  await stage.sees(/farm.cow-257\s+cow\s+Active/, "Machine nodes");
  expect(await stage.page.getByRole("link", { name: "farm.cow-" }).allInnerTexts()).toEqual(["farm.cow-257"]);
});
