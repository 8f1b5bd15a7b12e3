/** What the pages say of a machine's events, in a real browser: those that an operator sends, ignored ones, and crashes. */
import { Socket } from "node:net";
import { expect, test } from "vitest";
import { and, createMachine, not, setup } from "xstate";
import { machineAt } from "../../../src/index.js";
import { showFarm } from "./machine-stage.js";
import { Stage } from "./stage.js";

const stage = new Stage();

/** Its view cannot be sent. */
const gate = setup({ guards: { isPaid: () => true, isLate: () => false } }).createMachine({
  id: "gate",
  context: () => ({ socket: new Socket() }),
  initial: "shut",
  states: {
    shut: { on: { open: { target: "ajar", guard: and(["isPaid", not("isLate")]) } } },
    ajar: { on: { close: "shut" } },
  },
});

const pump = createMachine({
  id: "pump",
  on: {
    fill: {
      actions: () => {
        throw new Error("the tank has burst");
      },
    },
  },
});

async function send(type: string): Promise<string> {
  await stage.press(stage.page.getByRole("button", { name: "Send event" }));
  await stage.page.getByLabel("Event type").fill(type);
  return stage.confirm();
}

async function expectSendsToGate(name: string): Promise<void> {
  expect(await send("close")).toBe(`${name} has ignored close, and its state is shut`);
  expect(await send("open")).toBe(`${name} has processed open, and its state is ajar`);
  await stage.sees(/open\s+ajar\s+operator ada.*close \(ignored\).*operator ada/s, "Recent events");
}

test("a machine whose context holds a socket says whether it has ignored a person's event", async () => {
  await showFarm(stage, { children: [{ id: "gate", machine: gate }] });
  await stage.open("machine/farm.gate");
  await expectSendsToGate("farm.gate");
  await stage.look("sent-to-machine");
});

test("a chart names the parts of a combined guard", async () => {
  await showFarm(stage, { children: [{ id: "gate", machine: gate }] });
  await stage.open("machine/farm.gate");
  await stage.sees("[and(isPaid, not(isLate))]", "Statechart");
});

test("a crash shows the data of its event, and its error once", async () => {
  const { root } = await showFarm(stage, { revealPayloads: true, children: [{ id: "pump", machine: pump }] });
  await expect(machineAt(root, "farm.pump").send({ type: "fill", litres: 900 })).rejects.toThrow("burst");
  await stage.open("machine/farm.pump?show=crash");
  await stage.sees(/fill.*Crashed.*"litres":900/s, "Recent events");
  expect((await stage.page.locator("main").innerText()).match(/the tank has burst/g)).toHaveLength(1);
  await stage.look("crash-data");
});
