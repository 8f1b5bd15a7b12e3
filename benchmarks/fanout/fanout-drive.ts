/** The parent and the children of a tree that the benchmark `fanout` measures. */
import { createNode, type Node, type Transport } from "fractal-tree";
import { BareParent, startBareChildren } from "./fanout-bare.js";
import { answerFloor, FloorAsker } from "./fanout-floor.js";

const PATIENCE_MS = 120_000;
/** Children that join at one time. If thousands do, a slow machine spends minutes on their repeated announcements. */
const JOINING_MAX = 250;

const INPUT = { sku: "A-1187", quantity: 12, tags: ["fragile", "cold"] };

/** What the tree is made of: real nodes, or one of the two floors. */
export type Asked = "nodes" | "bare nodes" | "plain listeners";

export interface TreeShape {
  readonly asked: Asked;
  /** The number of children. */
  readonly width: number;
}

/** The children that one process has: every `of`th from the `first` on. */
export interface Share {
  readonly first: number;
  readonly of: number;
}

export async function startChildren(
  transport: Transport,
  { asked, width }: TreeShape,
  { first, of }: Share,
): Promise<void> {
  const places = Array.from({ length: width }, (_, place) => place).filter((place) => place % of === first);
  if (asked === "nodes") await startNodes(transport, places);
  else if (asked === "bare nodes") startBareChildren(transport, width, places);
  else answerFloor(transport, width, places);
  await listening(transport);
}

async function startNodes(transport: Transport, places: readonly number[]): Promise<void> {
  const commands = { count: ({ quantity }: typeof INPUT) => quantity };
  for (let first = 0; first < places.length; first += JOINING_MAX) {
    const batch = places.slice(first, first + JOINING_MAX);
    await Promise.all(batch.map((place) => join(createNode({ path: `wide.c${place}`, transport, commands }))));
  }
}

async function join(child: Node): Promise<void> {
  await child.start();
  await child.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
}

/** Resolves when a server, if there is one, knows of everything that was subscribed to: it hears us in order. */
async function listening(transport: Transport): Promise<void> {
  const subject = `floor.listening.p${process.pid}`;
  await new Promise<void>((resolve) => {
    transport.subscribe(subject, () => resolve());
    transport.publish(subject, new Uint8Array(0));
  });
}

export interface Parent {
  /** Resolves when the parent has all of its children, which must have been started. */
  ready(): Promise<unknown>;
  /** Calls all children, by a broadcast or by a message for each, and resolves when all have answered. */
  callAll(isBroadcast: boolean): Promise<void>;
}

export async function startParent(transport: Transport, { asked, width }: TreeShape): Promise<Parent> {
  if (asked === "nodes") return startRoot(transport, width);
  const asker = asked === "bare nodes" ? new BareParent(transport, width) : new FloorAsker(transport, width);
  await listening(transport);
  return { ready: () => Promise.resolve(), callAll: (isBroadcast) => asker.ask(isBroadcast, INPUT) };
}

async function startRoot(transport: Transport, width: number): Promise<Parent> {
  const ids = Array.from({ length: width }, (_, place) => `c${place}`);
  const root = createNode({ path: "wide", transport, children: ids.map((id) => ({ id })), initTimeoutMs: PATIENCE_MS });
  await root.start();
  return {
    ready: () => root.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS }),
    async callAll(isBroadcast) {
      const outcomes = await root.fanOut(isBroadcast ? "*" : ids, "count", INPUT).outcomes;
      for (const outcome of outcomes) if (outcome.status !== "completed") throw outcome.error;
      if (outcomes.length !== width) throw new Error(`only ${outcomes.length} of ${width} children were called`);
    },
  };
}
