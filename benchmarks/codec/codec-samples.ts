/** A message of every kind, as the runtime sends it; payloads are still values. */
import { seededRandom } from "fractal-tree/testing";
import { randomId } from "../../src/base/time/clock.js";
import { LAYOUTS } from "../../src/tree/protocol/layouts.js";
import type { Message } from "../../src/tree/protocol/messages.js";
import { PAYLOAD } from "../harness/payload.js";

const random = seededRandom(4);
const boot = (): string => randomId(random, 12);
const session = (): string => randomId(random, 8);
const call = (): string => randomId(random, 16);

const opening = () => ({ treeId: "acme", parentBoot: boot(), parentEpoch: [1_700_000_000_123, 4] });
const versions = { versionMin: 1, versionMax: 1 };
const failure = {
  status: 1,
  code: "COMMAND_FAILED",
  message: "there is no such order: A-1187",
  handlerCode: "NO_SUCH_ORDER",
};
const provenance = { origin: null, urgent: false };
const failureDetails = { retryable: false, details: new Uint8Array(0), direct: false };
const ticket = { name: "reserve", expiresAtMs: 86_460_000, signature: "s".repeat(31) };
const epoch = [1_700_000_000_123, 4, 2];

type Kind = Message["kind"];
type Fields<K extends Kind> = { [F in Exclude<keyof Extract<Message, { kind: K }>, "kind" | "seq">]: unknown };

const FIELDS: { readonly [K in Kind]: () => Fields<K> } = {
  "init.probe": () => ({ ...opening(), ...versions, inspected: false }),
  "init.open": () => ({
    ...opening(),
    childBoot: boot(),
    attempt: 1,
    session: session(),
    epoch,
    version: 1,
    broadcastSession: session(),
    broadcastSeq: 12,
    initBudgetMs: 30_000,
    nextInMs: 1_000,
    syncVersion: 3,
    owned: true,
    ticketKey: new Uint8Array(0),
    ticketClockMs: 0,
    inspected: false,
  }),
  "init.refuse": () => ({ boot: boot(), reason: "its tree id is another" }),
  "init.connect": () => ({ callerBoot: boot(), attempt: 1, ...ticket, inspected: false }),
  "command.run": () => ({
    commandId: call(),
    target: "",
    name: "reserve",
    input: PAYLOAD,
    deadlineMs: 30_000,
    idempotent: false,
    minSyncVersion: 3,
    meta: null,
    ...provenance,
  }),
  "command.cancel": () => ({ commandId: call() }),
  "command.reply": () => ({ requestId: call(), ...failure, output: PAYLOAD, ...failureDetails }),
  "command.ticket": () => ticket,
  "sync.full": () => ({ version: 3, document: PAYLOAD }),
  "heartbeat.beat": () => ({ nextInMs: 5_000, localHealth: 0 }),
  "heartbeat.ack": () => ({}),
  "heartbeat.unsupported": () => ({ type: 12, unknownKind: 3 }),
  "heartbeat.acks": () => ({ acks: Array.from({ length: 64 }, (_, place) => [session(), 1_000 + place]).flat() }),
  "shutdown.stop": () => ({ remainingMs: 10_000, reason: "deployed anew" }),
  "shutdown.leaving": () => ({ reason: "deployed anew" }),
  "shutdown.fenced": () => ({ boot: boot(), epoch }),
  "shutdown.duplicate": () => ({ boot: boot() }),
  "ack.frame": () => ({}),
  "ack.shutdown": () => ({}),
  "status.report": () => ({
    nextInMs: 5_000,
    localHealth: 0,
    state: 2,
    reasons: 0,
    running: 16,
    queued: 120,
    nodes: 1_001,
    available: 1_000,
    syncVersion: 3,
    progress: 123_456,
    children: 10,
    profile: 321_045_581,
  }),
  "status.progress": () => ({ commandId: call(), value: { done: 120, of: 4_000 } }),
  "status.leaving": () => ({ reason: "SIGTERM" }),
  "status.syncRequest": () => ({ version: 3 }),
  "status.request": () => ({
    requestId: call(),
    name: "quota",
    input: PAYLOAD,
    deadlineMs: 30_000,
    meta: null,
    ...provenance,
  }),
  "status.call": () => ({
    requestId: call(),
    path: "shop.prices",
    name: "priceOf",
    input: PAYLOAD,
    deadlineMs: 30_000,
    idempotent: false,
    meta: null,
    ...provenance,
  }),
  "status.cancelRequest": () => ({ requestId: call() }),
  "status.incidents": () => ({
    data: [{ id: "b1.1", atMs: 1, kind: "loss", path: "shop.a", text: "lost", by: "", caller: "" }],
  }),
  "status.data": () => ({ data: { temperature: 21.5, at: "ams" } }),
  "error.command": () => ({ commandId: call(), ...failure, ...failureDetails }),
  "error.fenced": () => ({ boot: boot(), epoch }),
  "error.unsupported": () => ({ type: 12, unknownKind: 3 }),
  "error.node": () => ({ reason: "its database is gone", dependencyDown: true }),
  "error.duplicate": () => ({ boot: boot() }),
  "error.session": () => ({ session: boot() }),
  "error.connect": () => ({ callerBoot: boot(), attempt: 1, reason: "shop.orders.a is stopping" }),
  "ready.announce": () => ({
    treeId: "acme",
    childBoot: boot(),
    attempt: 1,
    epoch,
    parentEpoch: [1_700_000_000_123, 4],
    ...versions,
    inspected: false,
  }),
  "ready.subtree": () => ({ state: 2 }),
  "ready.session": () => ({ callerBoot: boot(), attempt: 1, session: boot(), window: 1_280, inspected: false }),
  "complete.command": () => ({ commandId: call(), output: PAYLOAD, direct: false }),
  "complete.shutdown": () => ({}),
};

export interface Sample {
  readonly kind: Kind;
  readonly direction: "down" | "up";
  /** The field that holds a value here, and bytes when it travels. */
  readonly payloadField: string | null;
  /** As many messages as asked for, no two alike, with the fields in the order of the wire. */
  readonly messages: (count: number) => readonly Record<string, unknown>[];
}

export const SAMPLES: readonly Sample[] = (Object.keys(FIELDS) as readonly Kind[]).map((kind) => {
  const { direction, fields } = LAYOUTS[kind];
  const make = FIELDS[kind];
  return {
    kind,
    direction,
    payloadField: fields.find(([, type, optional]) => type === "bin" && !optional)?.[0] ?? null,
    messages: (count) => Array.from({ length: count }, (_, place) => ({ kind, seq: 1_000 + place, ...make() })),
  };
});
