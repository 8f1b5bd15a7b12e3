/** Builds the tree of a setting of `table.ts`, tries every cell in it, and compares what has arrived with the table. */
import { type AnyEventObject, createMachine } from "xstate";
import { actors } from "../../../src/actors.js";
import { actorKind, type App, callLive, liveKind, sendToActor, sendToRoom } from "../../../src/app.js";
import { stores } from "../../../src/coordination/store/store.js";
import { createClient, type Endpoint, machineAt, nodeOf, type PassingCall, sendToNode } from "../../../src/index.js";
import { nodeChild, Shop } from "./shop.js";
import {
  type Cell,
  cellsOf,
  DESK,
  HOME,
  hostOf,
  isAllowed,
  OTHER,
  ROOT,
  type Rule,
  RULES,
  SENDERS,
  type Setting,
  SITE,
  WAYS,
} from "./table.js";

/** The first round outlasts the three seconds for which a node's first broadcast waits for the feeds. */
const ROUNDS_MS = { first: 3_500, second: 500 };

interface Order extends AnyEventObject {
  readonly cell: Cell;
}

/** The names of the cells that have reached their target in the current round. */
const arrived = new Set<string>();

const noteOf = ({ name }: Cell) => ({ type: "note", name });
const note = ({ event }: { readonly event: AnyEventObject }) => noteOf((event as Order).cell);
const arrive = (name: unknown): void => void arrived.add(String(name));
const inbox = createMachine({ on: { note: { actions: ({ event }) => arrive(event["name"]) } } });
const ledger = actorKind("ledger", inbox);
const screen = liveKind("screen", inbox);

/** For a way that only reads: the answer is what arrives. */
async function read({ name }: Cell, isRight: Promise<boolean>): Promise<void> {
  if (await isRight) arrive(name);
}

const IN_CODE: Partial<Record<Cell["way"], (from: Endpoint, cell: Cell) => Promise<unknown>>> = {
  call: (from, { target, name }) => from.call(target, "arrive", name),
  "machineAt.send": (from, cell) => machineAt(from, cell.target).send(noteOf(cell)),
  "machineAt.get": (from, cell) =>
    read(
      cell,
      machineAt(from, cell.target)
        .get()
        .then(({ status }) => status === "active"),
    ),
  request: (from, { name }) => from.request("arrive", name),
  "store.put": (from, cell) =>
    read(
      cell,
      stores(from)
        .put("key", 1)
        .then(() => true),
    ),
  "actors.send": (from, cell) => actors(from).of(ledger).send("x", noteOf(cell)),
};

const IN_APP: Partial<Record<Cell["way"], (app: Pick<App, "live">, cell: Cell) => Promise<unknown>>> = {
  "live.send": ({ live }, cell) => live.of(screen).send("x", noteOf(cell)),
  "live.watch": ({ live }, cell) => read(cell, isWatched(live.of(screen).watch("x"))),
  "live.count": ({ live }, cell) =>
    read(
      cell,
      live
        .of(screen)
        .count()
        .then(({ total }) => total === 1),
    ),
  "room.broadcast": ({ live }, cell) => live.of(screen).room("hall").broadcast(noteOf(cell)),
  "room.members": ({ live }, cell) =>
    read(
      cell,
      live
        .of(screen)
        .room("hall")
        .members()
        .then(({ length }) => length === 1),
    ),
};

async function isWatched(views: AsyncIterable<unknown>): Promise<boolean> {
  for await (const view of views) return view !== null;
  return false;
}

function runCode(from: Endpoint, cell: Cell): void {
  IN_CODE[cell.way]?.(from, cell).catch(() => {});
}

const input = (args: { readonly event: AnyEventObject }) => ({ id: "x", event: note(args) });

/** Tries the cell of each event. */
const sender = createMachine({
  initial: "idle",
  states: { idle: {}, calling: { invoke: { src: callLive(screen), input, onDone: "idle", onError: "idle" } } },
  on: {
    code: { actions: ({ system, event }: { system: object; event: Order }) => runCode(nodeOf(system), event.cell) },
    sendToNode: { actions: sendToNode(({ event }) => (event as Order).cell.target, note) },
    "sendToActor, durable": { actions: sendToActor(ledger, "x", note) },
    "sendToActor, live": { actions: sendToActor(screen, "x", note) },
    sendToRoom: { actions: sendToRoom(screen, "hall", note) },
    callLive: { target: ".calling", reenter: true },
  },
} as never);
const durableSender = actorKind("sender", sender);
const liveSender = liveKind("live-sender", sender);

function optionsAt(path: string, setting: Setting): object {
  if (path !== setting.place) return {};
  const { admits, grant }: Rule = RULES[setting.rule];
  const rule = admits ? { authorize: ({ caller }: PassingCall) => admits(caller) } : { confine: () => grant };
  return { ...rule, ...setting.options };
}

/** Returns the function that makes a cell's sender try it. */
async function build(shop: Shop, setting: Setting): Promise<(cell: Cell) => Promise<unknown>> {
  const target = nodeChild("inbox", { machine: inbox, commands: { arrive } });
  const middle = (path: string, id: string) => ({
    machine: sender,
    children: [{ id, machine: sender }, target],
    ...optionsAt(path, setting),
  });
  const isAlone = hostOf(setting) === HOME;
  const home = await shop.replica("home", {
    actors: isAlone ? [durableSender, ledger] : [durableSender],
    children: [nodeChild("desk", middle(DESK, "clerk")), target],
    node: optionsAt(HOME, setting),
  });
  const host = isAlone
    ? home
    : await shop.replica("other", { actors: [ledger], children: [target], node: optionsAt(OTHER, setting) });
  await shop.settle(host.actors.of(ledger).create("x"));
  await shop.settle(
    host.live
      .of(screen)
      .start("x")
      .then((member) => member.join("hall")),
  );
  await shop.settle(home.live.of(screen).room("hall").members());
  await shop.settle(home.actors.of(durableSender).create("x"));
  const live = await shop.settle(home.live.of(liveSender).start("x"));
  const site = await shop.node("site", { autonomous: true, ...middle(SITE, "till") });
  await shop.settle(machineAt(site, SITE).send({ type: "sendToRoom", cell: { name: "the site's first broadcast" } }));
  const endpoints: Partial<Record<Cell["sender"], Endpoint>> = {
    client: createClient({ root: ROOT, name: "admin", ...shop.process("admin") }),
    "plain node": await shop.node("plain"),
    replica: home.node,
  };
  return async (cell) => {
    const { needs } = WAYS[cell.way];
    const endpoint = endpoints[cell.sender];
    const order = { type: needs === "code" ? "code" : cell.way, cell };
    if (needs === "app") return void IN_APP[cell.way]?.(home, cell).catch(() => {});
    if (endpoint !== undefined) return runCode(endpoint, cell);
    if (cell.sender === "live actor") return live.send(order);
    if (cell.sender === "durable actor") return home.actors.of(durableSender).send("x", order);
    return machineAt(shop.root, SENDERS[cell.sender].path).send(order);
  };
}

/** Tries each cell twice. The second round finds the routes, tickets and feeds that the first has left behind. */
export async function wrongCellsOf(setting: Setting): Promise<readonly string[]> {
  const shop = new Shop({ requests: { arrive }, ...optionsAt(ROOT, setting) });
  const attempt = await build(shop, setting);
  const cells = cellsOf(setting);
  const findings: string[] = [];
  for (const [round, durationMs] of Object.entries(ROUNDS_MS)) {
    arrived.clear();
    await shop.settle(Promise.all(cells.map(attempt)));
    await shop.world.run(durationMs);
    for (const { name } of cells.filter((cell) => arrived.has(cell.name) !== isAllowed(setting, cell)))
      findings.push(`${round} round: ${name} ${arrived.has(name) ? "must be denied" : "must arrive"}`);
  }
  return findings;
}
