/** `fractal-tree actor` and `machine` against a tree on a real server. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { assign, createMachine, fromCallback, fromPromise } from "xstate";
import { actorKind, actors, sendToActor, memoryActors } from "../../src/actors.js";
import { createNode, type Node, type Transport } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { replayCrash } from "../../src/testing/index.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { shopCli } from "./run-cli.js";
import { findings } from "../support/findings.js";

let server: NatsServer;
let transport: Transport;
let shop: Node;
let isBankDown = true;

const machine = createMachine({
  id: "order",
  context: { cents: 0 },
  initial: "unpaid",
  states: {
    unpaid: {
      on: { pay: { target: "paid", actions: assign({ cents: ({ event }) => Number(event["cents"]) }) }, debit: "bank" },
      after: { 86_400_000: "expired" },
    },
    bank: {
      invoke: {
        src: fromPromise(() => (isBankDown ? Promise.reject(new Error("the bank is down")) : Promise.resolve())),
        onDone: "paid",
      },
    },
    paid: {},
    expired: {},
  },
});
const order = actorKind("order", machine, {
  retry: { maxAttempts: 1 },
  index: ({ context }) => ({ cents: context.cents }),
  history: {},
});
const fail = assign(() => {
  throw new Error("out of tape");
});
const parcel = actorKind(
  "parcel",
  createMachine(
    {
      initial: "open",
      output: "delivered",
      on: {
        poison: { actions: sendToActor("parcel", "receiver", { type: "bad" }) },
        bad: { actions: fail },
        stray: { actions: sendToActor("parcel", "nobody", { type: "hello" }) },
        deliver: ".delivered",
      },
      states: {
        open: { on: { seal: "sealing", weigh: "weighing" } },
        weighing: { invoke: { id: "scale", src: "scale" } },
        sealing: { after: { 1: { actions: fail } } },
        delivered: { type: "final" },
      },
    },
    { actors: { scale: fromCallback(() => {}) } },
  ),
  { retry: { maxAttempts: 1 } },
);
const WAIT = { timeoutMs: PATIENCE_MS };

beforeAll(async () => {
  server = await startNatsServer();
  transport = await connectNats({ servers: server.url, tree: "shop" });
  shop = createNode({ path: "shop", transport, revealPayloads: true, children: [{ id: "till", machine }] });
  await shop.start();
  await shop.until("SYNCHRONIZED", WAIT);
  await actors(shop).host([order, parcel], { state: memoryActors() });
});
afterAll(async () => {
  await shop.stop();
  await transport.close();
  await server.stop();
});

const cli = shopCli(() => server.url);

test("actor sends an event, counts by state, and lists more than one page", async () => {
  const orders = actors(shop).of(order);
  const ids = Array.from({ length: 203 }, (_, place) => `o-${100 + place}`);
  await Promise.all(ids.map((id) => orders.create(id)));
  expect(await cli('actor send order o-100 pay {"cents":5}')).toContain("its state is paid");
  expect((await orders.get("o-100"))?.context).toEqual({ cents: 5 });
  expect(await cli("actor send order o-101 pya")).toContain("has ignored pya, which no state of its machine handles");
  expect(await cli("actor kinds")).toMatch(/order +1 +203 +0 +0 +paid 1, unpaid 202\n/);
  const listed = JSON.parse(await cli("actor list order --state unpaid --limit 500 --json")) as { id: string }[];
  expect(listed.map(({ id }) => id)).toEqual(ids.slice(1));
});

test("actor history prints the steps, over more than one page", async () => {
  expect(await cli("actor history order o-100")).toMatch(
    /^REVISION +AT +SOURCE +EVENT +STATE +DATA\n1 .* create .* unpaid.*\n2 .* caller +pay +paid +\{"cents":5\}\n$/,
  );
  const notes = Array.from({ length: 203 }, () => actors(shop).of(order).send("o-102", { type: "note" }));
  await Promise.all(notes);
  const listed = JSON.parse(await cli("actor history order o-102 --after 1 --limit 500 --json")) as {
    revision: number;
  }[];
  expect(listed.map(({ revision }) => revision)).toEqual(notes.map((_, place) => place + 2));
  expect(await cli("actor history parcel p-1", 1)).toContain("the kind lacks the option history");
});

test("a paused actor is found by doctor, explained and resumed", async () => {
  const orders = actors(shop).of(order);
  await orders.create("stuck");
  await orders.send("stuck", { type: "debit" });
  await orders.until("stuck", ({ status }) => status === "paused", WAIT);
  expect(await findings(shop, "actors")).toMatchObject([
    { status: "warn", found: "1 paused order actor", cure: expect.stringMatching(/: stuck$/) },
    { status: "ok" },
  ]);
  expect(await cli("actor explain order stuck")).toMatch(/is paused in the state bank[^]*the bank is down[^]*debit/);
  await expect(replayCrash(machine, await cli("actor explain order stuck --json"))).rejects.toThrow("logCrashReports");
  expect(await cli("actor resume order stuck --discard", 1)).toContain("only a timer or a message can be discarded");
  isBankDown = false;
  expect(await cli("actor resume order stuck")).toBe("order stuck is resumed\n");
  await orders.until("stuck", "paid", WAIT);
  expect(await findings(shop, "actors")).toMatchObject([{ status: "ok" }, { status: "ok" }]);
});

test("resume --discard drops the timer that paused an actor, and a finished actor shows its output", async () => {
  const parcels = actors(shop).of(parcel);
  await parcels.create("late");
  await parcels.send("late", { type: "seal" });
  await parcels.until("late", ({ status }) => status === "paused", WAIT);
  expect(await cli("actor explain parcel late")).toContain("give the output of --json to replayCrash");
  for (const command of ["actor explain", "explain actor"])
    await expect(replayCrash(parcel.machine, await cli(`${command} parcel late --json`))).rejects.toThrow(
      /^out of tape$/,
    );
  expect(await cli("actor resume parcel late --discard")).toBe(
    "parcel late is resumed, and what paused it is discarded\n",
  );
  expect(await parcels.explain("late")).toMatchObject({ status: "active", value: "sealing", timers: [] });
  await parcels.send("late", { type: "deliver" });
  expect(await cli("actor explain parcel late")).toMatch(
    /\noutput: "delivered"\nhandles: no event\n[^]*\(start\) -> open/,
  );
});

test("dead-letters lists a message without a receiver, and one that resume has discarded", async () => {
  const parcels = actors(shop).of(parcel);
  await Promise.all(["sender", "receiver"].map((id) => parcels.create(id)));
  await parcels.send("sender", { type: "stray" });
  await expect.poll(() => parcels.deadLetters()).toHaveLength(1);
  await parcels.send("sender", { type: "poison" });
  await parcels.until("receiver", ({ status }) => status === "paused", WAIT);
  expect(await cli("actor explain parcel receiver")).toContain("\nparked: 1 message from other actors\n");
  await cli("actor resume parcel receiver --discard");
  expect(await cli("actor dead-letters parcel")).toMatch(
    /^AT .*\n.* parcel\/sender +parcel\/receiver +bad +it was discarded by resume\n.*nobody +hello +the receiver does not exist\n$/,
  );
  expect(JSON.parse(await cli("actor dead-letters parcel --limit 1 --json"))).toMatchObject([
    { to: { kind: "parcel", id: "receiver" }, event: { value: { type: "bad" } } },
  ]);
});

test("actor resumes and deletes all that match a filter, and rejects an empty one", async () => {
  const orders = actors(shop).of(order);
  isBankDown = true;
  for (const id of ["o-110", "o-111"]) await orders.send(id, { type: "debit" });
  await expect.poll(() => orders.list({ status: "paused" })).toHaveLength(2);
  isBankDown = false;
  expect(await cli("actor resume order --all --state bank")).toBe("2 order actors resumed (state bank)\n");
  expect(await cli("actor list order --index cents=5 --updated-since 2020-01-01")).toMatch(/^ACTOR .*\no-100 .*\n$/);
  expect(await cli("actor delete order --all", 2)).toContain("one of --state, --status, --index, --updated-since,");
  expect(await cli("actor delete order --all --updated-since then", 2)).toContain("--updated-since must be a date");
  expect(await cli("actor delete order --all --status active --updated-before=", 2)).toContain("must not be empty");
  expect(await cli("actor delete order --all --index cents=5")).toBe("1 order actor deleted (index cents)\n");
  expect(await cli("actor migrate order")).toBe("0 order actors migrated\n");
  expect((await orders.count()).total).toBe(203);
});

test("actor deletes one actor, and rejects an unknown id in delete and history", async () => {
  await actors(shop).of(order).create("brief");
  expect(await cli("actor history order brief --after 9")).toMatch(/^REVISION .*\n$/);
  expect(await cli("actor delete order brief")).toBe("order brief is deleted\n");
  expect(await cli("actor delete order brief", 1)).toContain("there is no order brief");
  expect(await cli("actor history order brief", 1)).toContain("it does not exist");
});

test("actor explain names an invocation once if its id is its source", async () => {
  await actors(shop).of(parcel).create("heavy");
  await actors(shop).of(parcel).send("heavy", { type: "weigh" });
  expect(await cli("actor explain parcel heavy")).toContain("\ninvokes: scale\n");
});

test("explain takes an actor or a machine as it takes a task", async () => {
  const text = await cli("actor explain parcel heavy");
  expect(await cli("explain actor parcel heavy")).toBe(text);
  expect(JSON.parse(await cli("explain actor parcel heavy --json"))).toMatchObject({
    kind: "actor",
    id: "heavy",
    lines: text.trimEnd().split("\n"),
    facts: { kind: "parcel", id: "heavy" },
  });
  expect(await cli("explain actor parcel", 2)).toContain("ID is missing");
  expect(await cli("explain machine shop.till")).toMatch(/^shop\.till is active in the state unpaid/);
});

// These waited for their whole timeout, and then blamed the root.
test.each(["list ordre", "dead-letters ordre", "explain ordre o-1", "send ordre o-1 pay"])(
  "actor %s names the hosted kinds",
  async (line) => {
    expect(await cli(`actor ${line}`, 1)).toContain(
      "no node hosts the actor kind ordre; the hosted kinds are order, parcel",
    );
  },
);

test("machine explains a node, sends it an event, and lists it", async () => {
  expect(await cli("machine explain shop.till")).toMatch(/is active in the state unpaid[^]*timer: after .* in unpaid/);
  expect(await cli("machine send shop.till pya")).toContain("has ignored pya, which no state of its machine handles");
  expect(await cli('machine send shop.till pay {"cents":5}')).toContain("its state is paid");
  expect(await cli("machine list")).toMatch(/shop\.till +order +active +paid/);
});

test("an unknown actor and a missing argument are errors", async () => {
  expect(await cli("actor send order nobody pay", 1)).toContain("there is no order nobody");
  expect(await cli("actor explain order", 2)).toContain("ID is missing");
});
