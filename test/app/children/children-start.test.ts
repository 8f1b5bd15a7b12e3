/** What a replica's children can use while they start, and what waits for them. */
import { createMachine, fromCallback, fromPromise, setup } from "xstate";
import { expect, expectTypeOf, it } from "vitest";
import { actorKind, type App, fromTask, operation, startApp, task } from "../../../src/app.js";
import { createNode, executable, type StartContext } from "../../../src/index.js";
import { testApp, type TestAppOptions } from "../../../src/testing/index.js";
import { recorder } from "../shop.js";

const render = task("render", operation<undefined, string>());

function kindThatInvokes(name: string, work: () => Promise<unknown>) {
  const states = { working: { invoke: { src: fromPromise(work), onDone: "done", onError: "failed" } } };
  return actorKind(name, createMachine({ initial: "working", states: { ...states, done: {}, failed: {} } }));
}

/** A child whose start awaits `load`. */
function loading(load: () => Promise<unknown>, id = "cache") {
  const start = async ({ path, transport, clock }: StartContext) => {
    await load();
    return createNode({ path, transport, clock });
  };
  return { id, start };
}

const statesOf = ({ node }: App) => node.whichChildren().map(({ state, generation }) => `${state} ${generation}`);

describeStarts("startApp", (options) => startApp({ ...options, storage: "memory" }));
describeStarts("testApp", testApp);

function describeStarts(name: string, start: (options: Omit<TestAppOptions, "nats">) => Promise<App>): void {
  it(`${name} calls the function once, with the application that it returns`, async () => {
    const given: App[] = [];
    const children = (app: App) => (given.push(app), [loading(() => app.store.put("loaded", true))]);
    await using app = await start({ name: "shop", children });
    expect(given).toHaveLength(1);
    expect(given[0]).toBe(app);
    expect(statesOf(app)).toEqual(["running 1"]);
  });

  it.each([false, true])(`${name} lets a start await a task, a run and an actor (critical: %s)`, async (critical) => {
    const job = kindThatInvokes("job", async () => {});
    const results: unknown[] = [];
    const load = async ({ tasks, workflows, actors }: App) => {
      results.push(await (await tasks.create(render, undefined)).result);
      results.push((await workflows.run("warm")).status);
      await actors.of(job).create("a");
      results.push((await actors.of(job).until("a", "done")).value);
    };
    await using app = await start({
      name: "shop",
      actors: [job],
      tasks: render.handler(() => "pdf"),
      workflows: { definitions: [{ name: "warm", steps: [{ id: "fill" }] }], executors: { fill: () => 1 } },
      children: (own) => [{ ...loading(() => load(own)), critical }],
    });
    expect(results).toEqual(["pdf", "completed", "done"]);
    expect(statesOf(app)).toEqual(["running 1"]);
    expect(app.health.ready).toBe(true);
  });

  it.each([false, true])(`${name} holds work that a running sibling creates (sibling first: %s)`, async (isFirst) => {
    const order: string[] = [];
    let created = 0;
    const invoice = kindThatInvokes("invoice", async () => order.push("invocation"));
    const consume = async ({ actors, tasks }: App) => {
      await actors.of(invoice).create(`i${created}`);
      void (await tasks.create(render, undefined)).result.then(() => {});
      created++;
    };
    const feed = (app: App) =>
      createMachine({
        initial: "reading",
        states: {
          reading: { invoke: { src: fromPromise(() => consume(app)), onDone: "pausing" } },
          pausing: { after: { 0: { target: "reading", guard: () => created < 3 } } },
        },
      });
    const ready = () => created === 3 && order.push("ready") > 0;
    const pdf = { id: "pdf", start: executable(process.execPath, ["-e", "setInterval(() => {}, 1000)"], { ready }) };
    await using app = await start({
      name: "shop",
      actors: [invoice],
      tasks: render.handler(() => String(order.push("task"))),
      children: (own) => {
        const children = [{ id: "feed", machine: feed(own), singleton: true }, pdf];
        return isFirst ? children : children.toReversed();
      },
    });
    await Promise.all([0, 1, 2].map((n) => app.actors.of(invoice).until(`i${n}`, "done")));
    expect(order[0]).toBe("ready");
    expect(order.filter((each) => each === "invocation")).toHaveLength(3);
  });
}

it("holds tasks while a start only calls an actor", async () => {
  const order: string[] = [];
  const job = kindThatInvokes("job", async () => order.push("invocation"));
  const load = async ({ actors, tasks }: App) => {
    await tasks.create(render, undefined, { id: "t" });
    await actors.of(job).create("a");
    await actors.of(job).until("a", "done");
    order.push((await tasks.explain("t")).state);
  };
  const tasks = render.handler(() => "pdf");
  await using app = await testApp({
    name: "shop",
    actors: [job],
    tasks,
    children: (own) => [loading(() => load(own))],
  });
  expect(order).toEqual(["invocation", "waiting"]);
  expect(await app.tasks.result("t")).toBe("pdf");
});

it("runs the task of an actor that a start awaits", async () => {
  const machine = setup({ actors: { render: fromTask(render) } }).createMachine({
    initial: "working",
    states: { working: { invoke: { src: "render", input: undefined, onDone: "done" } }, done: {} },
  });
  const job = actorKind("job", machine);
  const load = ({ actors }: App) =>
    actors
      .of(job)
      .create("a")
      .then(() => actors.of(job).until("a", "done"));
  const tasks = render.handler(() => "pdf");
  await using app = await testApp({
    name: "shop",
    actors: [job],
    tasks,
    children: (own) => [loading(() => load(own))],
  });
  expect(statesOf(app)).toEqual(["running 1"]);
});

it("runs what the awaited work awaits in turn, also for a nested child", async () => {
  let shop!: App;
  const job = kindThatInvokes("job", async () => {});
  const tasks = render.handler(async () => {
    await shop.actors.of(job).create("a");
    return JSON.stringify((await shop.actors.of(job).until("a", "done")).value);
  });
  const children = [loading(async () => (await shop.tasks.create(render, undefined)).result)];
  await using app = await testApp({
    name: "shop",
    actors: [job],
    tasks,
    children: (own) => {
      shop = own;
      return [
        { id: "caches", start: ({ path, transport, clock }) => createNode({ path, transport, clock, children }) },
      ];
    },
  });
  expect(statesOf(app)).toEqual(["running 1"]);
});

it("starts the children of a function in order if the strategy asks for it, and stops them in reverse", async () => {
  const order: string[] = [];
  const child = (id: string) => {
    const src = fromCallback(() => (order.push(`start ${id}`), () => order.push(`stop ${id}`)));
    return { id, machine: createMachine({ invoke: { src } }) };
  };
  const app = await testApp({
    name: "shop",
    parts: { node: { supervision: { strategy: "rest_for_one" } } },
    children: ({ store }) => [
      loading(() => store.put("a", 1).then(() => order.push("loaded"))),
      child("b"),
      child("c"),
    ],
  });
  await app.stop();
  expect(order).toEqual(["loaded", "start b", "start c", "stop c", "stop b"]);
});

it("names what is wrong with the function's result", async () => {
  const start = (children: unknown) => testApp({ name: "shop", children: children as [] });
  await expect(start(async () => [])).rejects.toThrow(
    /children must be a function that returns a list, and is not async/,
  );
  await expect(start(() => Promise.reject(new Error("no licence")))).rejects.toMatchObject({ option: "children" });
  await expect(start(() => [{ id: "a", start: 1 }])).rejects.toMatchObject({ option: "children[0].start" });
  await expect(start(() => JSON.parse("{") as [])).rejects.toThrow(SyntaxError);
});

it("names a critical child of a function that cannot start", async () => {
  const children = () => [{ id: "pdf", critical: true, start: () => Promise.reject(new Error("no licence")) }];
  const start = testApp({ name: "shop", children, startTimeoutMs: 2_000, logger: recorder().logger });
  await expect(start).rejects.toThrow(/its critical child pdf does not start.*no licence/);
});

it("infers the types inside the function", async () => {
  await using shop = await startApp({
    name: "shop",
    storage: "memory",
    children: (app) => {
      expectTypeOf(app).toEqualTypeOf<App>();
      return [
        { id: "a", restart: "transient", start: ({ path, transport }) => createNode({ path, transport }) },
        { id: "b", machine: createMachine({}), singleton: true, input: ({ token }) => token.toFixed() },
      ];
    },
  });
  expect(statesOf(shop)).toEqual(["running 1", "running 1"]);
});
