/** `history(id)` from a client, in virtual time. */
import { expect, it } from "vitest";
import { type AnyEventObject, assign, createActor, createMachine, fromPromise, raise } from "xstate";
import {
  type ActorHistoryOptions,
  actorKind,
  type ActorKindOptions,
  actors,
  type ActorState,
  type ActorView,
  sendToActor,
} from "../../../src/actors.js";
import { Cluster, listKind, range } from "./kit.js";

const fail = assign(() => {
  throw new Error("refused");
});
const config = {
  context: { last: null as unknown },
  initial: "open",
  on: {
    note: { actions: assign({ last: ({ event }: { event: AnyEventObject }) => event["card"] as unknown }) },
    tell: { actions: sendToActor("order", "a", { type: "note", card: "told" }) },
    remind: { actions: raise({ type: "note", card: "late" } as never, { delay: 10 }) },
    fail: { actions: fail },
    first: {},
  },
  states: {
    open: { on: { pay: "charging", wait: "stuck" } },
    charging: { invoke: { id: "charge", src: fromPromise(async () => 7), onDone: "declining" } },
    declining: { invoke: { id: "bank", src: fromPromise(() => Promise.reject(new Error("no"))), onError: "cooling" } },
    cooling: { after: { 1_000: "open" } },
    stuck: { after: { 1: { actions: fail } } },
  },
};

function kindOf(history: ActorHistoryOptions | undefined, options: ActorKindOptions = {}, version = "1") {
  const machine = createMachine({ ...config, version } as never);
  return actorKind("order", machine, { retry: { maxAttempts: 1 }, ...(history && { history }), ...options });
}

async function stage(history: ActorHistoryOptions = {}) {
  const cluster = new Cluster();
  const kind = kindOf(history);
  await cluster.host("one", [kind]);
  const orders = actors(cluster.client()).of("order");
  const settle = cluster.settle.bind(cluster);
  await settle(orders.create("a", { customer: "ada" }));
  const lines = async (id = "a", query = {}): Promise<string[]> =>
    (await settle(orders.history(id, query))).map(
      ({ revision, source, event }) => `${revision} ${source} ${event.type}`,
    );
  const pass = (ms: number): Promise<boolean> => cluster.world.until(() => false, { withinMs: ms });
  const replaceHost = async (next: ReturnType<typeof kindOf>): Promise<void> => {
    for (const host of cluster.hosts.values()) await settle(host.stop());
    await cluster.host(`next-${cluster.hosts.size}`, [next]);
  };
  return { orders, settle, lines, pass, replaceHost };
}

it("tells an ignored event from a handled one, whether a caller or an actor has sent it", async () => {
  const cluster = new Cluster();
  const offer = { actions: sendToActor("order", "a", { type: "accept" }) };
  const states = { offering: { on: { accept: "assigned", offer } }, assigned: {} };
  await cluster.host("one", [actorKind("order", createMachine({ initial: "offering", states }), { history: {} })]);
  const orders = actors(cluster.client()).of("order");
  await cluster.settle(Promise.all([orders.create("a"), orders.create("b")]));
  for (const id of ["b", "b"]) await cluster.settle(orders.send(id, { type: "offer" }));
  await cluster.settle(orders.until("a", ({ revision }: ActorView) => revision === 3));
  await cluster.settle(orders.send("a", { type: "accept" }));
  const { recentEvents } = await cluster.settle(orders.explain("a"));
  for (const steps of [await cluster.settle(orders.history("a")), recentEvents]) {
    expect(steps.map(({ source, isHandled }) => [source, isHandled])).toEqual([
      ["create", undefined],
      ["message", true],
      ["message", false],
      ["caller", false],
    ]);
  }
});

it("lists one entry for each revision, from every source", async () => {
  const { orders, settle, pass, replaceHost } = await stage();
  await settle(orders.send("a", { type: "pay", cents: 5 }));
  await pass(2_000);
  await settle(orders.create("b").then(() => orders.send("b", { type: "tell" })));
  await pass(1_000);
  await settle(orders.send("a", { type: "wait" }));
  await pass(1_000);
  await settle(orders.resume("a", { discard: true }));
  await replaceHost(kindOf({}, { migrate: (snapshot) => snapshot }, "2"));
  const { revision } = await settle(orders.send("a", { type: "unhandled" }));
  const entries = await settle(orders.history("a"));
  expect(entries.map((each) => each.revision)).toEqual(range(revision).map((place) => place + 1));
  expect(entries.map(({ source, event, value, version }) => [source, event, value, version])).toMatchObject([
    ["create", { type: "xstate.init", input: { customer: "ada" } }, "open", "1"],
    ["caller", { type: "pay", cents: 5 }, "charging", "1"],
    ["invocation", { type: "xstate.done.actor.charge", output: 7 }, "declining", "1"],
    ["invocation", { type: "xstate.error.actor.bank", error: { message: "no" } }, "cooling", "1"],
    ["timer", { type: expect.stringContaining("xstate.after.1000") }, "open", "1"],
    ["message", { type: "note", card: "told" }, "open", "1"],
    ["caller", { type: "wait" }, "stuck", "1"],
    ["runtime", { type: "paused" }, "stuck", "1"],
    ["runtime", { type: "resumed" }, "stuck", "1"],
    ["runtime", { type: "migrated" }, "stuck", "2"],
    ["caller", { type: "unhandled" }, "stuck", "2"],
  ]);
});

it("stores the fields of a delayed event", async () => {
  const { orders, settle, pass } = await stage();
  await settle(orders.send("a", { type: "remind" }));
  await pass(100);
  const fired = [{ source: "timer", event: { type: "note", card: "late" } }];
  expect(await settle(orders.history("a", { after: 2 }))).toMatchObject(fired);
});

it("records an import, migrateAll and deleteMany", async () => {
  const { orders, settle, lines, replaceHost } = await stage({ keepAfterDelete: true });
  const persisted = createActor(createMachine(config as never)).getPersistedSnapshot();
  await settle(orders.import("b", persisted).then(() => orders.import("b", persisted)));
  await replaceHost(kindOf({ keepAfterDelete: true }, { migrate: (snapshot) => snapshot }, "2"));
  await settle(orders.migrateAll());
  await settle(orders.deleteMany({ version: "2" }));
  expect(await lines("b")).toEqual(["1 create imported", "2 runtime migrated", "3 runtime deleted"]);
});

it("leaves out refused and repeated events that share a commit with others", async () => {
  const { orders, settle, lines } = await stage();
  const send = (type: string, idempotencyKey: string) => orders.send("a", { type }, { idempotencyKey });
  await settle(send("first", "k"));
  await settle(Promise.allSettled([send("second", "l"), send("first", "k"), send("third", "m"), send("fail", "n")]));
  expect(await lines()).toEqual(["1 create xstate.init", "2 caller first", "3 caller second", "4 caller third"]);
});

it("returns dates, bigints and bytes as they were sent", async () => {
  const { orders, settle } = await stage();
  const event = { type: "any", at: new Date(5), big: 2n ** 60n, data: new Uint8Array([0, 255]) };
  await settle(orders.send("a", event));
  expect(await settle(orders.history("a", { after: 1 }))).toMatchObject([{ event, omitted: null }]);
});

it("stores what redact returns, and only the type if redact omits the event or fails", async () => {
  const redact = (event: AnyEventObject): AnyEventObject | null => {
    if (event.type === "throws") throw new Error("a bug");
    if (event.type === "async") return Promise.reject(new Error("a bug")) as never;
    if (event.type === "function") return { ...event, call: () => {} };
    if (event.type === "note") event["card"].number = "…42";
    return event.type === "secret" ? null : event;
  };
  const { orders, settle } = await stage({ redact, eventBytesMax: 100 });
  const { context } = await settle(orders.send("a", { type: "note", card: { number: "4242" } }));
  expect(context).toEqual({ last: { number: "4242" } });
  for (const type of ["secret", "throws", "async", "function"]) await settle(orders.send("a", { type, pin: 1 }));
  await settle(orders.send("a", { type: "large", text: "é".repeat(50) }));
  expect((await settle(orders.history("a", { after: 1 }))).map(({ event, omitted }) => [event, omitted])).toEqual([
    [{ type: "note", card: { number: "…42" } }, null],
    [{ type: "secret" }, "redacted"],
    [{ type: "throws" }, "redactFailed"],
    [{ type: "async" }, "redactFailed"],
    [{ type: "function" }, "notStorable"],
    [{ type: "large" }, "tooLarge"],
  ]);
});

it("reads a history that is larger than a message, and ends a result at bytesMax", async () => {
  const { orders, settle, lines } = await stage();
  await settle(Promise.all(range(30).map(() => orders.send("a", { type: "any", text: "x".repeat(100_000) }))));
  expect(await lines()).toHaveLength(31);
  expect(await lines("a", { after: 3, bytesMax: 150_000 })).toEqual(["4 caller any", "5 caller any"]);
  expect(await lines("a", { after: 30, limit: 5 })).toEqual(["31 caller any"]);
});

it("removes the history with its actor, also within one commit", async () => {
  const { orders, settle, lines } = await stage();
  await settle(Promise.all([orders.send("a", { type: "any" }), orders.delete("a"), orders.create("a")]));
  expect(await lines()).toEqual(["1 create xstate.init"]);
  await settle(orders.delete("a"));
  expect([await lines(), await lines("nobody")]).toEqual([[], []]);
});

it("keeps the history of a deleted actor apart from that of its successor", async () => {
  const { orders, settle, lines } = await stage({ keepAfterDelete: true });
  await settle(orders.delete("a"));
  const deleted = ["1 create xstate.init", "2 runtime deleted"];
  expect(await lines()).toEqual(deleted);
  await settle(orders.create("a"));
  const read = [await lines(), await lines("a", { previous: 1 }), await lines("a", { previous: 2 })];
  expect(read).toEqual([["1 create xstate.init"], deleted, []]);
});

it("removes the entries of a sleeping actor after keepMs", async () => {
  const { orders, settle, lines, pass } = await stage({ keepMs: 100_000 });
  await pass(90_000);
  expect(await lines()).toHaveLength(1);
  await pass(60_000);
  await settle(orders.send("a", { type: "any" }));
  await pass(70_000);
  expect(await lines()).toEqual(["2 caller any"]);
});

it("rejects a read from a host without the option, whose steps leave a gap", async () => {
  const { orders, settle, lines, replaceHost } = await stage();
  await replaceHost(kindOf(undefined));
  await settle(orders.send("a", { type: "unrecorded" }));
  await expect(lines()).rejects.toMatchObject({ code: "ACTOR_NO_HISTORY" });
  await replaceHost(kindOf({}));
  await settle(orders.send("a", { type: "any" }));
  expect(await lines()).toEqual(["1 create xstate.init", "3 caller any"]);
});

it("rejects wrong options, and a storage that keeps no history", async () => {
  for (const [name, value] of Object.entries({
    keepMs: -1,
    redact: "card",
    keepAfterDelete: 1,
    eventBytesMax: 0,
    x: 1,
  }))
    expect(() => kindOf({ [name]: value })).toThrow(name);
  expect(() => kindOf(true as never)).toThrow("history must be");
  const cluster = new Cluster();
  const open: ActorState["open"] = async (...args) => {
    const store = { ...(await cluster.state.open(...args)) };
    delete store.prepareHistory;
    return store;
  };
  const state = { ...cluster.state, open };
  await expect(cluster.host("one", [kindOf({})], { state })).rejects.toThrow("a storage that keeps history");
  const lists = actors(await cluster.host("two")).of(listKind);
  for (const [name, value] of Object.entries({ after: -1, limit: 0, bytesMax: 1.5, previous: "1", before: 1 }))
    await expect(lists.history("a", { [name]: value })).rejects.toThrow(name);
});
