/** User code that reads an `AsyncLocalStorage` gets its own caller's value or none, on every storage and transport. */
import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createNode, machineAt, memoryTransport, type NodeFactory } from "fractal-tree";
import { actorKind, type App, type AppOptions, liveKind, startApp } from "fractal-tree/app";
import { workstreams } from "fractal-tree/services";
import { item, serveSteps, workSteps } from "fractal-tree/workflows";
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { type AnyEventObject, assign, createMachine, fromPromise } from "xstate";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS, PATIENTLY } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const USERS = ["ada", "bob", "cy", "dee"];
const user = new AsyncLocalStorage<unknown>();
let readings: { readonly where: string; readonly owner: unknown; readonly seen: unknown }[] = [];

beforeEach(() => {
  readings = [];
});

/** Notes what code sees that runs for `owner`. */
function read(where: string, owner: unknown): true {
  readings.push({ where, owner, seen: user.getStore() });
  return true;
}

/** As a handler does that signs its user in with `enterWith`. */
async function handle(where: string, owner: unknown): Promise<void> {
  read(where, owner);
  user.enterWith(owner);
  await nextTurn();
}

const asEach = (act: (name: string) => Promise<unknown>): Promise<unknown> =>
  Promise.all(USERS.map((name) => user.run(name, act, name)));

const seenAt = (place: string): unknown[] => readings.filter(({ where }) => where === place).map(({ seen }) => seen);

/** Waits until each place has run for every user, and returns the readings of another's value. */
async function leaksAt(...places: readonly string[]): Promise<unknown[]> {
  for (const place of places) await vi.waitUntil(() => seenAt(place).length >= USERS.length, PATIENTLY);
  return readings.filter(({ owner, seen }) => seen !== undefined && seen !== owner);
}

/** Runs its callers' jobs one after another. */
const machine = createMachine({
  context: { jobs: [] as unknown[], done: 0 },
  initial: "idle",
  on: {
    add: {
      guard: ({ event }) => read("guard", event["name"]),
      actions: [
        assign({ jobs: ({ context, event }) => read("assign", event["name"]) && [...context.jobs, event["name"]] }),
        ({ event }) => read("action", event["name"]),
      ],
    },
    news: { actions: () => read("member", null) },
  },
  states: {
    idle: { always: { guard: ({ context }) => context.done < context.jobs.length, target: "busy" } },
    busy: {
      invoke: {
        src: fromPromise(({ input }) => nextTurn(read("promise", input))),
        input: ({ context }) => context.jobs[context.done],
        onDone: { target: "idle", actions: assign({ done: ({ context }) => context.done + 1 }) },
      },
    },
  },
});
const IN_MACHINE = ["guard", "assign", "action", "promise"];
const add = (name: string): AnyEventObject => ({ type: "add", name });

/** The first caller's event takes longest, so the others wait behind it. */
async function validate(given: unknown): Promise<{ value: AnyEventObject }> {
  const value = given as AnyEventObject;
  read("schema", value["name"]);
  if (value["name"] === USERS[0]) await nextTurn();
  return { value };
}
const events = { "~standard": { version: 1, vendor: "test", validate } } as const;
const DURABLE = [actorKind("plain", machine), actorKind("checked", machine, { events })] as const;
const LIVE = [liveKind("plain-live", machine), liveKind("checked-live", machine, { events })] as const;

const handlerOf = (where: string) => (work: { readonly input: unknown }) => handle(where, work.input);

describe.each(["memory", "PostgreSQL", "NATS"])("with %s", (backend) => {
  const opened: AsyncDisposable[] = [];
  let app: App;
  /** Another replica, except in memory. */
  let peer: App;

  function keep<Resource extends AsyncDisposable>(resource: Resource): Resource {
    opened.unshift(resource);
    return resource;
  }

  async function openBackend(): Promise<Pick<AppOptions, "storage" | "nats">> {
    if (backend === "memory") return { storage: "memory" };
    if (backend === "NATS") return { storage: "jetstream", nats: keep(await startNatsServer({ jetstream: true })).url };
    return { storage: keep(await startPostgres(await findPostgres())).connectionString };
  }

  beforeAll(async () => {
    const options = { name: "shop", logger: "silent", failoverMs: PATIENCE_MS, ...(await openBackend()) } as const;
    const executors = {
      local: handlerOf("local"),
      mapped: handlerOf("mapped"),
      undo: ({ runId }: { readonly runId: string }) => handle("undo", runId),
      fail: () => Promise.reject(Object.assign(new Error("no courier"), { isFinal: true })),
    };
    const work = { actors: DURABLE, tasks: { mail: handlerOf("task") }, workflows: { executors } };
    await user.run("the request that starts the application", async () => {
      app = keep(await startApp({ ...options, ...work }));
      peer = backend === "memory" ? app : keep(await startApp(options));
      serveSteps(peer.node, { node: handlerOf("node") });
      await workSteps(peer.node, { needs: handlerOf("needs") });
      await workstreams(peer.node).work({ stream: handlerOf("stream") });
    });
  });

  afterAll(async () => {
    for (const resource of opened) await resource[Symbol.asyncDispose]();
  });

  test("a task sees no other caller", async () => {
    await asEach((input) => app.tasks.create({ type: "mail", input }));
    expect(await leaksAt("task")).toEqual([]);
  });

  test("a schedule's task sees no other caller", async () => {
    await asEach((input) => app.schedules.declare(input, { cron: "0 0 29 2 *", task: { type: "mail", input } }));
    await asEach((name) => app.schedules.runNow(name));
    expect(await leaksAt("task")).toEqual([]);
  });

  test("no kind of step sees another caller", async () => {
    await asEach((input) => {
      const steps = [
        { id: "local", input, undo: "undo" },
        { id: "node", input, node: peer.node.path },
        { id: "needs", input, needs: [] },
        { id: "mapped", input: item(), map: { over: [input] } },
      ];
      return app.workflows.start([...steps, { id: "fail", dependencies: steps.map(({ id }) => id) }], { id: input });
    });
    expect(await leaksAt("local", "node", "needs", "mapped", "undo")).toEqual([]);
  });

  test("a workstream sees no other caller", async () => {
    await asEach((input) => workstreams(app.node).open(input, { streams: [{ id: "stream", input }] }));
    expect(await leaksAt("stream")).toEqual([]);
  });

  describe.each(["same", "other"])("called from the %s replica", (id) => {
    const caller = (): App => (id === "same" ? app : peer);

    test.for(DURABLE)("the actor $name and its watchers see no other caller", async (kind) => {
      const actors = caller().actors.of(kind);
      await actors.create(id);
      const watched = asEach((name) => actors.until(id, ({ context }) => read("until", name) && context.done === 8));
      await asEach((name) => actors.send(id, add(name)));
      await asEach((name) => actors.send(id, add(name), { create: {} }));
      await watched;
      expect(await leaksAt(...IN_MACHINE)).toEqual([]);
    });

    test.for(LIVE)("the actor $name and its watchers see no other caller", async (kind) => {
      await using actor = await user.run("starter", () => app.live.of(kind).start(id));
      const actors = caller().live.of(kind);
      const watched = asEach((name) => actors.until(id, ({ context }) => read("until", name) && context.done === 8));
      await asEach((name) => actors.send(id, add(name)));
      await asEach((name) => actor.send(add(name)));
      await watched;
      expect(await leaksAt(...IN_MACHINE)).toEqual([]);
    });

    test("a member of a room does not see who broadcasts", async () => {
      await using member = await app.live.of(LIVE[0]).start("member");
      await user.run("joiner", () => member.join(id));
      const room = caller().live.of(LIVE[0]).room(id);
      await vi.waitUntil(async () => (await room.members()).length === 1, PATIENTLY);
      await asEach(() => room.broadcast({ type: "news" }));
      expect(await leaksAt("member")).toEqual([]);
    });
  });

  test.for(DURABLE)("the idle actor $name sees its only caller in the same replica", async (kind) => {
    const actors = app.actors.of(kind);
    await actors.create("own");
    await user.run("ada", () => actors.send("own", add("ada")));
    await user.run("bob", () => actors.send("own", add("bob"), { create: {} }));
    await user.run("cy", () => actors.until("own", ({ context }) => read("until", "cy") && context.done === 2));
    expect(seenAt("assign")).toEqual(["ada", "bob"]);
    expect(seenAt("until")).toContain("cy");
  });

  test.for(LIVE)("the idle actor $name sees its only caller in the same replica", async (kind) => {
    const actors = app.live.of(kind);
    await using _ = await actors.start("own");
    await user.run("ada", () => actors.send("own", add("ada")));
    await user.run("cy", () => actors.until("own", ({ context }) => read("until", "cy") && context.done === 1));
    expect([...seenAt("assign"), ...seenAt("promise")]).toEqual(["ada", "ada"]);
    expect(seenAt("until").at(-1)).toBe("cy");
  });

  test("a caller keeps its own value after a call", async () => {
    await asEach(async (input) => {
      const { result } = await app.tasks.create({ type: "mail", input });
      await result;
      expect(user.getStore()).toBe(input);
    });
  });
});

describe("a node", () => {
  test.for([1, 10])("with a concurrency of %i keeps a handler's value from the next", async (concurrency) => {
    const commands = { greet: (name: string) => handle("command", name) };
    await using node = createNode({ path: "shop", transport: memoryTransport(), commands, concurrency });
    await node.start();
    await asEach((name) => node.call("shop", "greet", name));
    expect(await leaksAt("command")).toEqual([]);
  });

  test("runs its machine and its listeners without another caller's value", async () => {
    await using node = createNode({ path: "shop", transport: memoryTransport(), machine });
    await user.run("starter", () => node.start());
    node.on("state.changed", () => read("listener", null));
    await asEach((name) => machineAt(node, "shop").send(add(name)));
    expect(await leaksAt(...IN_MACHINE)).toEqual([]);
  });

  test("gives the value around start() to the listeners during it, and to no later one", async () => {
    await using node = createNode({ path: "shop", transport: memoryTransport() });
    node.onStart("database", () => nextTurn());
    node.on("state.changed", () => handle("listener", "first"));
    node.on("state.changed", () => handle("listener", "second"));
    node.actor.subscribe(() => read("subscriber", null));
    const seen = (): unknown[] => ["listener", "subscriber"].flatMap((place) => [...new Set(seenAt(place))]);
    await user.run("starter", () => node.start());
    expect(seen()).toEqual(["starter", "starter"]);
    readings = [];
    await user.run("stopper", () => node.stop());
    expect(seen()).toEqual([undefined, undefined]);
  });

  test("starts one caller's child without another's value", async () => {
    await using node = createNode({ path: "shop", transport: memoryTransport() });
    await node.start();
    await asEach((id) =>
      node.startChild({
        id,
        start: ({ path, transport }) => read("starter", id) && createNode({ path, transport }),
      }),
    );
    expect(seenAt("starter")).toEqual(USERS);
  });

  test("starts a waiting child without the value of the caller whose child has failed", async () => {
    const supervision = { strategy: "one_for_all" } as const;
    await using node = createNode({ path: "shop", transport: memoryTransport(), supervision, logger: "silent" });
    await node.start();
    const start: NodeFactory = ({ id, path, transport }) => {
      read("starter", id);
      if (id === USERS[0]) throw new Error("no database");
      return createNode({ path, transport });
    };
    await asEach((id) => node.startChild({ id, start }).catch(String));
    expect(await leaksAt("starter")).toEqual([]);
  });

  test("keeps a value that authorize sets from the next call", async () => {
    const authorize = ({ name }: { readonly name: string }): boolean => {
      read("authorize", name);
      user.enterWith(name);
      return true;
    };
    const transport = memoryTransport();
    const commands = Object.fromEntries(USERS.map((name) => [name, () => name]));
    await using root = createNode({ path: "shop", transport, authorize });
    await using web = createNode({ path: "shop.web", transport });
    await using bank = createNode({ path: "shop.bank", transport, commands });
    for (const node of [root, web, bank]) await node.start();
    await asEach((name) => web.call("shop.bank", name, null));
    expect(await leaksAt("authorize")).toEqual([]);
  });
});

describe("the value around a start", () => {
  const leaf: NodeFactory = async ({ id, path, transport }) => {
    await handle("starter", id);
    return createNode({ path, transport, commands: { greet: () => read("command", null) } });
  };
  const branch: NodeFactory = ({ path, transport }) =>
    createNode({ path, transport, children: [{ id: "nested", start: leaf }] });
  const children = [
    { id: "first", start: leaf },
    { id: "branch", start: branch },
    { id: "last", start: leaf },
  ];

  test("reaches each child's first start, but no restart and no handler", async () => {
    const options = { path: "shop", transport: memoryTransport(), children, logger: "silent" } as const;
    await using node = user.run("creator", () => createNode(options));
    await user.run("starter", () => node.start());
    await node.until("SYNCHRONIZED");
    expect(seenAt("starter")).toEqual(Array(3).fill("starter"));
    await node.call("shop.first", "greet", null);
    expect(seenAt("command")).toEqual([undefined]);
    readings = [];
    node.fail("a test");
    await expect.poll(() => seenAt("starter")).toEqual(Array(3).fill(undefined));
  });

  test.for(["list", "function"])("reaches the children of startApp, given as a %s", async (form) => {
    const options = { name: "shop", storage: "memory", children: form === "list" ? children : () => children };
    await using _ = await user.run("starter", () => startApp(options));
    expect(seenAt("starter")).toEqual(Array(3).fill("starter"));
  });
});
