/** Which idempotency key a step gets in a re-run. In virtual time. */
import { describe, expect, it, vi } from "vitest";
import { tasks } from "../../../src/services.js";
import {
  type Executor,
  type RerunOptions,
  resultOf,
  sequential,
  serveSteps,
  type StepDefinition,
  variable,
  workflows,
  workSteps,
} from "../../../src/workflows.js";
import { orchestrated, settling } from "../kit.js";

const throws =
  (fields: object): Executor =>
  () =>
    Promise.reject(Object.assign(new Error("no"), fields));
const hangs: Executor = ({ signal }) =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(new Error("aborted"))));
const refused = throws({ code: "ECONNREFUSED" });

const PAY = { id: "pay", timeoutMs: 1_000 };
const RETRY = { retry: { maxAttempts: 2, nonRetryable: ["DECLINED"] } };
const REVERSE = { id: "echo", dependencies: ["pay"], trigger: "one_failed" } as const;

/** The executor `pay` follows the script, and then succeeds. */
async function shop(...script: readonly Executor[]) {
  const stage = await orchestrated();
  const { flows, world, b, ended } = stage;
  const keys: string[] = [];
  const pay: Executor = (context) => {
    keys.push(context.idempotencyKey);
    return script[keys.length - 1]?.(context);
  };
  flows.register("pay", pay);
  serveSteps(b, { pay });
  await world.settle(workSteps(b, { pay }, { capabilities: ["bank"] }));
  const run = async (steps: readonly StepDefinition[]) =>
    ended(await flows.start(steps, { id: "order", variables: { cents: 5 } }));
  const rerun = async (options: RerunOptions = {}) => {
    const preview = await flows.rerun("order", { ...options, dryRun: true });
    const { mayTakeEffectTwice: named } = await flows.rerun("order", options);
    expect(preview.mayTakeEffectTwice).toEqual(named);
    const { status } = await ended("order");
    return { status, keys: new Set(keys).size, named };
  };
  return { ...stage, keys, pay, run, rerun };
}

describe.each<[string, (step: StepDefinition) => StepDefinition, string]>([
  ["a local step", (step) => step, "pay"],
  ["a step at a node", (step) => ({ ...step, node: "shop.b" }), "pay"],
  ["a step with needs", (step) => ({ ...step, needs: ["bank"] }), "pay"],
  ["a mapped step", (step) => ({ ...step, map: { over: [1] } }), "pay[0]"],
  ["a step of a child", (step) => ({ id: "pay", workflow: [step] }), "pay/pay"],
])("%s", (_place, placed, name) => {
  it.each<[string, number, readonly Executor[]]>([
    ["timeouts", 1, [hangs, hangs]],
    ["a rejected result", 1, [() => new Map()]],
    ["a result that exceeds the transport", 1, [() => "x".repeat(2_000_000)]],
    ["a lost connection, then a refused one", 1, [throws({ cause: { code: "UND_ERR_SOCKET" } }), refused]],
    ["a TimeoutError", 1, [refused, throws({ name: "TimeoutError" })]],
    ["definite failures", 2, [refused, throws({ message: "ECONNRESET timed out" })]],
    ["a timeout, then a final error", 2, [hangs, throws({ isFinal: true })]],
    ["a timeout, then a non-retryable error", 2, [hangs, throws({ code: "DECLINED" })]],
  ])("after %s uses %i keys in all", async (_what, keys, script) => {
    const { run, rerun } = await shop(...script);
    await run([placed({ ...PAY, ...RETRY })]);
    expect(await rerun()).toEqual({ status: "completed", keys });
  });

  it("keeps its key through several re-runs, behind a step that is undone", async () => {
    const { run, rerun } = await shop(hangs, refused);
    await run(sequential({ id: "work", undo: "echo" }, placed(PAY)));
    expect(await rerun()).toEqual({ status: "failed", keys: 1 });
    expect(await rerun()).toEqual({ status: "completed", keys: 1 });
  });

  it("gets a new key, and is named, once a later step has reacted", async () => {
    const { run, rerun } = await shop(hangs);
    await run([placed(PAY), REVERSE]);
    expect(await rerun()).toEqual({ status: "completed", keys: 2, named: [name] });
  });

  it("gets a new key, and is named, if it is in from", async () => {
    const { run, rerun } = await shop(hangs);
    await run([placed(PAY)]);
    expect(await rerun({ from: "pay" })).toEqual({ status: "completed", keys: 2, named: [name] });
  });
});

it.each<[RerunOptions, object]>([
  [{ variables: { cents: 6 } }, { keys: 2, named: ["pay"] }],
  [{ inputs: { pay: 5 } }, { keys: 1 }],
  [{ workflow: [{ ...PAY, timeoutMs: 9_000, input: variable("cents") }] }, { keys: 1 }],
])("compares the value of the input after %j", async (options, expected) => {
  const { run, rerun } = await shop(hangs);
  await run([{ ...PAY, input: variable("cents") }]);
  expect(await rerun(options)).toEqual({ status: "completed", ...expected });
});

it.each([
  [5, 1],
  [6, 2],
])("compares the result %i of a repeated dependency, which fails in between", async (cents, keys) => {
  const { flows, run, rerun } = await shop(hangs);
  const quotes: Executor[] = [() => 5, refused, () => cents];
  flows.register("quote", (context) => quotes.shift()?.(context));
  await run([
    { id: "quote", undo: "echo" },
    { ...PAY, input: resultOf("quote") },
  ]);
  await rerun();
  expect(await rerun()).toEqual({ status: "completed", keys, named: ["pay"] });
});

it.each([
  [1, 1, 1],
  [2, 1, 2],
  [1, 2, 2],
])("compares the date %i and the byte %i of an input", async (ms, byte, keys) => {
  const { run, rerun } = await shop(hangs);
  await run([{ ...PAY, input: [new Date(1), Uint8Array.of(1)] }]);
  expect(await rerun({ inputs: { pay: [new Date(ms), Uint8Array.of(byte)] } })).toMatchObject({ keys });
});

it("takes a handler behind a ruled-out step for a reaction", async () => {
  const { run, rerun } = await shop(hangs);
  await run([...sequential(PAY, "work"), { ...REVERSE, dependencies: ["work"] }]);
  expect(await rerun()).toMatchObject({ keys: 2 });
});

it("does not take the successor of another element for a reaction", async () => {
  const { run, rerun } = await shop(hangs);
  await run([
    { ...PAY, map: { over: [1, 2] } },
    { id: "echo", map: { over: resultOf("pay"), order: "depth" } },
  ]);
  expect(await rerun()).toEqual({ status: "completed", keys: 2 });
});

it("names a completed step that is repeated, but not an undone one", async () => {
  const { run, rerun } = await shop();
  await run(sequential({ ...PAY, undo: "echo" }, "work", "bad"));
  expect(await rerun()).toEqual({ status: "failed", keys: 2, named: ["work"] });
});

describe.each<[string, (steps: readonly StepDefinition[]) => readonly StepDefinition[], string]>([
  ["a child", (steps) => steps, "pay"],
  ["a grandchild", (steps) => [{ id: "inner", workflow: steps }], "pay/inner"],
])("after the timeout of %s", (_depth, nested, path) => {
  const late = (...steps: readonly (StepDefinition | string)[]): StepDefinition => ({
    ...PAY,
    input: variable("cents"),
    workflow: nested(sequential(...steps)),
  });
  const succeeds: Executor = () => {};

  it.each<[string, readonly (StepDefinition | string)[], number, string[]?]>([
    ["a completed step", ["pay", "forever"], 1],
    ["mapped steps", [{ id: "pay", map: { over: [1, 2] } }, "forever"], 2],
    ["a step with needs", [{ id: "pay", needs: ["bank"] }, "forever"], 1],
    ["a step behind an undone one", [{ id: "echo", undo: "echo" }, "pay", "forever"], 1],
    [
      "a step of a partly undone child",
      [{ id: "both", workflow: [{ id: "echo", undo: "echo" }, { id: "pay" }] }, "forever"],
      1,
    ],
    ["a step whose undo was skipped", [{ id: "pay", undo: "skip" }, "forever"], 1],
    ["an undone step", [{ id: "pay", undo: "echo" }, "forever"], 3],
    ["a step of an undone child", [{ id: "all", workflow: [{ id: "pay" }], undo: "echo" }, "forever"], 3],
    [
      "a step before a clean-up",
      ["pay", { id: "go", signal: "go" }, { id: "echo", runOnCancel: true }],
      3,
      ["pay", "echo"],
    ],
    [
      "a step before a failure handler",
      ["pay", "bad", { id: "forever", trigger: "one_failed" }],
      3,
      ["pay", "forever"],
    ],
    ["a step whose input changes", ["runId", { id: "pay", input: resultOf("runId") }, "forever"], 3, ["pay"]],
  ])("two re-runs give the right keys to %s", async (_what, steps, keys, named) => {
    const { flows, world, run, rerun } = await shop();
    flows.register("runId", ({ runId }) => runId);
    await run([late(...steps)]);
    await rerun();
    await world.run(500);
    expect(await rerun()).toEqual({ status: "failed", keys, named: named?.map((id) => `${path}/${id}`) });
  });

  it.each<[string, readonly Executor[], number]>([
    ["keeps its key through a refused connection", [hangs, refused], 1],
    ["gets a new key after a final error", [hangs, throws({ isFinal: true })], 2],
  ])("an aborted step %s", async (_what, script, keys) => {
    const { run, rerun } = await shop(...script);
    await run([late("pay")]);
    expect(await rerun()).toEqual({ status: "failed", keys: 1 });
    expect(await rerun()).toEqual({ status: "completed", keys });
  });

  it.each([hangs, refused])("a key outlasts a child that does not reach its step", async (second) => {
    const { flows, run, rerun } = await shop(hangs);
    const script = [succeeds, second];
    flows.register("first", (context) => script.shift()?.(context));
    await run([late("first", { id: "pay", map: { over: [1] } })]);
    await rerun();
    expect(await rerun()).toEqual({ status: "completed", keys: 1 });
  });

  it("an inherited key is not used again once it is undone, not even by a retry", async () => {
    const { keys, run, rerun } = await shop(refused, hangs);
    await run([{ ...late({ id: "pay", undo: "echo" }, "forever"), ...RETRY }]);
    await rerun();
    expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 1, 1, 3]);
  });

  it.each<[RerunOptions, readonly StepDefinition[]]>([
    [{ from: "pay" }, []],
    [{ variables: { cents: 6 } }, []],
    [{}, [REVERSE]],
  ])("the steps get new keys with the options %j and the successors %j", async (options, successors) => {
    const { run, rerun } = await shop(hangs);
    await run([late("pay"), ...successors]);
    expect(await rerun(options)).toEqual({ status: "completed", keys: 2, named: ["pay"] });
  });
});

it.each(["stop", "crash"])("keeps the key of a step that a %s has interrupted", async (how) => {
  const { flows, world, a, b, pay, keys } = await shop(hangs, refused);
  const id = await flows.start([{ id: "pay" }]);
  await world.run(100);
  if (how === "crash") world.kill(a);
  else await world.settle(a.stop());
  const next = settling(world, workflows(b, { executors: { pay } }));
  await expect(next.result(id)).rejects.toMatchObject({ failure: { code: "ECONNREFUSED" } });
  await next.rerun(id);
  await next.result(id);
  expect(keys).toEqual([keys[0], keys[0], keys[0]]);
});

it("keeps the key of a step whose task has died of interruptions", async () => {
  const { flows, world, a, b, ended } = await orchestrated({}, { tasks: { interruptionsMax: 1 } });
  const pay = vi.fn<Executor>().mockImplementationOnce(hangs).mockImplementationOnce(hangs);
  await world.settle(workSteps(b, { pay }, { capabilities: ["bank"] }));
  const id = await flows.start([{ id: "pay", needs: ["bank"] }]);
  await world.run(100);
  world.kill(b);
  const c = world.node({ path: "shop.c" });
  await world.settle(c.start());
  await world.settle(workSteps(c, { pay }, { capabilities: ["bank"] }));
  await world.until(() => pay.mock.calls.length === 2);
  world.kill(c);
  await world.settle(workSteps(a, { pay }, { capabilities: ["bank"] }));
  expect((await ended(id)).steps["pay"]?.error?.code).toBe("TASK_FAILED");
  await flows.rerun(id);
  await flows.result(id);
  const keys = pay.mock.calls.map(([{ idempotencyKey }]) => idempotencyKey);
  expect(keys).toEqual([keys[0], keys[0], keys[0]]);
});

it("keeps the key of a step whose worker was lost", async () => {
  const { flows, world, a, b, pay, ended, rerun } = await shop(hangs, refused);
  await flows.start([{ id: "pay", needs: ["bank"] }], { id: "order" });
  await world.run(100);
  world.kill(b);
  await world.settle(workSteps(a, { pay }, { capabilities: ["bank"] }));
  await ended("order");
  expect(await rerun()).toEqual({ status: "completed", keys: 1 });
});

it.each([
  ["TASK_FAILED", RETRY],
  ["TIMED_OUT", {}],
])("recovers a step whose task is dead, after %s", async (code, retry) => {
  const { flows, world, a, b, run, rerun } = await shop();
  let calls = 0;
  const call = async (): Promise<void> => {
    calls += 1;
    if (calls > 1) return;
    await new Promise<void>((resolve) => world.clock.setTimeout(resolve, 1_500));
    throw Object.assign(new Error("lost"), { code: "ECONNRESET" });
  };
  await world.settle(tasks(b).work({ call }));
  flows.register(
    "await",
    async ({ idempotencyKey: id }) => (await tasks(a).create({ id, type: "call", retry: { maxAttempts: 1 } })).result,
  );
  const { steps } = await run([{ ...PAY, ...retry, type: "await" }]);
  expect(steps["pay"]?.error?.code).toBe(code);
  await world.run(1_000);
  expect(await rerun()).toMatchObject({ status: "completed", named: ["pay"] });
});
