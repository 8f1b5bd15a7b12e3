/** The model of `top`, on a tree with services in virtual time. */
import { expect, test, vi } from "vitest";
import { createMachine } from "xstate";
import { incidentsPage, nodeWays } from "../../src/cli/terminal/node-pages.js";
import { Screen } from "../../src/cli/terminal/screen.js";
import { servicePages } from "../../src/cli/terminal/service-pages.js";
import { toJson } from "../../src/cli/terminal/text.js";
import { Top } from "../../src/cli/terminal/top.js";
import { TreePage } from "../../src/cli/terminal/tree-page.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { epochText } from "../../src/operations/observe/words.js";
import { barriers, elections, locks, schedules, tasks, workstreams } from "../../src/services.js";
import { workflows } from "../../src/workflows.js";
import { forever } from "../tree/node/kit.js";
import { machineNode } from "../tree/node/machine-nodes.js";
import { hostedTree } from "../coordination/kit.js";

async function stage({ allowsActions = true, rows = 10 } = {}) {
  const tree = await hostedTree();
  const client = tree.world.client();
  const within = { timeoutMs: 5_000, signal: new AbortController().signal };
  const visit = { client, path: "shop", who: "ada", within, observer: new Observer(client, within) };
  const view = await tree.world.settle(client.followTree("shop"));
  const page = new TreePage(view, (path) => nodeWays(visit, path));
  void (async () => {
    for await (const change of view) page.take(change);
  })();
  const top = new Top(
    {
      pages: { incidents: () => incidentsPage(visit), ...servicePages(visit) },
      allowsActions,
      changed() {},
      quit() {},
    },
    page,
  );
  const frame = (columns = 200) => top.frame({ columns, rows });
  /** Keys with spaces between them; returns the screen. */
  const press = async (keys: string): Promise<string> => {
    for (const key of keys.split(" ")) top.press(key);
    await tree.world.run(1_500);
    return frame()
      .map(({ text }) => text)
      .join("\n");
  };
  const selected = () =>
    frame()
      .find(({ tone }) => tone === "selected")
      ?.text.trim()
      .split(" ")[0];
  return { ...tree, visit, page, top, frame, press, selected };
}

test("keys move and scroll, and the selection stays with its node", async () => {
  const { world, press, selected } = await stage({ rows: 5 });
  for (const [keys, id] of Object.entries({ j: "a", G: "b", "ctrl-b": "shop", "k ctrl-f j": "b" })) {
    await press(keys);
    expect(selected()).toBe(id);
  }
  await world.up(world.node({ path: "shop.a.x" }));
  expect(await press("? escape")).toMatch(/^shop \[4\]\n.*\n {4}x .*\n {2}b /);
  expect(selected()).toBe("b");
});

test("filters: a pattern, its inverse, and what is no pattern", async () => {
  const { press } = await stage();
  expect(await press("/ \\ . [ b c ] return")).toMatch(/\[1\].*\n.*\nshop\.b /);
  expect(await press("/ ! \\ . b return")).toContain("[2]");
  expect(await press("/ ( return return e j")).toContain("[0]");
  expect(await press("escape : x return")).toMatch(/\[3\].*there is no view :x/s);
});

test("a filter follows changes, and looks only at the nodes that changed: it made all items anew for each", async () => {
  const { world, visit, page, press } = await stage();
  expect(await press("/ h e l d return")).toContain("[0]");
  const item = vi.spyOn(page, "item");
  const act = (name: "node.hold" | "node.release") => world.settle(visit.observer.act(name, { path: "shop.b" }, visit));
  await act("node.hold");
  expect(await press("g")).toMatch(/\[1\].*\n.*\nshop\.b /);
  expect(item.mock.calls.map(([id]) => id)).not.toContain("shop.a");
  await world.up(world.node({ path: "shop.a.held" }));
  expect(await press("g")).toMatch(/\[2\].*\n.*\nshop\.a\.held .*\nshop\.b /);
  await act("node.release");
  expect(await press("g")).toContain("[1]");
});

test("the epoch is shown where there is room", async () => {
  const { shop, frame, press } = await stage();
  const epoch = epochText(shop.epoch);
  expect(await press("g")).toMatch(new RegExp(`STATE +EPOCH .*\\nshop +SYNCHRONIZED +${epoch} `));
  expect(frame(119)[1]?.text).toMatch(/STATE +RESTARTS/);
  expect(frame(119)[2]?.text).toMatch(/^shop +SYNCHRONIZED +0 +0 +0 +\d+ +- /);
});

test("calls a command with the JSON that is typed, and shows its result", async () => {
  const { world, press } = await stage({ rows: 20 });
  await world.up(world.node({ path: "shop.c", commands: { twice: (input) => [input, input] } }));
  for (const keys of ["g", "G return", "/ s e r v e s return"]) await press(keys);
  expect(await press("x [ 7 return")).toContain("the input must be JSON");
  expect(await press("8 backspace ]")).toContain("call twice at shop.c, with JSON: [7]_");
  expect(await press("return")).toContain("call twice at shop.c? y/n");
  expect(await press("y")).toMatch(/result of twice.*\n {4}7\n.*\n {4}7\n.*shop.c has completed twice/s);
  expect(await press("escape x 1 escape y")).toContain("x call");
  expect(await press(": i return")).toMatch(/\[2\].*action +shop\.c +ada: node.command shop.c twice/s);
});

test("recovers a root that has failed", async () => {
  const { world, shop, press } = await stage();
  shop.fail("broken");
  await world.until(() => shop.state === "DISCONNECTED", "its backoff", 1_000);
  expect(await press("c y")).toMatch(/shop +SYNCHRONIZED.*recover shop: done. shop: it tries again now/s);
});

test("writes only lines that changed, and no control character of a node's", async () => {
  const { world, frame, press } = await stage();
  const screen = new Screen({ colors: true });
  await world.up(world.node({ path: "shop.c", version: "\u001B]0;x\u0007\n\u009B" }));
  expect(await press("g")).toContain(" ]0;x\n");
  expect(screen.update(frame())).not.toContain("\u009B");
  await world.run(60_000);
  expect(screen.update(frame())).toBe("");
  await press("j");
  expect(screen.update(frame()).match(/\d+(?=;1H)/g)).toEqual(["3", "4"]);
  expect(toJson(["\u009B", 1n, Buffer.of(1)])).toBe(String.raw`["\u009b","1","AQ=="]`);
});

test("lists and explains what waits in each service", async () => {
  const { world, a, b, press } = await stage();
  await world.settle(locks(a).acquire("stock"));
  void locks(b).acquire("stock", { timeoutMs: 600_000 });
  await world.settle(tasks(a).work({ greet: forever }));
  await world.settle(tasks(a).create({ type: "paint" }));
  expect(await press(": l return")).toMatch(/stock +1 +shop\.a/);
  expect(await press("e")).toMatch(/shop\.a holds it.*\nshop\.b waits.*behind shop\.a/);
  expect(await press(": w return")).toMatch(/ready.*greet/);
  expect(await press(": t a return")).toContain("paint");
  expect(await press("e")).toContain("worker");
  expect(await press("escape return")).toContain('"type": "paint"');
  await world.settle(workstreams(a).open("tests", { streams: [{ id: "unit" }] }));
  expect(await press(": g return")).toMatch(/tests +running/);
  expect(await press("e")).toContain("unit: ");
  expect(await press("escape ctrl-d y")).toMatch(/tests +cancelled/);
});

test("shows a node in detail, acts on it, and lists that among the incidents", async () => {
  const { world, shop, press } = await stage({ rows: 20 });
  await world.settle(shop.startChild({ id: "c", start: ({ path }) => world.node({ path, commands: { forever } }) }));
  expect(await press("return")).toMatch(/child +shop\.c +alive; running, permanent, start 1/);
  expect(await press("escape G h y")).toMatch(/c +SYNCHRONIZED \(held\).*it starts no command/s);
  void shop.tryCommand("c", "forever");
  expect(await press("return")).toMatch(/held +by ada.*queued +forever +from shop.*serves +forever.*operator\.acted/s);
  expect(await press("u y")).toMatch(/running +forever/);
  expect(await press("c y")).toContain("cannot recover shop.c: it is SYNCHRONIZED");
  expect(await press("ctrl-d y")).toContain("(draining)");
  expect(await press("r y")).toContain("restart shop.c: in progress");
  expect(await press(": i return")).toMatch(/action +shop\.c +ada: restart.*ada: drain.*ada: hold/s);
});

test("explains a node by those below it, and one that cannot be seen by its ancestor", async () => {
  const { world, a, visit } = await stage();
  world.kill(a);
  await world.run(15_000);
  const lines = async (path: string) =>
    (await world.settle(visit.observer.read("explain", { kind: "node", id: path }))).lines;
  const dead = "shop.a is DISCONNECTED (dead); the child fell silent";
  expect(await lines("shop")).toEqual([
    "shop is DEGRADED (children)",
    dead,
    expect.stringMatching(/Z shop\.a: lost: /),
  ]);
  expect(await lines("shop.a.x")).toEqual(["shop.a.x is not visible from the root", dead]);
});

test.each([
  [false, "ctrl-d y", false],
  [true, "ctrl-d n y", false],
  [true, "ctrl-d y", true],
])("with actions %s, the keys %s cancel a task: %s", async (allowsActions, keys, isCancelled) => {
  const { world, a, press } = await stage({ allowsActions });
  const { id } = await world.settle(tasks(a).create({ type: "paint" }));
  await press(": t a return");
  await press(keys);
  expect((await world.settle(tasks(a).explain(id))).state === "cancelled").toBe(isCancelled);
});

test("holds and releases a run, with who; in an outage the page says so and keeps its rows", async () => {
  const { world, shop, a, top, press } = await stage();
  const flows = workflows(a, { executors: { work: forever } });
  await world.settle(flows.start([{ id: "work" }], { id: "r1" }));
  await press(": r return");
  expect(await press("h y")).toMatch(/paus.*hold r1: done/s);
  expect(await press("u y")).toMatch(/running.*release r1: done/s);
  expect(JSON.stringify(await world.settle(flows.history("r1")))).toContain('"by":"ada"');
  world.kill(shop);
  await world.settle(top.refresh());
  expect(await press("g")).toMatch(/^runs \[1\] .*5000 ms.*\n.*\nr1/);
});

test("shows the host, barriers and elections, and leads from the board's counts through a long list", async () => {
  const { world, a, press } = await stage({ rows: 14 });
  await world.settle(barriers(a).open("dawn", { participants: ["east", "west"] }));
  await world.settle(elections(a).elect("reports").next());
  await world.settle(tasks(a).work({ print: ({ blocked }) => blocked({ message: "no paper" }) }));
  await world.settle(
    Promise.all(Array.from({ length: 201 }, (_, n) => tasks(a).create({ id: `t${n}`, type: "paint", needs: ["gpu"] }))),
  );
  await world.settle(tasks(a).create({ id: "p", type: "print" }));
  expect(await press(": h return")).toMatch(/shop .*holds the log/);
  expect(await press(": b a return")).toMatch(/dawn +0\/2 +east west/);
  expect(await press("e")).toContain("missing: east, west");
  expect(await press(": e l return")).toMatch(/reports +shop\.a/);
  expect(await press("e")).toContain("shop.a leads reports");
  expect(await press(": b l return")).toMatch(/p +medium +no paper/);
  expect(await press(": b o return")).toMatch(/waiting +202.*unrunnable +202/s);
  expect(await press("G return")).toMatch(/paint +gpu +201 +0 +no worker/);
  await press("return");
  expect(await press("G return")).toMatch(/from 201 \[1\].*t0 /s);
});

test(":q quits, although a view begins with that letter", async () => {
  const { visit } = await stage();
  let hasQuit = false;
  const port = { pages: servicePages(visit), allowsActions: false, changed() {}, quit: () => void (hasQuit = true) };
  const top = new Top(port, nodeWays(visit, "shop").explain());
  for (const key of [":", "q", "return"]) top.press(key);
  expect(hasQuit).toBe(true);
});

test("leads into a group and into a run, down to one element of a mapped step", async () => {
  const { world, a, press } = await stage();
  await world.settle(workstreams(a).work({ use: ({ request }) => request({ db: 1 }).then(forever) }));
  const streams = ["one", "two"].map((id) => ({ id, type: "use" }));
  const group = await world.settle(workstreams(a).open("tests", { streams, resources: { db: 1 } }));
  await world.settle(group.state.set("seed", 7));
  const steps = [
    { id: "work", map: { over: [1, 2] } },
    { id: "sum", dependencies: ["work"] },
  ];
  await world.settle(workflows(a, { executors: { work: forever } }).start(steps, { id: "r1" }));
  for (const keys of [": g return", "return"]) await press(keys);
  expect(await press("return")).toMatch(/two +running +shop\.a +it waits for 1 db/);
  for (const shown of [/db +one +two/, /seed +- +7/, /resource\.queued +two/])
    expect(await press("escape j return")).toMatch(shown);
  for (const keys of [": r return", "return"]) await press(keys);
  expect(await press("return")).toMatch(/work +running +█+ .*\nsum +pending +·+ /);
  await press("return");
  expect(await press("j h y")).toContain("step work[0] of run r1 is held");
  expect(await press("escape escape j return")).toMatch(/work +2 running.*\nsum +pending +work/);
  expect(await press("escape j return")).toMatch(/step\.paused +work\[0\] +ada/);
});

test("pauses a schedule and a task type, and sends a signal with a value", async () => {
  const { world, a, press } = await stage({ rows: 14 });
  await world.settle(schedules(a).declare("nightly", { cron: "30 2 * * *", task: { type: "report" } }));
  await world.settle(tasks(a).create({ type: "paint" }));
  const flows = workflows(a, {});
  await world.settle(flows.start([{ id: "decide", firstOf: ["yes", "no"] }], { id: "r" }));
  expect(await press(": s c return")).toMatch(/nightly +30 2 \* \* \* \(UTC\) +task report +2023-11-15T02:30:00Z/);
  expect(await press("h y")).toMatch(/task report +paused/);
  await press(": q u e return");
  expect(await press("h")).toContain("pause type paint? y/n");
  await press("y");
  expect(await press(": p a return")).toMatch(/paint .*ada/);
  expect(await press("u y")).toContain("task type paint is resumed");
  await press(": r return");
  await press("return");
  expect(await press("return")).toContain("1 signal yes  2 signal no");
  await press("2 7 return y");
  expect((await world.settle(flows.result("r"))).output).toEqual({ decide: { signal: "no", value: 7 } });
});

test("the tree shows machines' states and troubles as plain text, and the filter finds both", async () => {
  const { world, press } = await stage();
  expect(await press("g")).not.toContain("MACHINE");
  const machine = createMachine({ initial: "dialling", states: { dialling: {} } });
  const feed = machineNode(world, { path: "shop.a.feed", machine });
  await world.up(feed);
  feed.setTrouble("no\u001B[2Jstream\n");
  await world.run(5_000);
  const screen = await press("g");
  expect(screen).toMatch(/STATE +EPOCH +MACHINE +RESTARTS.*\nshop .* 1 trouble below\n/);
  expect(screen).toMatch(/ feed +SYNCHRONIZED \(trouble\) +\S+ +dialling .* no \[2Jstream\n/);
  expect(await press("/ d i a l l return")).toMatch(/\[1\].*\n.*\nshop\.a\.feed /);
  expect(await press("/ s t r e a m return")).toMatch(/\[1\].*\n.*\nshop\.a\.feed /);
  expect(await press("return")).toMatch(/\ntrouble +no \[2Jstream\nmachine +dialling\n/);
});
