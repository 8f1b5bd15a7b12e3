/** The screens of agreement, tasks, workstreams and workflows, in a real browser, while nodes fail. */
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { expect, test } from "vitest";
import { dashboard } from "../../../src/dashboard.js";
import { listen } from "../../../src/operations/dashboard/listen.js";
import { createClient, createNode, memoryLog } from "../../../src/index.js";
import {
  barriers,
  elections,
  hosting,
  hostStatus,
  locks,
  type RunningWorkstream,
  tasks,
  workstreams,
} from "../../../src/services.js";
import { type Executor, workflows } from "../../../src/workflows.js";
import { PATIENT } from "./shop.js";
import { Stage } from "./stage.js";

/** As markup, as a URL and as a replacement pattern. */
const HOSTILE = `<img src=x onerror="alert(1)">/?a=%&#$'`;

const stage = new Stage();

const at = (path: string) => stage.node(`shop.${path}`);
const ignore = (): void => {};
const untilAborted = ({ signal }: { readonly signal: AbortSignal }) =>
  once(signal, "abort").then(() => signal.throwIfAborted());
const control = (selector: string, text: string) => stage.page.locator(`main ${selector}`, { hasText: text }).first();

async function act(selector: string, label: string): Promise<string> {
  await stage.press(control(`${selector} button`, label));
  return stage.confirm();
}

/** Until the node ends. */
async function hold(path: string, name: string, mode: "read" | "write" = "write"): Promise<void> {
  const held = await locks(at(path)).acquire(name, { mode });
  held.signal.addEventListener("abort", () => void held.release().catch(ignore));
}

async function lead(path: string, name: string, priority = 0): Promise<void> {
  const terms = elections(at(path)).elect(name, { priority });
  const term = await terms.next();
  if (term.done !== true) term.value.signal.addEventListener("abort", () => void terms.return?.().catch(ignore));
}

test("agreement: a lock and a leadership pass on when their node fails", async () => {
  await hold("orders.eu-1", "stock/A1");
  await lead("orders.eu-1", "reports");
  await lead("billing", "payouts");
  for (const [priority, path] of ["orders.us-1", "orders.eu-2"].entries()) {
    hold(path, "stock/A1").catch(ignore);
    lead(path, "reports", priority).catch(ignore);
    await expect.poll(() => locks(at(path)).describe("stock/A1")).toMatchObject({ waiting: priority + 1 });
  }
  for (const path of ["catalog", "billing.invoices"]) await hold(path, "prices", "read");
  hold("catalog.prices", "prices").catch(ignore);
  await hold("billing", "ledger/december");
  const closing = await barriers(at("billing")).open("close-the-day", {
    participants: ["cards", "invoices", "refunds"],
    timeoutMs: null,
  });
  for (const participant of ["cards", "invoices"]) closing.arrive({ participant }).catch(ignore);
  await stage.open("agreement");
  await stage.sees(new RegExp(`process ${process.pid}.*Term\\s+${(await hostStatus(stage.client)).term}`, "s"));
  await stage.sees(/stock\/A1\s+2 waiting\s+shop.orders.eu-1.*us-1.*eu-2.*prices/s, "Locks");
  await stage.sees(/2 of 3\s+cards\s+invoices\s+refunds/, "Barriers");
  await stage.sees(/reports\s+shop.orders.eu-1.*eu-2.*us-1/s, "Elections");
  await stage.look("agreement");
  at("orders.eu-1").fail("out of memory");
  await stage.press(control("button", "Explain"));
  await stage.sees(/us-1 holds it.*eu-2 waits.*behind shop.orders.us-1/s);
  await stage.sees(/reports\s+shop.orders.eu-2/, "Elections");
  await stage.open("node/shop.orders.eu-2");
  await stage.sees(/Why\s+stock\/A1\s+1 waiting(?!.*prices)/s, "Locks held and awaited");
});

test("tasks: what cannot run and what blocks, filters and pages, and the task of a failed worker", async () => {
  const board = tasks(at("orders"));
  await tasks(at("catalog.images")).work(
    { resize: untilAborted },
    { slots: 4, capabilities: { gpu: true, memory_gb: 16 } },
  );
  await tasks(at("billing.invoices")).work({ invoice: () => "sent" }, { slots: 8, capabilities: { region: "eu" } });
  await tasks(at("shipping.labels")).work(
    { label: ({ blocked }) => blocked({ message: "the printer has no paper", severity: "high" }) },
    { slots: 2 },
  );
  const create = (type: string, from: number, length: number, needs = {}) =>
    Promise.all(Array.from({ length }, (_, place) => board.create({ id: `${type}-${from + place}`, type, needs })));
  await Promise.all([
    create("label", 1, 1),
    create("resize", 1, 34, ["gpu"]),
    create("invoice", 1, 58),
    create("invoice", 100, 7, { region: "us" }),
  ]);
  await stage.open("tasks");
  await stage.sees(/8 cannot run.*Waiting\s+38\s+Running\s+5\s+Completed\s+58/s);
  await stage.sees(/region = us\s+7 cannot run.*no worker for invoice has region = us.*gpu\s+30 waiting/s);
  await stage.sees(/label-1\s+High\s+the printer has no paper/, "Blockers");
  await stage.sees(/Full\s+4 of 4/, "Workers");
  await stage.look("tasks");
  at("catalog.images").fail("the GPU has fallen off the bus");
  await stage.press(control("a", "gpu"));
  await stage.sees("capability: gpu");
  await stage.page.getByLabel("Next tasks").click();
  await stage.page.reload();
  await stage.sees(/capability: gpu.*26–34.*resize-/s);
  await stage.sees("42 cannot run");
  await stage.page.keyboard.type("/resize-1\n");
  await stage.sees(/Task resize-1.*no worker in the tree handles resize/s);
  expect(await act("header", "Cancel")).toBe("task resize-1 is cancelled");
  await stage.sees(/ada .*cancelled it/);
});

test("a dead task shows its failures and hides its secrets, and is retried", async () => {
  let failures = 3;
  const charge = () => (failures-- > 0 ? Promise.reject(new Error("the bank does not answer")) : "charged");
  await tasks(at("billing.cards")).work({ charge });
  const input = { order: 4711, cents: 12_900, login: { user: "shop", password: "hunter2" } };
  const { result } = await tasks(at("orders")).create({
    id: "charge-4711",
    type: "charge",
    input,
    retry: { initialDelayMs: 1 },
  });
  await expect(result).rejects.toThrow("the bank");
  await stage.open("tasks?state=dead");
  await stage.sees(/state: dead.*charge-4711/s);
  await stage.page.keyboard.type("j\n");
  await stage.sees(/3 of 3.*"password": "\[hidden\]".*the bank does not answer/s);
  await stage.look("task", "light");
  expect(await act("header", "Retry")).toContain("queued again");
  await stage.sees('"charged"', "Payloads");
});

test("workstreams: convergence, contention and change log; a group outlives its worker and is cancelled", async () => {
  const check = async ({ id, state }: RunningWorkstream) =>
    state.update<string[]>("passed", (ids = []) => [...ids, id]);
  const migrate = async (stream: RunningWorkstream) => {
    await stream.request({ database: 1 });
    await stream.state.set("password", "hunter2");
    await stream.heartbeat({ rows: 18_200 });
    await untilAborted(stream);
  };
  await workstreams(at("catalog.search")).work({
    check,
    migrate,
    sign: () => Promise.reject(new Error("the key has expired")),
  });
  const [groups, checks] = [workstreams(at("catalog")), ["lint", "types"].map((id) => ({ id, type: "check" }))];
  await (await groups.open("release-2.4", { streams: checks })).converge();
  await (
    await groups.open("hotfix-2.4.1", { streams: [...checks, { id: "sign" }], retriesMax: 0, fallback: "fail" })
  )
    .converge()
    .catch(ignore);
  const moves = ["orders", "customers"].map((id) => ({ id, type: "migrate", dependencies: ["lint", "types"] }));
  const streams = [...checks, ...moves, { id: "smoke", type: "check", dependencies: ["orders", "customers"] }];
  await groups.open("release-2.5", { convergence: "progressive", resources: { database: 1 }, streams });
  await stage.open("workstreams");
  await stage.sees(/release-2.5\s+Running.*2 of 5.*hotfix-2.4.1\s+Failed.*the key has expired/s, "Groups");
  await stage.look("workstreams", "light");
  await stage.press(control("a", "release-2.5"));
  await stage.sees(/database\s+\w+ \(1\).*\w+ \(1\)/s, "Contentions");
  await stage.sees('{"rows":18200}', "Streams");
  await stage.sees(/password v1\s+\w+\s+"\[hidden\]".*passed v2/s, "Change log");
  await stage.look("group");
  at("catalog.search").fail("its index is corrupt");
  await stage.sees(/orders\s+Queued/, "Streams");
  expect(await act("header", "Cancel")).toContain("release-2.5 is cancelled");
  await stage.sees("ada cancelled the group");
});

test("workflows: graph, timeline and events of a run that is held, loses its orchestrator, and is retried", async () => {
  const work: Executor = ({ input }) => setTimeout(Number(input ?? 1));
  const charge: Executor = async ({ attempt }) => {
    await setTimeout(120);
    if (attempt < 3) throw new Error("the bank does not answer");
  };
  const executors = {
    work,
    charge,
    label: () => setTimeout(200).then(() => Promise.reject(new Error("the address has no postcode"))),
    pack: untilAborted,
  };
  const flows = workflows(at("shipping.tracking"), { executors, pollMs: 50, drainMs: 0 });
  const steps = [
    { id: "validate", type: "work", input: 100 },
    { id: "reserve", type: "work", map: { over: [150, 260, 120, 180], maxParallel: 2 }, dependencies: ["validate"] },
    { id: "charge", retry: { initialDelayMs: 100 }, dependencies: ["validate"] },
    { id: "pack", dependencies: ["reserve"] },
    { id: "label", dependencies: ["reserve"] },
    { id: "approve", signal: "approval", dependencies: ["charge"] },
    { id: "ship", type: "work", dependencies: ["pack", "label", "approve"] },
    { id: "notify", type: "work", dependencies: ["ship", "charge"] },
  ];
  for (const id of ["report-41", "report-42"]) await flows.run({ name: "report", steps: [{ id: "work" }] }, { id });
  await flows.start({ name: "return", steps: [{ id: "label" }] }, { id: "return-310" });
  await flows.start({ name: "fulfil", steps }, { id: "order-4711", variables: { order: 4711, customer: "Ada" } });
  await stage.open("run/order-4711");
  await stage.sees(/reserve\s+4 of 4.*label\s+Failed.*approve\s+Waiting/s, "Graph");
  await stage.sees(/charge retrying\s+the bank does not answer/, "Events");
  expect(await stage.page.locator("tr", { hasText: "charge" }).locator("i.bad").count()).toBe(2);
  await stage.look("run");
  await stage.press(control(".dag a", "reserve"));
  await stage.sees("reserve[3]", "Timeline");
  expect(await act("> header", "Hold")).toBe("run order-4711 is held");
  at("shipping.tracking").fail("out of memory");
  await stage.open("workflows");
  await stage.sees(/order-4711\s+fulfil\s+Paused/, "Runs");
  await stage.look("workflows", "light");
  expect(await act("td", "Release")).toBe("run order-4711 is released");
  const heir = workflows(at("orders"), { executors: { work, pack: work, label: work }, pollMs: 50 });
  await heir.signal("order-4711", "approval");
  await stage.open("run/order-4711?step=label");
  await stage.sees("has failed: the address has no postcode", "Selected step");
  expect(await act("section", "Retry")).toContain("step label of run order-4711 runs again");
  await heir.result("order-4711");
  await stage.press(control("a", "step: label"));
  await stage.sees(/run completed.*run rerun by ada.*run paused by ada/s, "Events");
});

test("a step whose undo has failed is red until the undo succeeds, and so is a mapped step", async () => {
  let isBankDown = true;
  const refund = () => (isBankDown ? Promise.reject(new Error("the bank does not answer")) : null);
  const executors = { pay: ignore, refund, deliver: () => Promise.reject(new Error("no such street")) };
  await using flows = workflows(at("orders.us-2"), { executors });
  const retry = { maxAttempts: 1 };
  const pay = { id: "pay", undo: { type: "refund", retry } };
  const deliver = { id: "deliver", retry, dependencies: ["pay"] };
  for (const [id, step] of Object.entries({ single: pay, mapped: { ...pay, map: { over: [1] } } })) {
    isBankDown = true;
    await expect(flows.run([step, deliver], { id })).rejects.toThrow("no such street");
    await stage.open(`run/${id}?step=pay`);
    await stage.sees(/Completed\s+Undo failed/, "Selected step");
    const drawn = (tone: string) => stage.page.locator(`:is(.dag, .gantt) a.${tone}[aria-current="true"]`).count();
    await expect.poll(() => drawn("bad")).toBe(2);
    isBankDown = false;
    await flows.retryUndo(id);
    await expect.poll(() => drawn("good")).toBe(2);
  }
});

test("a run is cancelled, with who did it", async () => {
  const flows = workflows(at("orders"));
  await flows.start([{ id: "approve", signal: "approval" }], { id: "order-4712" });
  await stage.open("run/order-4712");
  expect(await act("> header", "Cancel")).toContain("run order-4712 is cancelled");
  await stage.sees(/run cancelled.*by ada/s, "Events");
  expect((await flows.get("order-4712")).status).toBe("cancelled");
});

test("hostile names are text, and their links lead to them", async () => {
  const node = at("orders.us-2");
  await hold("orders.us-2", HOSTILE);
  await tasks(node).create({ id: HOSTILE, type: HOSTILE, needs: [HOSTILE], input: HOSTILE, delayMs: 600_000 });
  await workstreams(node).open(HOSTILE, { streams: [{ id: HOSTILE }] });
  const steps = [{ id: "constructor" }, { id: HOSTILE, dependencies: ["constructor"] }];
  await workflows(node, { runsMax: 0 }).create({ name: HOSTILE, steps }, { id: HOSTILE });
  await stage.open(`agreement?q=${encodeURIComponent(HOSTILE)}`);
  await stage.sees(HOSTILE, "Locks");
  for (const [list, card] of Object.entries({
    "tasks?state=delayed": "About",
    workstreams: "Streams",
    workflows: "Graph",
  })) {
    await stage.open(list);
    await stage.press(control("bdi a", HOSTILE));
    await stage.sees(HOSTILE, card);
    expect(await stage.page.locator("main img").count()).toBe(0);
  }
  await stage.press(control(".dag a", HOSTILE));
  await stage.sees("constructor is pending", "Selected step");
});

test("agreement follows a takeover of the root, to the next holder and term", async () => {
  const [alike, log] = [{ ...PATIENT, transport: stage.transport }, memoryLog()];
  await using first = createNode({ ...alike, path: "duo", ...hosting(log) });
  await using second = createNode({ ...alike, path: "duo", ...hosting(log) });
  await using client = createClient({ ...alike, root: "duo", name: "dashboard" });
  using board = dashboard(client);
  await using http = await listen(board);
  const shown = async () => {
    const { holder, term } = await hostStatus(client);
    await stage.sees(new RegExp(`Holder\\s+${holder}\\s+Term\\s+${term}\\s`));
    return { holder, term };
  };
  await first.start();
  const standing = second.start();
  await stage.page.goto(board.link(http.url));
  await stage.page.goto(`${http.url}/#/agreement`);
  const before = await shown();
  await Promise.all([first.stop(), standing]);
  const after = await shown();
  expect(after.holder).not.toBe(before.holder);
  expect(after.term).toBeGreaterThan(before.term);
});

test("a tree without services says how to get them", async () => {
  await using bare = createNode({ ...PATIENT, path: "bare", transport: stage.transport });
  await bare.start();
  const board = dashboard(bare);
  const http = await listen(board);
  try {
    await stage.page.goto(board.link(http.url));
    for (const title of ["Coordination", "Tasks", "Workstreams", "Workflows", "Schedules"]) {
      await stage.page.goto(`${http.url}/#/${title === "Coordination" ? "agreement" : title.toLowerCase()}`);
      await stage.sees(new RegExp(`^${title}.*hosts no services.*hosting\\(`, "s"));
      expect(await stage.page.locator("main .card").count()).toBe(1);
    }
  } finally {
    board.close();
    await http.close();
  }
});
