/** Users' machines in a real browser. */
import { beforeAll, expect, test } from "vitest";
import { createMachine, fromPromise } from "xstate";
import { actorKind, actors, sendToActor } from "../../../src/actors.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import { fromTask, fromWorkflow, operation, task, workflow } from "../../../src/app.js";
import { TOKEN_HEADER } from "../../../src/operations/dashboard/wire.js";
import { createNode, machineAt, type StartContext } from "../../../src/index.js";
import { workflows } from "../../../src/workflows.js";
import { eventually } from "../../support/eventually.js";
import { order, sorter, unprintable } from "./machine-examples.js";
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
  await actors(stage.node("shop.orders.eu-1")).host([actorKind("order", order, { retry: { maxAttempts: 1 } })], {
    state: memoryActors(),
  });
  const orders = actors(stage.client).of<typeof order>("order");
  const ids = Array.from({ length: 30 }, (_, place) => `o-${10 + place}`);
  unprintable.add("o-10");
  await Promise.all(ids.map((id) => orders.create(id, { id })));
  await Promise.all(ids.slice(0, 12).map((id) => orders.send(id, { type: "pay", cents: 500 })));
  await Promise.all(ids.slice(0, 8).map((id) => orders.send(id, { type: "pack" })));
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
  await stage.press(stage.page.getByRole("link", { name: "Its statechart" }));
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

test("the tree shows each machine's state in its node's row", async () => {
  await stage.open("tree?closed=shop.billing+shop.catalog+shop.orders");
  await stage.sees(/sorter-1\s+Synchronized\s+running\.belt\.jammed/);
  await expect.poll(() => stage.page.getByRole("row", { name: "sorter-2" }).innerText()).toMatch(/\bidle\b/);
  await stage.look("tree");
});

test("the list counts machine nodes by state, and filters by path", async () => {
  await stage.open("machines");
  await stage.sees(/sorter.*idle: 2.*running\.belt\.jammed, running\.scanner\.ready: 1/s, "Machine nodes by state");
  await stage.sees(/sorter-1.*Active.*sorter-2.*idle.*sorter-3/s, "Machine nodes");
  await stage.sees(/order\s+30.*unpaid: 18.*shipped: 7.*1 paused/s, "Durable actors");
  await stage.look("machines");
  await stage.open("machines?q=shop.shipping.sorter-3");
  await stage.sees(/^(?!.*sorter-1).*sorter-3/s, "Machine nodes");
  await stage.page.getByRole("link", { name: "shop.shipping.sorter-3" }).click();
  await stage.sees(/only with the option revealPayloads/, "Context");
  await expect.poll(litStates).toEqual(["idle"]);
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

test("a kind shows its counts on the chart, and lists its actors by state and page", async () => {
  await stage.open("actors/order");
  await stage.sees(/All\s+30\s+Active\s+22\s+Paused\s+1\s+Done\s+7/);
  await stage.sees(/unpaid\s*18.*paid\s*5.*packing\s*4.*labelling\s*1.*shipped\s*7/s, "Statechart");
  await stage.sees(/shop\.orders\.eu-1/, "Hosts");
  expect(await litStates()).not.toContain("cancelled");
  await stage.look("kind");
  await stage.page.getByRole("link", { name: "Next page" }).click();
  await stage.sees(/^(?!.*o-34).*o-35.*o-39/s, "Actors");
  await stage.page.getByLabel("Filter by state").selectOption("paid.packing");
  await stage.sees(/^(?!.*o-(?:17|22)).*o-18.*o-21/s, "Actors");
  await stage.open("actors/parcel");
  await stage.sees("no node hosts the actor kind parcel");
});

test("an actor shows its timer, and takes an event from the form", async () => {
  await stage.open("actors/order");
  await stage.page.getByLabel("Open an actor by its id").fill("o-30");
  await stage.page.keyboard.press("Enter");
  await stage.sees(/after 30 d in unpaid.*\(in 30 days\)/s, "Pending timers");
  await expect.poll(litStates).toEqual(["unpaid"]);
  await fillEvent("pay", '{ "cents": 1250 }');
  expect(await stage.confirm()).toBe("order o-30 has processed pay, and its state is paid.packing");
  await stage.sees(/pay\s+paid\.packing\s+operator ada/, "Recent events");
  await stage.sees(/"cents": 1250.*"password": "\[hidden\]"/s, "Data");
  await stage.sees("No timer is pending", "Pending timers");
  expect(await litStates()).toEqual(["paid", "paid.packing"]);
  await stage.open("actor/o-99?kind=order");
  await stage.sees(/o-99.*(?:not exist|no such|no actor)/is);
});

test("a paused actor says why, and is resumed", async () => {
  await stage.open("machines");
  await stage.press(stage.page.getByRole("link", { name: "1 paused" }));
  await stage.page.getByRole("link", { name: "o-10" }).click();
  await stage.sees(/An invoked actor kept failing.*the printer is out of labels/s, "Why it is paused");
  expect(await stage.page.getByRole("button", { name: "Send event" }).isDisabled()).toBe(true);
  await stage.sees(/printLabel.*1, the last with “the printer is out of labels”\.\s*$/s, "Invoked actors");
  await stage.look("paused-actor", "light");
  unprintable.clear();
  await stage.page.getByRole("button", { name: "Resume" }).click();
  expect(await stage.confirm()).toBe("order o-10 is resumed");
  await expect.poll(litStates).toEqual(["shipped"]);
  await stage.open("incidents");
  await stage.sees(/order o-10 is resumed/);
});

test("an actor shows the messages that it cannot deliver", async () => {
  const kind = actorKind("cart", createMachine({ entry: sendToActor("stock", "A1", { type: "take" }) }));
  await actors(stage.node("shop.orders.eu-2")).host([kind], { state: memoryActors() });
  await actors(stage.client).of(kind).create("c-1");
  await stage.open("actor/c-1?kind=cart");
  await stage.sees(/stock\s+1\s+\S/, "Undelivered messages");
  expect(await stage.page.getByRole("link", { name: "stock" }).getAttribute("href")).toBe("#/actors/stock");
});

test("an actor's history is stepped through on its statechart, and follows the rule for payloads", async () => {
  const kind = actorKind("audited", order, { history: {} });
  await actors(stage.node("shop.orders.eu-2")).host([kind], { state: memoryActors() });
  const orders = actors(stage.client).of("audited");
  await orders.create("a-1", { id: "a-1" });
  await Promise.all(Array.from({ length: 24 }, () => orders.send("a-1", { type: "<b>note</b>" })));
  await orders.send("a-1", { type: "pay", cents: 500, password: "hunter2" });
  const press = (name: string) => stage.press(stage.page.getByRole("button", { name, exact: true }));
  await stage.open("actor/a-1?kind=audited");
  await stage.press(stage.page.getByRole("link", { name: "History" }));
  await stage.sees(/26.*caller.*pay.*paid\.packing.*"cents": 500.*"password": "\[hidden\]"/s, "Step");
  await expect.poll(litStates).toEqual(["paid", "paid.packing"]);
  await press("Previous step");
  await stage.sees(/25.*<b>note<\/b>/s, "Step");
  await expect.poll(litStates).toEqual(["unpaid"]);
  await press("First");
  await stage.sees(/create.*"id": "a-1"/s, "Step");
  await stage.look("actor-history");
  await press("25");
  await stage.sees(/Revision\s+25/, "Step");
  await press("Next step");
  await expect.poll(litStates).toEqual(["paid", "paid.packing"]);
  stage.mount({ payloads: false });
  await stage.page.reload();
  await stage.sees(/pay.*Withheld/s, "Step");
  stage.mount();
  await stage.open("history/o-31?kind=order");
  await stage.sees("the kind lacks the option history");
});

test("a read-only dashboard sends no event and shows no context", async () => {
  stage.mount({ allowActions: false, payloads: false });
  await stage.open(`machine/${PATH}`);
  await stage.page.reload();
  await stage.sees(/Withheld/, "Context");
  await eventually(async () => expect(await stage.page.locator(".presence").innerText()).toContain("read-only"));
  expect(await stage.page.locator("main").innerText()).not.toMatch(/Send event|hunter2|"speed"/);
  expect(await post("machine.send", { path: PATH, type: "halt" })).toBe(403);
  await stage.open("actor/o-31?kind=order");
  await stage.sees(/Withheld/, "Data");
  expect(await stage.page.locator("main").innerText()).not.toMatch(/Send event|hunter2/);
  expect(await post("actor.send", { kind: "order", id: "o-31", type: "cancel" })).toBe(403);
  expect(await post("actor.resume", { kind: "order", id: "o-31" })).toBe(403);
  stage.mount();
  expect(await post("machine.send", { path: PATH, type: "halt" }, "another-token-of-some-length")).toBe(401);
  expect((await machineAt(stage.client, PATH).get()).value).toHaveProperty("running");
});

test("actors are filtered by their index, and migrated, resumed and deleted in bulk", async () => {
  let isDown = true;
  const charge = fromPromise(() => (isDown ? Promise.reject(new Error("the bank is down")) : Promise.resolve()));
  const kindOf = (version: string) => {
    const machine = createMachine({
      version,
      context: ({ input }) => ({ region: String(input) }),
      initial: "charging",
      states: { charging: { invoke: { src: charge, onDone: "paid" } }, paid: {} },
    });
    return actorKind("payment", machine, { retry: { maxAttempts: 1 }, index: ({ context }) => context });
  };
  const [hosts, state] = [actors(stage.node("shop.orders.eu-1")), memoryActors()];
  const payments = actors(stage.client).of("payment");
  const first = await hosts.host([kindOf("1")], { state });
  await Promise.all(["north", "south", "north", "west"].map((region, place) => payments.create(`p-${place}`, region)));
  await expect.poll(() => payments.list({ status: "paused" })).toHaveLength(4);
  await first.stop();
  await using _ = await hosts.host([kindOf("2")], { state });
  isDown = false;
  const press = (name: string) => stage.press(stage.page.locator("main").getByRole("button", { name }));
  const filterBy = async (index: string): Promise<void> => {
    await stage.page.getByLabel("Filter by index").fill(index);
    await stage.page.keyboard.press("Enter");
  };

  await stage.open("actors/payment");
  await press("Migrate all");
  await expect.poll(() => stage.page.locator("dialog").innerText()).toContain("will migrate 4 actors");
  expect(await stage.confirm()).toBe("4 payment actors migrated");
  expect(await stage.page.getByRole("button", { name: "Delete all" }).count()).toBe(0);
  await stage.open("actors/payment?status=paused");
  await filterBy("region");
  await stage.sees(/index must be pairs of a name and a value/, "Actors");
  await filterBy("region=north");
  await stage.sees(/^(?!.*p-[13]).*p-0.*"region":"north".*p-2/s, "Actors");
  await stage.look("actors-filtered", "dark", "Actors");
  await press("Resume all");
  expect(await stage.confirm()).toBe("2 payment actors resumed (status paused, index region)");
  await filterBy("region=south");
  await stage.page.getByLabel("Changed since").fill("2020-01-01");
  await press("Delete all");
  await expect
    .poll(() => stage.page.locator("dialog").innerText())
    .toMatch(/region=south.*2020-01-01.*will delete 1 actor,/s);
  await stage.look("actors-delete");
  expect(await stage.confirm()).toMatch(/^1 payment actor deleted/);
  const left = async () => (await payments.list()).map(({ id, states }) => `${id} ${states.join()}`);
  await expect.poll(left).toEqual(["p-0 paid", "p-2 paid", "p-3 charging"]);
});

test("an actor links to its task and its run, and they link back", async () => {
  const print = fromTask(task("print", operation<void, void>()));
  const dry = fromWorkflow(workflow("dry", operation<void, void>()).sleep("wait", 86_400_000).build());
  const poster = actorKind("poster", createMachine({ invoke: [{ src: print }, { src: dry }] }));
  const node = stage.node("shop.orders");
  const flows = workflows(node);
  await actors(node).host([poster], { state: memoryActors() });
  await actors(node).of(poster).create("<p/1>");
  const ids = (await actors(node).of(poster).explain("<p/1>")).invocations.map(({ handoff }) => handoff?.id ?? "");
  await expect.poll(() => flows.list({ name: "dry" })).toHaveLength(1);
  await stage.open(`actor/${encodeURIComponent("<p/1>")}?kind=poster`);
  expect(ids).toHaveLength(2);
  for (const id of ids) {
    await stage.page.getByRole("link", { name: id }).click();
    await stage.sees(/Actor\s+poster <p\/1>/, "About");
    await stage.page.getByRole("link", { name: "poster <p/1>" }).click();
    await stage.sees(/Task or run/i, "Invoked actors");
  }
  await stage.sees(/Waiting\s+no worker in the tree handles print/i, "Invoked actors");
  await stage.checkAccessibility();
  await actors(node).of(poster).delete("<p/1>");
  await stage.open("tasks?type=print");
  await stage.sees(/poster <p\/1>\s+No longer waits/i);
  await stage.page.getByRole("button", { name: "Retry", exact: true }).click();
  await stage.page.getByLabel("Force it").check();
  expect(await stage.confirm()).toContain("queued again");
});
