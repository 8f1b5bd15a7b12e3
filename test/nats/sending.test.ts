/** Each kind of sender uses each helper, in one tree over a real server. The manual's table must agree. */
import { beforeAll, describe, expect, it } from "vitest";
import { type AnyEventObject, createMachine, fromPromise, sendParent } from "xstate";
import { actors } from "../../src/actors.js";
import { memoryActors } from "../../src/actors/state/memory.js";
import { actorKind, callLive, enqueueTask, fromTask, liveKind, sendToActor, startApp } from "../../src/app.js";
import { textOf } from "../../src/base/mishaps.js";
import { ask, createNode, machineAt, type Node, nodeOf, reply, sendToNode } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { quiet } from "../actors/live/kit.js";
import { mail } from "../actors/sending/kit.js";
import { readPage } from "../support/manual.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";

const SUPERVISED = ["plain", "host", "replica"] as const;
const SENDERS = [...SUPERVISED, "live", "durable"] as const;
type Sender = (typeof SENDERS)[number];

/** What happened, by the sender and the helper: who has received the event, or which error the sender got. */
const outcomes = new Map<string, string[]>();
const record = (cell: string, outcome: string): void =>
  void outcomes.set(cell, [...(outcomes.get(cell) ?? []), outcome]);

const receiver = (name: string) =>
  createMachine({
    on: {
      note: { actions: [({ event }) => record(event["cell"], name), reply(({ event }) => event["replyTo"], null)] },
    },
  });
const socket = liveKind("socket", receiver("Live actor"));
const bill = actorKind("bill", receiver("Durable actor"));

interface Args {
  readonly event: AnyEventObject;
}

const note = ({ event }: Args) => ({ type: "note", cell: event["cell"] as string });
const acting = (entry: unknown): object => ({ entry });
const invoking = (src: unknown, input: (args: Args) => unknown = note): object => ({
  invoke: {
    src,
    input,
    onError: {
      actions: ({ context, event }: Args & { context: Cell }) => record(context.cell, textOf(event["error"])),
    },
  },
});
const inPromise = (send: (node: Node, event: ReturnType<typeof note>) => Promise<unknown>): object =>
  invoking(fromPromise(({ system, input }) => send(nodeOf(system), input as never)));

interface Cell {
  readonly cell: string;
}

interface Helper {
  /** The state in which the sender uses it. */
  readonly state: object;
  readonly outcome: string | RegExp;
  readonly except?: Partial<Record<Sender, string | RegExp | null>>;
  /** The column in which the manual recommends it for its receiver, and the function that it names there. */
  readonly manual?: readonly [column: string, name: string];
}

const NO_PARENT = /has no parent; use sendToNode or sendToActor/;
const TASK_REMEDY = /durable actor.*call tasks\(nodeOf\(system\)\).* in a fromPromise/;

const HELPERS: Readonly<Record<string, Helper>> = {
  sendToNode: {
    state: acting(sendToNode("shop.site", note)),
    outcome: "Node",
    manual: ["Fire and forget", "sendToNode"],
  },
  delayedSendToNode: {
    state: acting(sendToNode("shop.site", note, { delay: 10 })),
    outcome: "Node",
    except: { durable: /cannot store the delay of sendToNode; wait with after/ },
  },
  toDurableKind: {
    state: acting(sendToActor(bill, "x", note)),
    outcome: "Durable actor",
    manual: ["Fire and forget", "sendToActor"],
  },
  toDurableName: { state: acting(sendToActor("bill", "x", note)), outcome: "Durable actor" },
  toLiveKind: {
    state: acting(sendToActor(socket, "x", note)),
    outcome: "Live actor",
    manual: ["Fire and forget", "sendToActor"],
  },
  // In a durable actor a name always means a durable kind, so the message waits for a host.
  toLiveName: { state: acting(sendToActor("socket", "x", note)), outcome: "Live actor", except: { durable: null } },
  sendParent: {
    state: acting(sendParent(note)),
    outcome: "Parent",
    // A replica has no machine of its own.
    except: { replica: null, live: NO_PARENT, durable: NO_PARENT },
  },
  enqueueTask: { state: acting(enqueueTask(mail, note as never)), outcome: TASK_REMEDY, except: { durable: "Task" } },
  fromTask: { state: invoking(fromTask(mail)), outcome: TASK_REMEDY, except: { durable: "Task" } },
  machineAt: {
    state: inPromise((node, event) => machineAt(node, "shop.site").send(event)),
    outcome: "Node",
  },
  callLive: {
    state: invoking(callLive(socket), (args) => ({ id: "x", event: note(args) })),
    outcome: "Live actor",
  },
  actors: {
    state: inPromise((node, event) => actors(node).of(bill).send("x", event)),
    outcome: "Durable actor",
  },
  askNode: {
    state: invoking(ask("shop.site"), (args) => ({ event: note(args) })),
    outcome: "Node",
    manual: ["With an answer", "ask"],
  },
  askLive: {
    state: invoking(ask(socket), (args) => ({ id: "x", event: note(args) })),
    outcome: "Live actor",
    manual: ["With an answer", "ask"],
  },
  askDurable: {
    state: invoking(ask(bill), (args) => ({ id: "x", event: note(args) })),
    outcome: "Durable actor",
    manual: ["With an answer", "ask"],
  },
};
const NAMES = Object.keys(HELPERS);

/** The event with a helper's name makes it use that helper. */
const machine = createMachine({
  context: ({ input }: { input: Cell }) => input,
  initial: "idle",
  states: {
    idle: { on: Object.fromEntries(NAMES.map((name) => [name, name])) },
    ...Object.fromEntries(Object.entries(HELPERS).map(([name, { state }]) => [name, state])),
  },
} as never);
const liveSender = liveKind("liveSender", machine);
const durableSender = actorKind("durableSender", machine);

/** Some helpers crash their sender, so each has its own. */
const childrenOf = (sender: Sender) =>
  NAMES.map((id) => ({ id, machine, input: { cell: `${sender} ${id}` }, restart: "temporary" as const }));

function expectedOf(sender: Sender, name: string): readonly unknown[] {
  const { outcome, except = {} } = HELPERS[name] as Helper;
  const expected = sender in except ? except[sender] : outcome;
  return expected === null ? [] : [expected instanceof RegExp ? expect.stringMatching(expected) : expected];
}

const CELLS = SENDERS.flatMap((sender) => NAMES.map((name) => [sender, name] as const));
const PATIENT = {
  failureDetector: { pauseMs: PATIENCE_MS, deadMs: 2 * PATIENCE_MS },
  commandTimeoutMs: PATIENCE_MS,
  logger: quiet,
};

beforeAll(async () => {
  const server = await startNatsServer({ jetstream: true });
  const app = await startApp({
    name: "shop",
    storage: "jetstream",
    nats: server.url,
    actors: [durableSender],
    tasks: { mail: ({ input }) => record((input as Cell).cell, "Task") },
    children: childrenOf("replica"),
    logger: quiet,
  });
  const join = async (name: string, options: object) => {
    const transport = await connectNats({ servers: server.url, tree: "shop" });
    const node = createNode({ path: `shop.${name}`, transport, ...PATIENT, ...options });
    await node.start();
    await node.until("SYNCHRONIZED");
    return { node, stop: () => node.stop().then(() => transport.close()) };
  };
  const parent = (name: Sender) => join(name, { machine: receiver("Parent"), children: childrenOf(name) });
  const [host, ...others] = await Promise.all([
    parent("host"),
    parent("plain"),
    join("site", { machine: receiver("Node") }),
  ]);
  await actors(host.node).host([bill], { state: memoryActors({ shards: 2 }) });
  await actors(host.node).of(bill).create("x");
  await app.live.of(socket).start("x");

  const send = async (sender: Sender, name: string): Promise<unknown> => {
    const input = { cell: `${sender} ${name}` };
    const event = { type: name, ...input };
    if (sender === "live") return (await app.live.of(liveSender).start(name, input)).send(event);
    if (sender === "durable") return app.actors.of(durableSender).send(name, event, { create: { input } });
    return machineAt(app.node, `${sender === "replica" ? app.node.path : `shop.${sender}`}.${name}`).send(event);
  };
  const attempt = (sender: Sender, name: string): Promise<unknown> =>
    send(sender, name).catch((error: unknown) => record(`${sender} ${name}`, textOf(error)));
  await Promise.all(CELLS.map((cell) => attempt(...cell)));
  return async () => {
    await Promise.all(others.map(({ stop }) => stop()));
    await host.stop();
    await app.stop();
    await server.stop();
  };
});

const outcomeOf = (sender: Sender, name: string): readonly string[] => outcomes.get(`${sender} ${name}`) ?? [];

describe.each(SENDERS)("the sender %s", (sender) => {
  it.each(NAMES)("gets the expected outcome of %s", async (name) => {
    await expect.poll(() => outcomeOf(sender, name)).toEqual(expectedOf(sender, name));
  });
});

it("recommends in the manual exactly the helpers that have worked for every sender", () => {
  const page = readPage("guides/choosing-a-tool.md");
  const [table = ""] = /^\|.*(?:\n\|.*)+/m.exec(page.slice(page.indexOf("# Sending between them"))) ?? [];
  const [columns = [], , ...rows] = table.split("\n").map((line) => line.split(/\s*\|\s*/).slice(1, -1));
  const recommended = rows.flatMap(([to, ...cells]) =>
    cells.map((cell, place) => `${to}, ${columns[place + 1]}: ${/`(\w+)/.exec(cell)?.[1]}`),
  );
  const worked = Object.entries(HELPERS).flatMap(([name, { manual }]) => {
    const reached = new Set(SENDERS.map((sender) => outcomeOf(sender, name).join()));
    return manual === undefined ? [] : `${[...reached].join(" or ")}, ${manual.join(": ")}`;
  });
  expect(recommended.toSorted()).toEqual(worked.toSorted());
});
