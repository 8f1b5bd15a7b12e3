/** What the pages say of a machine's events, in a real browser: those that an operator sends, ignored ones, and crashes. */
import { Socket } from "node:net";
import { expect, test } from "vitest";
import { and, createMachine, not, setup } from "xstate";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind } from "../../../src/app.js";
import { createNode, machineAt, type Node, type StartContext } from "../../../src/index.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { incidentProblems } from "../../../src/operations/observe/problems/incidents.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { showFarm } from "./machine-stage.js";
import { PATIENT } from "./shop.js";
import { Stage } from "./stage.js";

const stage = new Stage();

const EARLIER = "Earlier ignored events, the last of each type";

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
  await stage.open("sequence");
  await expect.poll(() => stage.page.locator("main").innerHTML()).toContain("open from operator ada");
});

test("a live actor takes a person's event from its page", async () => {
  await liveActors(stage.node("shop.shipping")).of(liveKind("gate", gate)).start("g 1");
  await stage.open("live-actor/g%201?kind=gate");
  await expectSendsToGate("gate g 1");
  await stage.look("sent-to-live-actor");

  const inReplica = new Observer(stage.node("shop.shipping"), { timeoutMs: PATIENCE_MS });
  const close = (id: string): Promise<unknown> =>
    inReplica.act("actor.send", { kind: "gate", id, type: "close", isLive: true }, { who: "bo" });
  expect(await close("g 1")).toEqual({ effect: "gate g 1 has processed close, and its state is shut" });
  await expect(close("g 2")).rejects.toMatchObject({ code: "ACTOR_NOT_FOUND" });
});

test("a chart names the parts of a combined guard", async () => {
  await showFarm(stage, { children: [{ id: "gate", machine: gate }] });
  await stage.open("machine/farm.gate");
  await expect.poll(() => stage.page.locator("main").innerText()).toContain("open [and(isPaid, not(isLate))]");
});

test("an ignored event is still shown after a quick timer has taken 100 steps, for a node and a live actor", async () => {
  let ticks = 0;
  const tick = { target: "running", reenter: true, actions: () => void ticks++ };
  const clock = createMachine({ initial: "running", states: { running: { after: { 1: tick } } } });
  const expectKept = async (route: string): Promise<void> => {
    const before = ticks;
    await expect.poll(() => ticks).toBeGreaterThan(before + 110);
    await stage.open(route);
    await stage.sees(/wind \(ignored\)\s+no transition in state running/, EARLIER);
  };
  const live = await liveActors(stage.node("shop.shipping")).of(liveKind("clock", clock)).start("c");
  await live.send({ type: "wind" });
  await expectKept("live-actor/c?kind=clock");
  await stage.look("earlier-ignored");
  await live.stop();

  const { root } = await showFarm(stage, { children: [{ id: "clock", machine: clock }] });
  await machineAt(root, "farm.clock").send({ type: "wind" });
  await expectKept("machine/farm.clock");
});

test("a crash shows the data of its event, and its error once", async () => {
  const { root } = await showFarm(stage, { revealPayloads: true, children: [{ id: "pump", machine: pump }] });
  await expect(machineAt(root, "farm.pump").send({ type: "fill", litres: 900 })).rejects.toThrow("burst");
  await stage.open("machine/farm.pump?show=crash");
  await stage.sees(/fill.*Crashed.*"litres":900/s, "Recent events");
  expect((await stage.page.locator("main").innerText()).match(/the tank has burst/g)).toHaveLength(1);
  await stage.look("crash-data");
});

test("each incident of an escalation leads to the machine that has crashed", async () => {
  const well = ({ path, transport }: StartContext): Node =>
    createNode({
      ...PATIENT,
      path,
      transport,
      supervision: { intensity: 0 },
      children: [{ id: "pump", machine: pump }],
    });
  const onFailure = (): "escalate" => "escalate";
  const yard = ({ path, transport }: StartContext): Node =>
    createNode({ ...PATIENT, path, transport, children: [{ id: "well", start: well, onFailure }] });
  const { root, observer } = await showFarm(stage, { children: [{ id: "yard", start: yard }] });
  await expect(machineAt(root, "farm.yard.well.pump").send({ type: "fill" })).rejects.toThrow("burst");
  await stage.open("incidents");
  await stage.sees(/Restart\s+farm.yard\s+restarts.*Open the last crash/, "Newest first");
  const links = stage.page.getByRole("link", { name: "Open the last crash" });
  const targets = await Promise.all((await links.all()).map((link) => link.getAttribute("href")));
  expect(new Set(targets)).toEqual(new Set(["#/machine/farm.yard.well.pump?show=crash"]));
  const problems = incidentProblems(await observer.read("incidents", {}), 0, new Set());
  expect(problems.map(({ link }) => link)).toEqual([["machine", "farm.yard.well.pump", { show: "crash" }]]);
  await stage.look("escalation");
  await stage.press(links.first());
  await stage.sees("The state machine crashed on fill: the tank has burst");
});
