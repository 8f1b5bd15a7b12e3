/**
 * Keeps the evidence of the machines that have crashed in this thread, or in the threads and processes that it supervises.
 * A machine's own history ends with its node, and a parent's link to a child may end too. So evidence is kept by the
 * machine's _name_, which is its node's path or an actor's `kind/id`.
 *
 * EVS1. The store has the 100 machines that crashed last, as bytes and strings. It keeps no user's object alive.
 * EVS2. A name counts within one tree: the nodes that run on one transport, from the first start to the last end.
 * EVS3. Evidence explains why a machine is not there only until something else starts under its name.
 * EVS4. A node gives no evidence from behind the `authorize` rule of a node below it, which it cannot ask.
 */
import { propertyOf } from "../../base/mishaps.js";
import { isWithin } from "../../tree/protocol/path.js";
import { decodeOrNull, encodeKept } from "../../tree/protocol/payloads/payload.js";
import { REPORT_LENGTH_MAX } from "./crash-report.js";
import { type Evidence, isEvidence } from "./evidence.js";

/** The evidence of one machine, as it is kept and as it travels between a supervisor and its child. */
export interface KeptEvidence {
  readonly name: string;
  /** Of the node in which the machine ran. */
  readonly path: string;
  /** An encoded `Evidence`. */
  readonly bytes: Uint8Array;
  /** The JSON of the latest crash's report, or null. */
  readonly report: string | null;
  /** EVS3 */
  explainsAbsence: boolean;
  /** Whether the same machine has started again and finished. EVS3 and EVS4 hold for this too. It does not travel. */
  precedesFinish?: boolean;
}

/** What the store needs of a node's core. */
export interface EvidenceNode {
  readonly path: string;
  readonly options: { readonly transport: object; readonly authorize: unknown };
}

interface Tree {
  readonly number: number;
  nodes: number;
}

const MACHINES_MAX = 100;
/** A supervisor and its child pass each other the evidence of so many machines. */
const PASSED_MAX = 10;
const BYTES_MAX = 524_288;

/** By the tree's number and the name. The latest crash is last. */
const store = new Map<string, KeptEvidence>();
const trees = new WeakMap<object, Tree>();
let treeCount = 0;
/** What the supervisor of this thread has passed on, until the node with that path starts. */
let inherited: { readonly path: string; readonly passed: unknown } | null = null;

/** Call this once for each node that starts, but not for a client. */
export function nodeStarted(node: EvidenceNode): void {
  const { transport } = node.options;
  const known = trees.get(transport);
  const tree = known?.nodes ? known : { number: ++treeCount, nodes: 0 }; // EVS2
  if (tree !== known) trees.set(transport, tree);
  tree.nodes++;
  if (inherited?.path === node.path) {
    acceptEvidence(transport, node.path, inherited.passed);
    inherited = null;
  }
  runStarted(transport, node.path);
}

export function nodeEnded(node: EvidenceNode): void {
  const { transport, authorize } = node.options;
  const tree = trees.get(transport) as Tree;
  tree.nodes--;
  if (authorize !== null) outdateBelow(transport, node.path); // EVS4
}

/** EVS3 */
export function runStarted(transport: object, name: string): void {
  const kept = keptEvidence(transport, name);
  if (kept !== undefined) kept.explainsAbsence = kept.precedesFinish = false;
}

/** As `runStarted`, for the node at the path and all below it. */
export function outdateBelow(transport: object, path: string): void {
  for (const kept of evidenceBelow(path, transport)) kept.explainsAbsence = kept.precedesFinish = false;
}

export function keptEvidence(transport: object, name: string): KeptEvidence | undefined {
  return store.size === 0 ? undefined : store.get(keyOf(transport, name));
}

export function decodeEvidence({ bytes }: KeptEvidence): Evidence {
  return decodeOrNull(bytes) as Evidence;
}

/** @throws UnsupportedPayloadError */
export function keepEvidence(node: EvidenceNode, name: string, evidence: Evidence, report: string | null): void {
  const bytes = encodeKept(evidence, "evidence");
  add(node.options.transport, { name, path: node.path, bytes, report, explainsAbsence: true });
}

/** The latest evidence of the node at the path and of those below it. Without a transport, it may be of any tree. */
export function evidenceToPass(path: string, transport?: object): KeptEvidence[] {
  return evidenceBelow(path, transport).slice(-PASSED_MAX);
}

/** Takes what `evidenceToPass` has returned in another thread or process. It ignores anything else. */
export function acceptEvidence(transport: object, path: string, passed: unknown): void {
  if (!Array.isArray(passed)) return;
  for (const item of passed.slice(-PASSED_MAX)) {
    const kept = checkedCopy(item, path);
    if (kept !== null) add(transport, kept);
  }
}

/** As `acceptEvidence`, before the node at the path has been made and has its transport. */
export function inheritEvidence(path: string, passed: unknown): void {
  inherited = { path, passed };
}

function add(transport: object, kept: KeptEvidence): void {
  const key = keyOf(transport, kept.name);
  store.delete(key);
  if (kept.bytes.length <= BYTES_MAX) store.set(key, kept);
  if (store.size > MACHINES_MAX) store.delete(store.keys().next().value as string); // EVS1
}

/** Only that of nodes' machines. */
function evidenceBelow(path: string, transport: object | undefined): KeptEvidence[] {
  const prefix = transport === undefined ? "" : keyOf(transport, "");
  return [...store]
    .filter(([key]) => key.startsWith(prefix))
    .map(([, kept]) => kept)
    .filter((kept) => kept.name === kept.path && isWithin(path, kept.path));
}

/** A child speaks only for its own subtree. */
function checkedCopy(item: unknown, top: string): KeptEvidence | null {
  const [name, path, bytes, report] = ["name", "path", "bytes", "report"].map((field) => propertyOf(item, field));
  if (typeof name !== "string" || name !== path || !isWithin(top, name)) return null;
  if (!ArrayBuffer.isView(bytes) || bytes.byteLength > BYTES_MAX) return null;
  // The bytes may be a view of the whole message.
  const copy = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength).slice();
  if (!isEvidence(decodeOrNull(copy))) return null;
  return {
    name,
    path: name,
    bytes: copy,
    report: typeof report === "string" && report.length <= REPORT_LENGTH_MAX ? report : null,
    explainsAbsence: propertyOf(item, "explainsAbsence") === true,
  };
}

function keyOf(transport: object, name: string): string {
  return `${trees.get(transport)?.number ?? 0} ${name}`;
}
