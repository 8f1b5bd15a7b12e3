/** Users' machines in a real browser. */
import { beforeAll, expect, test } from "vitest";
import { createMachine } from "xstate";
import { TOKEN_HEADER } from "../../src/dashboard/wire.js";
import { createNode, machineAt, type StartContext } from "../../src/index.js";
import { eventually } from "../support/eventually.js";
import { sorter } from "./machine-examples.js";
import { PATIENT } from "./shop.js";
import { Stage, TOKEN } from "./stage.js";

const stage = new Stage();
const PATH = "shop.shipping.sorter-1";

beforeAll(async () => {
  const shipping = stage.node("shop.shipping");
  const start = ({ path, transport }: StartContext) =>
    createNode({ ...PATIENT, path, transport, machine: sorter, revealPayloads: true });
  await shipping.startChild({ id: "sorter-1", start });
  for (const id of ["sorter-2", "sorter-3"]) await shipping.startChild({ id, machine: sorter });
});

function litStates(): Promise<string[]> {
  return stage.page.evaluate<string[]>("[...document.querySelectorAll('.state.lit')].map((g) => g.dataset.state)");
}

async function fillEvent(type: string, data = ""): Promise<void> {
  await stage.page.getByRole("button", { name: "Send event" }).click();
  await stage.page.getByLabel("Event type").fill(type);
  await stage.page.getByLabel("Other fields").fill(data);
}

async function post(action: string, params: object, token = TOKEN): Promise<number> {
  const headers = { [TOKEN_HEADER]: token, "content-type": "application/json" };
  return (await fetch(`${stage.url}?act=${action}`, { method: "POST", headers, body: JSON.stringify(params) })).status;
}

test("a machine node shows its active states, timers and events, and takes an event from the form", async () => {
  await stage.open(`node/${PATH}`);
  await stage.page.getByRole("link", { name: "Its statechart" }).click();
  await expect.poll(litStates).toEqual(["idle"]);
  await fillEvent("start", "{ speed: 3 }");
  await stage.page.locator("dialog .primary").click();
  expect(await stage.page.locator("dialog .notice").innerText()).toContain("must be JSON");
  await stage.page.getByLabel("Other fields").fill('{ "speed": 3 }');
  await stage.checkAccessibility();
  expect(await stage.confirm()).toBe(`${PATH} has processed start, and its state is calibrating`);
  await expect.poll(litStates).toContain("running.belt.moving");
  await machineAt(stage.client, PATH).send({ type: "jam" });
  await stage.sees(/jam.*belt\.jammed.*done: calibrate in calibrating.*start.*"speed":3/s, "Recent events");
  expect((await litStates()).toSorted()).toEqual([
    "running",
    "running.belt",
    "running.belt.jammed",
    "running.scanner",
    "running.scanner.ready",
  ]);
  await stage.sees(/after 2 h in running\.scanner\.ready.*\(in 1\d\d min\)/s, "Pending timers");
  await stage.sees(/"speed": 3.*"password": "\[hidden\]"/s, "Context");
  await stage.look("machine");
  await stage.open("incidents");
  await stage.sees(/sorter-1 has processed start/);
});

test("the list counts machine nodes by state, and filters by path", async () => {
  await stage.open("machines");
  await stage.sees(/sorter.*running\.belt\.jammed, running\.scanner\.ready: 1.*idle: 2/s, "Machine nodes by state");
  await stage.sees(/sorter-1.*Active.*sorter-2.*idle.*sorter-3/s, "Machine nodes");
  await stage.checkAccessibility();
  await stage.open("machines?q=shop.shipping.sorter-3");
  await stage.sees(/^(?!.*sorter-1).*sorter-3/s, "Machine nodes");
  await stage.page.getByRole("link", { name: "shop.shipping.sorter-3" }).click();
  await stage.sees(/only with the option revealPayloads/, "Context");
});

test("a reserved event is rejected, and one that crashes the machine says so", async () => {
  await stage.open("machine/shop.shipping.sorter-2");
  await fillEvent("xstate.done.actor.0");
  expect(await stage.confirm()).toContain("reserved for XState");
  await fillEvent("fault");
  expect(await stage.confirm()).toContain("crashed on the event fault: the motor burnt out");
  await stage.open("machine/shop.orders");
  await stage.sees(/created without a machine/);
});

test("names of states and events stay text, and may be those of Object's members", async () => {
  const states = {
    constructor: { on: { "<b>go</b>": "#odd" } },
    "<img src=x>": { id: "odd", initial: "a.b", states: { "a.b": { always: "c" }, c: {} } },
  };
  await stage.node("shop").startChild({ id: "odd", machine: createMachine({ initial: "constructor", states }) });
  await stage.open("machine/shop.odd");
  await stage.sees(/<b>go<\/b>.*<img src=x>/s, "Statechart");
  await expect.poll(litStates).toEqual(["constructor"]);
  await stage.node("shop").terminateChild("odd");
  stage.node("shop").deleteChild("odd");
});

test("a read-only dashboard sends no event and shows no context", async () => {
  stage.mount({ allowActions: false, payloads: false });
  await stage.open(`machine/${PATH}`);
  await stage.page.reload();
  await stage.sees(/Withheld/, "Context");
  await eventually(async () => expect(await stage.page.locator(".presence").innerText()).toContain("read-only"));
  expect(await stage.page.locator("main").innerText()).not.toMatch(/Send event|hunter2|"speed"/);
  expect(await post("machine.send", { path: PATH, type: "halt" })).toBe(403);
  stage.mount();
  expect(await post("machine.send", { path: PATH, type: "halt" }, "another-token-of-some-length")).toBe(401);
  expect((await machineAt(stage.client, PATH).get()).value).toHaveProperty("running");
});
