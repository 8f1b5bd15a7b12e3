/** What the page says before, during and after an action, in a real browser. */
import { once } from "node:events";
import { afterEach, expect, test } from "vitest";
import { createNode, HandlerError, type Node } from "../../../src/index.js";
import { tasks } from "../../../src/services.js";
import { workflows, type Workflows } from "../../../src/workflows.js";
import { PATIENT } from "./shop.js";
import { Stage } from "./stage.js";

const stage = new Stage();
afterEach(() => stage.page.unrouteAll({ behavior: "ignoreErrors" }));

const button = (name: string) => stage.page.locator("main").getByRole("button", { name, exact: true }).first();
const confirmButton = () => stage.page.locator("dialog .primary");
const dialogText = () => stage.page.locator("dialog").innerText();
const dialogSays = (text: string | RegExp) => expect.poll(dialogText, { interval: 50 }).toMatch(text);
const closeDialog = () => stage.page.locator("dialog").getByRole("button", { name: "Close" }).click();

function gate(): { readonly opened: Promise<unknown>; open(): void } {
  const target = new EventTarget();
  return { opened: once(target, "open"), open: () => void target.dispatchEvent(new Event("open")) };
}

async function create(type: string, count: number, more: object = {}): Promise<void> {
  const board = tasks(stage.node("shop.orders"));
  await Promise.all(Array.from({ length: count }, (_, n) => board.create({ id: `${type}-${n}`, type, ...more })));
}

test("the list of dead tasks counts them all and each type, and Retry all says how many it will retry", async () => {
  const fail = (): never => {
    throw new HandlerError("DOWN", { retryable: false });
  };
  const worker = await tasks(stage.node("shop.orders")).work({ mail: fail, fax: fail }, { slots: 200 });
  await create("fax", 3);
  await create("mail", 1_206);
  await expect.poll(async () => (await tasks(stage.client).stats()).tasks.dead).toBe(1_209);
  await worker[Symbol.asyncDispose]();
  await stage.open("tasks?state=dead&show=unhandled");
  await stage.sees(/fax \(3\)\s+mail \(1,206\).*1–25 of 1,209/s);
  await stage.press(button("Retry all"));
  await dialogSays("This will retry 1,209 tasks");
  expect(await dialogText()).not.toContain("Recorded as done");
  await stage.look("retry-all");
  await closeDialog();

  await stage.open("tasks?state=dead");
  await stage.sees(/Tasks, newest first.*fax \(3\)\s+mail \(1,206\)/s);
  await stage.page.getByLabel("Filter by type").selectOption("fax");
  await stage.sees(/^(?!.*mail-).*fax-2/s, "Tasks, newest first");
  await stage.look("task-types");
  await stage.press(button("Retry all"));
  await dialogSays("This will retry 3 tasks");
  await confirmButton().click();
  await dialogSays(/^(?!.*This will).*3 tasks queued again\s+Recorded as done by ada/s);
  await closeDialog();
});

test("the tiles and Cancel all count only the tasks with the capability", async () => {
  await create("render", 4, { needs: { gpu: true } });
  await stage.open("tasks?capability=gpu");
  await stage.sees(/All\s+4\s.*Waiting\s+4\s.*Dead\s+0/s);
  await stage.press(button("Cancel all"));
  await dialogSays("This will cancel 4 tasks");
  expect(await stage.confirm()).toBe("4 tasks cancelled");
});

test("while a new filter loads, the old rows are marked and no action can begin", async () => {
  await create("print", 2);
  await stage.open("tasks?type=print");
  await stage.sees("print-1");
  const answers = gate();
  await stage.page.route(/read=tasks&.*fax/, (route) => answers.opened.then(() => route.continue()));
  await stage.open("tasks?type=fax");
  await stage.sees("Loading…", "Tasks, newest first");
  expect(await stage.page.locator("main button:enabled").allInnerTexts()).not.toContain("Cancel");
  expect(await stage.page.locator("main button:enabled").allInnerTexts()).not.toContain("Cancel all");
  answers.open();
  await stage.sees(/^(?!.*Loading).*fax-2/s, "Tasks, newest first");
  await button("Cancel all").click({ trial: true });
});

test("a bulk action shows its count, its progress, and then its outcome", async () => {
  const flows = workflows(stage.node("shop.orders"), { executors: {} });
  for (let n = 0; n < 12; n++) await flows.start([{ id: "wait", signal: "go" }], { id: `run-${n}` });
  const rest = gate();
  let cancelled = 0;
  const slow = {
    list: (query) => flows.list(query),
    cancel: async (id, options) => (cancelled++ === 0 ? null : await rest.opened, flows.cancel(id, options)),
  } satisfies Partial<Workflows>;
  stage.mount({ runs: async () => slow as Workflows });
  await stage.open("workflows?waitsFor=signal:go");
  await stage.press(button("Cancel all"));
  await dialogSays("This will cancel 12 runs");
  await confirmButton().click();
  await dialogSays("Still running: 1 of 12 done");
  expect(await confirmButton().isDisabled()).toBe(true);
  await stage.look("progress");
  rest.open();
  await dialogSays(/^(?!.*Still running).*12 runs cancelled/s);
  await closeDialog();
});

test("a restart that outlasts the timeout is still running, and then succeeds", async () => {
  const starts = [Promise.resolve(), null];
  const second = gate();
  const start = async ({ path }: { readonly path: string }): Promise<Node> => {
    await (starts.shift() ?? second.opened);
    return createNode({ ...PATIENT, path, transport: stage.transport });
  };
  await stage.node("shop.billing").startChild({ id: "slow", start });
  await stage.open("node/shop.billing.slow");
  await stage.press(button("Restart"));
  stage.mount({ timeoutMs: 200 });
  await confirmButton().click();
  await dialogSays("Still running…");
  expect(await confirmButton().isDisabled()).toBe(true);
  second.open();
  await dialogSays("it was restarted, and is ready");
  await closeDialog();
  stage.mount();
});

test("an action whose answer is lost is not called a failure, and is not offered again", async () => {
  await stage.open("tasks?type=print");
  await stage.press(button("Cancel all"));
  await stage.page.route(/act=/, (route) => route.fulfill({ status: 504, body: "Gateway Timeout" }));
  await confirmButton().click();
  expect(await stage.page.locator("dialog .notice.warning").innerText()).toContain("may still take effect");
  expect(await confirmButton().isDisabled()).toBe(true);
  await stage.look("unknown-outcome");
  await closeDialog();
});

test("a rejected action is not said to be recorded as done", async () => {
  await stage.open("task/print-0");
  await stage.press(button("Cancel"));
  await tasks(stage.client).cancel("print-0");
  await confirmButton().click();
  await dialogSays("it is cancelled already");
  expect(await dialogText()).not.toContain("Recorded as done");
});
