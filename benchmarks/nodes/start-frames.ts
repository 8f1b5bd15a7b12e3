/** The frames that a leaf and its parent exchange until the leaf is ready, with typical values. */
import type { Message } from "../../src/tree/protocol/messages.js";

interface StartFrame {
  readonly direction: "down" | "up";
  readonly messages: readonly Message[];
}

const seq = 1_000;
const childBoot = "h2Lw9sQe0TbX";
const epoch = [1_700_000_000_123, 4, 2];
const parentEpoch = [1_700_000_000_123, 4];
const parent = { treeId: "acme", parentBoot: "Vd7kP1mZr4Ya", parentEpoch };
const versions = { versionMin: 1, versionMax: 1 };

const ANNOUNCE: Message = {
  kind: "ready.announce",
  seq,
  treeId: "acme",
  childBoot,
  attempt: 1,
  epoch,
  parentEpoch,
  ...versions,
  inspected: false,
};

const OPEN: Message = {
  kind: "init.open",
  seq,
  ...parent,
  childBoot,
  attempt: 1,
  session: "q3JkT0aZ",
  epoch,
  version: 1,
  broadcastSession: "m8RcW2nB",
  broadcastSeq: 12,
  initBudgetMs: 30_000,
  nextInMs: 1_000,
  syncVersion: 3,
  owned: true,
  ticketKey: new Uint8Array(0),
  ticketClockMs: 0,
  inspected: false,
};

const REPORT: Message = {
  kind: "status.report",
  seq,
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
};

export const START_FRAMES: readonly StartFrame[] = [
  { direction: "up", messages: [ANNOUNCE] },
  { direction: "down", messages: [OPEN] },
  { direction: "down", messages: [{ kind: "init.probe", seq, ...parent, ...versions, inspected: false }] },
  { direction: "up", messages: [{ kind: "ready.subtree", seq, state: 2 }, REPORT] },
  { direction: "down", messages: [{ kind: "heartbeat.ack", seq }] },
];
