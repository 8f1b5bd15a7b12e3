/** Frames in words, short enough to be read as a story: what is random gets a short name, what says nothing is left out. */
import type { Epoch } from "../../../machines/node/epoch.js";
import { decodeFrame } from "../../../src/tree/protocol/codec.js";
import { decodeEndNotice } from "../../../src/tree/protocol/end-notice.js";
import { type Origin, type Frame, STATES, STATUSES } from "../../../src/tree/protocol/messages.js";
import { parentPath } from "../../../src/tree/protocol/path.js";
import { decodePayload } from "../../../src/tree/protocol/payloads/payload.js";

type Fields = Readonly<Record<string, unknown>>;

const CHILDREN = "its children";

/** Of the longest usual "sender → receiver". */
const PAIR_LENGTH = 28;

interface Pair {
  readonly sender: string;
  readonly receiver: string | null;
}

/** The same in every message of a scenario, or told by the columns before it. */
const UNTOLD = new Set([
  "kind",
  "seq",
  "treeId",
  "connection",
  "version",
  "versionMin",
  "versionMax",
  "localHealth",
  "initBudgetMs",
]);

/** Only signs of life: told where a scenario is about them. */
const SIGNS = new Set(["heartbeat.beat", "heartbeat.ack", "heartbeat.acks", "ack.frame", "status.report"]);

export class Words {
  showsSigns = false;
  /** Short names of random ids, in the order in which they were seen. */
  readonly #names = new Map<string, string>();
  readonly #epochs: number[] = [];
  /** What each side has acknowledged last, by sender and session. */
  readonly #acks = new Map<string, number>();

  /** What a process publishes, as a line; null for what only says that it lives. */
  line(sender: string, subject: string, payload: Uint8Array): string | null {
    const [, , channel = "", ...ids] = subject.split(".");
    const path = ids.join(".");
    if (channel === "end") return this.#end(sender, path, payload);
    const decoded = decodeFrame(payload, channel === "up" ? "up" : "down");
    if (decoded.kind === "malformed") return `${sender} → ${path}  malformed, ${decoded.reason}`;
    const receiver = { up: parentPath(path), down: path, all: CHILDREN, ask: "other roots" }[channel] ?? null;
    const told = this.#frame({ sender, receiver }, decoded.frame);
    return told === "" ? null : `${`${sender} → ${receiver}`.padEnd(PAIR_LENGTH)} ${told}`;
  }

  epoch(epoch: Epoch): string {
    const [root = 0, ...rest] = epoch;
    if (!this.#epochs.includes(root)) this.#epochs.push(root);
    return epoch.length === 0 ? "none" : [`E${this.#epochs.indexOf(root) + 1}`, ...rest].join(".");
  }

  #end(sender: string, path: string, payload: Uint8Array): string {
    const notice = decodeEndNotice(payload);
    const told = notice === null ? "malformed" : `${notice.kind}, ${notice.reason}`;
    return `${`${sender} → who watches`.padEnd(PAIR_LENGTH)} the end of ${path}: ${told}`;
  }

  #frame({ sender, receiver }: Pair, frame: Frame): string {
    const messages = frame.messages.filter(({ kind, seq }) => this.showsSigns || seq !== 0 || !SIGNS.has(kind));
    const told = messages.map((message) => this.#message({ sender, receiver }, message as unknown as Fields));
    const { session, ack } = frame;
    const key = `${sender} ${session}`;
    if (ack > (this.#acks.get(key) ?? 0)) told.push(`ack=${ack}`);
    this.#acks.set(key, ack);
    return told.length === 0 || session === ""
      ? told.join("; ")
      : `${this.#name(receiver === CHILDREN ? "B" : "S", session)}: ${told.join("; ")}`;
  }

  #message({ sender, receiver }: Pair, message: Fields): string {
    const { kind, seq } = message;
    const fields = Object.entries(message).filter(([name, value]) => !UNTOLD.has(name) && !isNothing(value));
    const told = fields.map(([name, value]) => [name, this.#value(sender, name, value)] as const);
    // Of two processes at one path only the first is called by it.
    const news = told.filter(([name, value]) => !/boot$/i.test(name) || (value !== sender && value !== receiver));
    return [seq === 0 ? kind : `#${Number(seq)} ${String(kind)}`, ...news.map((field) => field.join("="))].join(" ");
  }

  #value(sender: string, name: string, value: unknown): string {
    if (name === "state") return STATES[Number(value)] ?? String(value);
    if (name === "status") return STATUSES[Number(value)] ?? String(value);
    if (/boot$/i.test(name)) return this.#boot(sender, String(value));
    if (name === "session") return this.#name("S", String(value));
    if (name === "broadcastSession") return this.#name("B", String(value));
    if (name === "commandId" || name === "requestId") return this.#name("C", String(value));
    if (name === "origin") return this.#origin(value as Origin);
    if (value instanceof Uint8Array) return JSON.stringify(decodePayload(value, name));
    if (/epoch$/i.test(name)) return this.epoch(value as Epoch);
    if (name.endsWith("Ms")) return inWords(Number(value));
    return typeof value === "string" ? value : JSON.stringify(value);
  }

  #origin({ caller, correlationId, hops }: Origin): string {
    return `${caller} (${this.#name("C", correlationId)}${hops === 0 ? "" : `, ${hops} calls later`})`;
  }

  /** Whoever names a boot id first is the process that has it. */
  #boot(sender: string, id: string): string {
    const known = this.#names.get(id);
    if (known === undefined) this.#names.set(id, sender);
    return known ?? sender;
  }

  #name(letter: string, id: string): string {
    const known = this.#names.get(id);
    if (known !== undefined) return known;
    const count = [...this.#names.values()].filter((name) => new RegExp(`^${letter}\\d+$`).test(name)).length;
    this.#names.set(id, `${letter}${count + 1}`);
    return `${letter}${count + 1}`;
  }
}

function isNothing(value: unknown): boolean {
  const isEmpty = Array.isArray(value) || value instanceof Uint8Array ? value.length === 0 : false;
  return isEmpty || value === "" || value === 0 || value === false || value === null;
}

/** A duration as people say it, so coarse that a random delay does not show. */
export function inWords(ms: number): string {
  return ms < 950 ? `${Math.round(ms / 100) * 100}ms` : `${Number((ms / 1_000).toFixed(1))}s`;
}
