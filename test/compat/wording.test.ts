/** Decisions are the same when our messages are reworded. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { NodeFactory } from "fractal-tree";
import { describe, expect, it, vi } from "vitest";
import { setup } from "xstate";
import type { rewordSilence } from "../../src/cli/storage.js";
import { commandText, type withCommands } from "../../src/cli/terminal/advice.js";
import type { Node } from "../../src/index.js";
import type { RunningWorkstream } from "../../src/services.js";
import type { isGivenUpError } from "../../src/workflows/held/owners.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { forever, logbook, World } from "../tree/node/kit.js";
import { settling } from "../workflows/kit.js";
import { filesIn, folderWith } from "../workstreams/kit.js";
import type { Release } from "./entry-points.js";
import { loadRelease } from "./releases.js";
import { loadReworded } from "./reworded-build.js";
import { startShop } from "./stored/stored-app.js";

interface Readers {
  readonly rewordSilence: typeof rewordSilence;
  readonly withCommands: typeof withCommands;
  readonly isGivenUpError: typeof isGivenUpError;
}

const FILES = ["index", "app", "services", "workflows", "cli/storage", "cli/terminal/advice", "workflows/held/owners"];
const reworded = await loadReworded<Release & Readers>(FILES.map((name) => `src/${name}.ts`));
const current = await loadRelease("current");
const GPU = { capabilities: ["gpu"] };
const STEP = { id: "render", needs: ["gpu"] };

describe("a step at a worker, with reworded messages,", () => {
  async function setUp(render: () => unknown) {
    const world = new World();
    const start = async (path: string, more = {}): Promise<Node> => {
      const node = reworded.createNode({
        path,
        logger: logbook().logger,
        clock: world.clock,
        transport: world.process().transport,
        ...more,
      });
      await world.settle(node.start());
      await world.settle(node.until("SYNCHRONIZED"));
      return node;
    };
    await start("shop", reworded.hosting(reworded.memoryLog({ clock: world.clock })));
    const flows = settling(world, reworded.workflows(await start("shop.a")));
    const host = world.process();
    const worker = await start("shop.b", { transport: host.transport });
    await world.settle(reworded.workSteps(worker, { render }, { ...GPU, slots: 2 }));
    const stepAfter = async (ms: number) => {
      await world.run(ms);
      return (await flows.get("r")).steps["render"];
    };
    return { flows, host, stepAfter };
  }

  it("is unrunnable while no worker can run it", async () => {
    const { flows, stepAfter } = await setUp(forever);
    await flows.start([{ ...STEP, needs: ["tpu"] }], { id: "r" });
    expect(await stepAfter(300)).toMatchObject({ status: "unrunnable", reason: expect.stringContaining("tpu") });
  });

  it("counts the loss of its only worker as an interruption", async () => {
    const { flows, host, stepAfter } = await setUp(forever);
    await flows.start([STEP], { id: "r" });
    await stepAfter(300);
    host.kill();
    expect(await stepAfter(60_000)).toMatchObject({ interruptions: 1, failures: 0 });
  });

  it("is pending again after a pause while it is snoozed", async () => {
    const { flows, stepAfter } = await setUp(() => Promise.reject(reworded.snooze(60_000)));
    await flows.start([STEP], { id: "r" });
    await stepAfter(300);
    await flows.pause("r");
    expect(await stepAfter(2_000)).toMatchObject({ status: "pending" });
  });

  it("does not run again after a result that is too large", async () => {
    const render = vi.fn<() => string>(() => "x".repeat(100_000));
    const { flows, stepAfter } = await setUp(render);
    await flows.start([{ ...STEP, retry: {} }], { id: "r" });
    expect(await stepAfter(5_000)).toMatchObject({ status: "failed", error: { code: "RESULT_TOO_LARGE" } });
    expect(render).toHaveBeenCalledOnce();
  });

  it("waits for its timed-out handler before a retry", async () => {
    const render = vi.fn<() => unknown>(forever);
    const { flows, stepAfter } = await setUp(render);
    await flows.start([{ ...STEP, timeoutMs: 100, retry: { maxAttempts: 2, initialDelayMs: 1 } }], { id: "r" });
    expect(await stepAfter(3_000)).toMatchObject({ status: "running", failures: 0 });
    expect(render).toHaveBeenCalledOnce();
    await stepAfter(15_000);
    expect(render).toHaveBeenCalledTimes(2);
  });
});

it("retries a failed merge with reworded messages", async () => {
  const target = await folderWith({ x: "old" });
  const storage = `file:${await folderWith()}`;
  const edit = async (stream: RunningWorkstream): Promise<void> => {
    await stream.writeFile("x", "new");
    await writeFile(join(target, "x"), "edited");
  };
  const open = async (node: Node) => {
    await reworded.workstreams(node).work({ edit });
    return reworded.workstreams(node).open("g", { target, streams: [{ id: "edit" }] });
  };
  {
    await using app = await startShop(reworded, storage, {});
    await expect((await open(app.node)).converge()).rejects.toMatchObject({ status: { state: "failed" } });
  }
  await using app = await startShop(reworded, storage, {});
  const group = await open(app.node);
  await writeFile(join(target, "x"), "old");
  await group.retryMerge();
  await group.converge();
  expect(await filesIn(target)).toEqual({ x: "new" });
});

describe("with reworded messages", () => {
  it("the command line recognizes a root that has never answered", async () => {
    await using node = reworded.createNode({ path: "shop.a", transport: reworded.memoryTransport() });
    await node.start();
    const error = await node.until("SYNCHRONIZED", { timeoutMs: 1 }).catch((thrown: unknown) => thrown);
    reworded.rewordSilence(error, 1);
    expect(error).toMatchObject({ message: "no replica has answered within 1 ms" });
  });

  it("the error of a schedule's option keeps its problem", async () => {
    const schedules = { nightly: { everyMs: -1, task: { type: "report" } } };
    await expect(startShop(reworded, "memory", { schedules })).rejects.toThrow(
      /^schedules.nightly.everyMs has to be [^:]*: got -1$/,
    );
  });

  it("an actor's explanation names the run to repair, and has a short summary", async () => {
    const { actorKind, fromWorkflow, operation, stepType, workflow } = reworded;
    const hold = stepType("hold", operation<void, void>());
    const broken = stepType("broken", operation<void, void>());
    const payout = workflow("payout", operation<object, void>())
      .step("a", hold, { undo: broken })
      .step("b", broken, { dependencies: ["a"] })
      .build();
    const machine = setup({ actors: { payout: fromWorkflow(payout) } }).createMachine({
      invoke: { src: "payout", input: {} },
    });
    const order = actorKind("order", machine, { retry: { maxAttempts: 1 } });
    const failure = new reworded.HandlerError("DECLINED", { retryable: false });
    const executors = { ...hold.implement(() => {}), ...broken.implement(() => Promise.reject(failure)) };
    await using app = await startShop(reworded, "memory", {
      actors: [order],
      workflows: { definitions: [payout], executors },
    });
    const orders = app.actors.of(order);
    await orders.create("o");
    await orders.until("o", ({ status }) => status === "paused");
    const { summary, shortSummary, invocations } = await orders.explain("o");
    const { id, explanation = "", remedy } = invocations[0]?.handoff ?? {};
    expect(reworded.withCommands(explanation, "another", remedy)).toContain(commandText("run", "retry-undo", id ?? ""));
    expect(summary).toContain("Its workflow payout");
    expect(shortSummary).toMatch(/^It is paused(?!.*Its workflow)/);
  });

  it("a bulk retry recognizes a run that was given up", async () => {
    await using app = await startShop(reworded, "memory", { workflows: {} });
    const flows = app.workflows;
    await flows.start([{ id: "child", workflow: { steps: [{ id: "nap", sleep: 3_600_000 }] } }], { id: "r" });
    await eventually(async () => expect(await flows.list({ parent: "r" })).toHaveLength(1));
    const id = (await flows.list({ parent: "r" }))[0]?.id ?? "";
    await flows.cancel("r");
    await Promise.allSettled([flows.result("r"), flows.result(id)]);
    await expect(flows.rerun(id)).rejects.toSatisfy(reworded.isGivenUpError);
  });
});

it("a singleton's alias is resolved with reworded messages", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const options = { name: "shop", storage: postgres.connectionString, logger: "silent" } as const;
  const start: NodeFactory = ({ path, transport }) =>
    current.createNode({ path, transport, commands: { ping: () => 1 } });
  await using root = await reworded.startApp(options);
  await using _ = await current.startApp({ ...options, children: [{ id: "feed", singleton: true, start }] });
  await using web = await current.startApp(options);
  expect(root.isRoot).toBe(true);
  expect(await web.node.call("shop.feed", "ping")).toBe(1);
  await expect(web.node.call("shop.fead", "ping")).rejects.toMatchObject({ code: "UNKNOWN_CHILD", details: undefined });
});
