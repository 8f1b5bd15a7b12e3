/** Cores around a table: messages arrive and disks sync at once, unless somebody holds them up. Time passes when it is told to. */
import type { Body, Entry, Message, Position } from "../../../machines/raft/messages.js";
import type { Raft } from "../../../machines/raft/raft.js";
import { RAFT_PRESETS, type RaftSettings } from "../../../machines/raft/settings.js";
import { CoreMember } from "./simulation/core-member.js";
import { Judge } from "./simulation/judge.js";

export class Table {
  /** What has happened, in words. */
  readonly trace: string[] = [];
  readonly judge: Judge;
  /** Who neither sends nor gets anything, and whose disk does not answer. */
  readonly cutOff = new Set<string>();
  readonly stuck = new Set<string>();
  nowMs = 0;
  readonly #members: readonly CoreMember[];
  readonly #roles = new Map<string, string>();

  /** `a` has the shortest election timeout, `b` the next, and so on. */
  constructor(voters = "abc", settings: Partial<RaftSettings> = {}) {
    this.#members = ["a", "b", "c", "d", "e"].map(
      (id, place) =>
        new CoreMember(
          { id, settings: { ...RAFT_PRESETS.lan, ...settings }, random: () => place / 5 },
          voters.split(""),
        ),
    );
    this.judge = new Judge(this.#members);
  }

  member(id: string): CoreMember {
    return this.#members.find((each) => each.id === id) as CoreMember;
  }

  raft(id: string): Raft {
    return this.member(id).raft;
  }

  propose(id: string, text: string): boolean {
    return this.raft(id).propose({ type: "command", data: Buffer.from(text) }, this.nowMs);
  }

  wait(ms: number): void {
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs; this.settle()) {
      this.nowMs += 10;
      for (const { raft, isUp } of this.#members) if (isUp) raft.tick(this.nowMs);
    }
  }

  /** Until nobody has anything to say. */
  settle(): void {
    for (;;) {
      const messages = this.#members.flatMap((member) => (member.isUp ? this.#turn(member) : []));
      if (messages.length === 0) return;
      for (const message of messages) this.#carry(message);
    }
  }

  #turn(member: CoreMember): readonly Message[] {
    const { id, raft } = member;
    const ready = member.ready(this.nowMs);
    this.judge.ready(member, ready);
    member.compactIfDue();
    if (raft.role !== (this.#roles.get(id) ?? "follower")) this.#note(`${id} is ${raft.role} in term ${raft.term}`);
    this.#roles.set(id, raft.role);
    if (ready.write?.snapshot) this.#note(`${id} installs the snapshot at ${at(ready.write.snapshot)}`);
    if (ready.committed.length > 0) this.#note(`${id} applies ${listOf(ready.committed)}`);
    for (const { index } of ready.reads) this.#note(`${id} may read at ${index}`);
    return [...ready.messages, ...(this.stuck.has(id) ? [] : member.sync())];
  }

  #carry(message: Message): void {
    const { from, to, body } = message;
    const isLost = from !== to && (this.cutOff.has(from) || this.cutOff.has(to) || !this.member(to).isUp);
    if (from !== to && !isLost && body.type !== "wake")
      this.#note(`  ${from} → ${to} ${body.type} ${detailOf(body)}`.trimEnd());
    this.judge.sent(this.member(from), message);
    if (!isLost) this.judge.step(this.member(to), message, this.nowMs);
  }

  #note(what: string): void {
    this.trace.push(`${String(this.nowMs).padStart(5)}  ${what}`);
  }
}

function at({ index, term }: Position): string {
  return `${index}/${term}`;
}

function listOf(entries: readonly Entry[]): string {
  return `[${entries.map((entry) => `${at(entry)} ${contentOf(entry)}`).join(", ")}]`;
}

function contentOf(entry: Entry): string {
  if (entry.type !== "configuration") return entry.type === "command" ? Buffer.from(entry.data).toString() : entry.type;
  const lists = (["voters", "outgoing", "learners"] as const).filter((name) => entry.configuration[name].length > 0);
  return lists.map((name) => `${name} ${entry.configuration[name].join("")}`).join(" ");
}

function detailOf(body: Body): string {
  if (body.type === "append") return `${listOf(body.entries)} after ${at(body.after)}`;
  if (body.type === "rejected") return `${body.index}, try ${at(body.hint)}`;
  if (body.type === "chunk") return `of ${at(body.part)}, from ${body.offset} of ${body.total}`;
  if ("isGranted" in body) return body.isGranted ? "yes" : "no";
  if ("last" in body) return `with ${at(body.last)}`;
  if ("round" in body) return `of round ${body.round}`;
  return "offset" in body ? String(body.offset) : "index" in body ? String(body.index) : "";
}
