/** Orders that wait for a task, a run or a post, on a host that a test can stop, freeze or restore from a backup. */
import { vi } from "vitest";
import { type AnyEventObject, assign, createMachine, spawnChild } from "xstate";
import {
  type ActorHostOptions,
  type ActorKindOptions,
  actorKind,
  actors,
  enqueueTask,
  fromTask,
  fromWorkflow,
} from "../../../src/actors.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import type { ActorState, Commit, ShardStore } from "../../../src/actors/state/state.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { createNode, memoryLog, operation } from "../../../src/index.js";
import { hosting, task, tasks } from "../../../src/services.js";
import { stepType, workflow, workflows } from "../../../src/workflows.js";
import { Cluster } from "../cluster/kit.js";
import { MemoryInbox } from "../memory-inbox.js";

export const LIMIT_MS = 20_000;
export const SERVICES = ["task", "run"] as const;

/** The input says how long the work takes. */
const charge = task("charge", operation<{ ms: number }, void>());
const newsletter = task("newsletter", operation<{ ms: number }, void>());
const pack = stepType("pack", operation<number, void>());
const shipping = workflow("shipping", operation<{ ms: number }, void>())
  .step("pack", pack, ({ variable }) => ({ input: variable("ms") }))
  .build();
const LOGIC = {
  task: fromTask(charge),
  run: fromWorkflow(shipping),
  mail: fromTask(newsletter),
  picky: fromTask(charge, { ifUnrunnable: "refuse", needs: { gpu: true } }),
};

/** The events `task`, `run` and `post` begin a wait with a time limit, and `bare` one without a limit or `onError`. */
function orderKind(options: ActorKindOptions, isBroken: () => boolean) {
  const input = ({ event }: { readonly event: AnyEventObject }): object => ({ ms: event["ms"] });
  const note = (what?: string) =>
    assign(({ context, event }) => ({ seen: [...context["seen"], what ?? event["what"] ?? event["actorId"]] }));
  const leave = (what: string) => ({ target: "#order.idle", actions: note(what) });
  const after = { [LIMIT_MS]: leave("timeout") };
  const limited = (src: string) => ({ invoke: { src, input, onDone: leave("done"), onError: leave("error") }, after });
  const sources = Object.keys(LOGIC);
  const bare = sources.map((src) => [`bare-${src}`, { invoke: { src, input, onDone: leave("done") } }]);
  const check = assign(() => {
    if (isBroken()) throw new Error("it is broken");
    return {};
  });
  const config = {
    id: "order",
    context: { seen: [] },
    initial: "idle",
    states: { idle: {}, task: limited("task"), run: limited("run"), post: { after }, ...Object.fromEntries(bare) },
    on: {
      task: ".task",
      run: ".run",
      post: ".post",
      bare: sources.map((src) => ({ guard: ({ event }: never) => event["src"] === src, target: `.bare-${src}` })),
      spawn: sources.map((src) => ({
        guard: ({ event }: never) => event["src"] === src,
        actions: spawnChild(src, { id: src, input }),
      })),
      enqueue: Object.entries({ task: charge, mail: newsletter }).map(([src, declared]) => ({
        guard: ({ event }: never) => event["src"] === src,
        actions: enqueueTask(
          declared,
          ({ event }) => ({ ms: event["ms"] }),
          ({ event }) => event["options"],
        ),
      })),
      paid: leave("paid"),
      note: { actions: [check, note()] },
      "xstate.done.actor.*": { actions: note() },
    },
  };
  const machine = createMachine(config as never, { actors: LOGIC });
  return actorKind("order", machine, { idleMs: 10, retry: { maxAttempts: 1 }, ...options });
}

export interface ShopOptions {
  readonly kind?: ActorKindOptions;
  readonly host?: Omit<ActorHostOptions, "state">;
  readonly tasks?: NonNullable<Parameters<typeof hosting>[1]>["tasks"];
}

export async function startShop({ kind: kindOptions = {}, host, tasks: limits = {} }: ShopOptions = {}) {
  const cluster = new Cluster();
  const { world } = cluster;
  world.kill("shop");
  world.process("shop", (here) =>
    createNode({ path: "shop", ...here, ...hosting(memoryLog({ clock: here.clock }), { tasks: limits }) }),
  );
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const inbox = new MemoryInbox(1);
  const commits: Commit[] = [];
  const state = { tables: memoryActors(), hosts: 0, isBroken: false, started: [] as string[] };
  const kind = orderKind(kindOptions, () => state.isBroken);

  const worker = cluster.node("worker");
  await cluster.settle(worker.until("SYNCHRONIZED"));
  const perform = (id: string, ms: number, signal: AbortSignal): Promise<void> => {
    state.started.push(id);
    return sleep(worker.clock, ms, signal);
  };
  const executors = pack.implement(({ input, signal }) => perform("run", input, signal));
  const flows = workflows(worker, { executors, onError: () => {} });
  const handler = charge.handler(({ id, input, signal }) => perform(id, input.ms, signal));
  await cluster.settle(tasks(worker).work(handler, { slots: 10 }));
  const orders = actors(cluster.client()).of(kind);

  const withPosts = (store: ShardStore, name: string): ShardStore => {
    const claim = { shard: 0, clock: world.host(name).clock, ended: store.ended };
    const posts = inbox.of({ ...claim, request: async (work) => work() });
    const commit = store.commit.bind(store);
    const record: ShardStore["commit"] = async (changes) => {
      const outcome = await commit(changes);
      if (outcome.status === "committed") inbox.committed(0, changes);
      if (outcome.status === "committed") commits.push(changes);
      return outcome;
    };
    return Object.assign(store, { posts, commit: record });
  };
  const connect = (name: string): ActorState => ({
    ...state.tables,
    open: async (...args) => {
      const store = await state.tables.open(...args);
      return { ...store, identity: "shop", claim: async (shard) => withPosts(await store.claim(shard), name) };
    },
  });
  const hostName = (): string => `host-${state.hosts}`;
  const startHost = async (): Promise<void> => {
    state.hosts++;
    const node = cluster.node(hostName(), { logger });
    await cluster.settle(node.until("SYNCHRONIZED"));
    workflows(node, { runsMax: 0, onError: () => {} });
    await cluster.settle(actors(node).host([kind], { ...host, state: connect(hostName()) }));
  };
  await startHost();

  return {
    cluster,
    world,
    flows,
    orders,
    state,
    queue: tasks(worker),
    worker,
    hostName,
    startHost,
    stopHost: () => cluster.settle(world.node(hostName()).stop()),
    warnings: (event: string) => logger.warn.mock.calls.filter(([fields]) => fields.event === event).length,
    post: (event: AnyEventObject, id = "o") => inbox.post("order", id, event, Math.floor(worker.clock.wallNow())),
    async send(this: void, event: AnyEventObject, id = "o"): Promise<void> {
      await cluster.settle(orders.create(id));
      await cluster.settle(orders.send(id, event));
    },
    /** What the actor has applied after this time. */
    async seen(this: void, afterMs = 5_000, id = "o"): Promise<unknown> {
      await world.run(afterMs);
      return (await cluster.settle(orders.get(id)))?.context["seen"];
    },
    /** Returns a function that puts the actors back as they are now. No host may run then. */
    backUp(this: void): () => Promise<void> {
      const saved = [...commits];
      return async () => {
        state.tables = memoryActors();
        const store = await state.tables.open("order");
        // As on a real storage, a later claim has a higher token than any that the backup has missed.
        for (let count = 0; count < 100; count++) await store.claim(0);
        const claim = await store.claim(0);
        for (const commit of saved) await claim.commit(commit);
      };
    },
  };
}
