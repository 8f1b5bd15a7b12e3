/**
 * A node's table of itself and its children, with a revision for each entry, so that viewers get only what is new to them.
 *
 * VC1. It exists only while somebody looks, and keeps nothing of a viewer but the question that waits.
 * VC2. Changes are found by comparing, for all viewers at once: no command and no beat does anything for it.
 */
import { InvalidOptionError } from "../../base/errors.js";
import {
  variableBytesOf,
  isViewQuestion,
  type ViewCursor,
  type ViewEntry,
  type ViewPage,
} from "../../tree/protocol/view.js";
import { Alarm } from "../../base/time/alarm.js";
import { type Clock, randomId } from "../../base/time/clock.js";
import type { ChildLink } from "../../tree/node/children/child-link.js";
import type { Children } from "../../tree/node/children/children.js";
import { childEntry, type EntriesPort, ownEntry } from "./entries.js";

export interface CensusPort extends EntriesPort {
  readonly children: Children;
}

/** Between two comparisons, milliseconds. */
const SCAN_MS = 1_000;
/** Until the next one after a state has changed, or children were asked for their reports. */
const SOON_MS = 50;
/** It is kept so long without a question. */
const KEPT_MS = 3_000;
/** A question waits no longer, whatever it asks for. */
const QUESTION_MAX_MS = 60_000;
/** Forgotten children that are remembered; then all viewers read anew. */
const REMOVED_MAX = 1_000;
const PAGE_BYTES_MAX = 256 * 1024;
/** What an entry takes at most besides its texts and its epoch; so does a page besides its entries. */
const ENTRY_BYTES = 144;

interface Noted {
  /** Null: the child was forgotten. */
  readonly entry: ViewEntry | null;
  readonly revision: number;
}

const censuses = new WeakMap<CensusPort, Census>();

export function censusOf(node: CensusPort): Census {
  const census = censuses.get(node) ?? new Census(node);
  censuses.set(node, census);
  return census;
}

class Census {
  readonly #node: CensusPort;
  /** By id, in the order of their revisions. */
  readonly #noted = new Map<string, Noted>();
  /** Questions that wait, each until a time. */
  readonly #waiting = new Map<() => void, number>();
  readonly #alarm = new Alarm(this);
  readonly #undos: readonly (() => void)[];
  #id: string;
  #revision = 0;
  /** Of what is noted, forgotten children. */
  #removed = 0;
  #wantedAtMs = 0;

  constructor(node: CensusPort) {
    const { emitter, options } = node.core;
    const soon = (): void => void this.#scanSoon();
    this.#node = node;
    this.#id = randomId(options.random, 12);
    this.#undos = [
      emitter.on("child.changed", soon),
      emitter.on("state.changed", soon),
      emitter.on("node.ended", () => this.#close()),
    ];
    this.#alarm.coverUntil(nextScanAtMs(this.clock.now()));
  }

  get clock(): Clock {
    return this.#node.core.options.clock;
  }

  /** @throws InvalidOptionError */
  async answer(question: unknown, context: { readonly signal: AbortSignal }): Promise<ViewPage> {
    if (!isViewQuestion(question)) throw new InvalidOptionError("input", question, "{ census, revision, waitMs }");
    const nowMs = (this.#wantedAtMs = this.clock.now());
    if (question.census !== this.#id) {
      if (this.#scan(nowMs)) await this.#wait(this.#scanSoon(), context.signal);
    } else if (question.revision >= this.#revision && question.waitMs > 0) {
      await this.#wait(nowMs + Math.min(question.waitMs, QUESTION_MAX_MS), context.signal);
    }
    return this.#page(question);
  }

  wake(nowMs: number): number {
    if (this.#waiting.size > 0) this.#wantedAtMs = nowMs;
    if (nowMs - this.#wantedAtMs > KEPT_MS) {
      this.#close(); // VC1
      return Infinity;
    }
    this.#scan(nowMs);
    return nextScanAtMs(nowMs);
  }

  /** Returns the present time. */
  #scanSoon(): number {
    const nowMs = this.clock.now();
    this.#alarm.coverUntil(nowMs + SOON_MS);
    return nowMs;
  }

  #close(): void {
    censuses.delete(this.#node);
    this.#alarm.stop();
    for (const undo of this.#undos) undo();
  }

  /** Until a comparison finds something, or the first one after that time. */
  #wait(untilMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const release = (): void => {
        this.#waiting.delete(release);
        resolve();
      };
      this.#waiting.set(release, untilMs);
      signal.addEventListener("abort", release);
    });
  }

  /** Returns whether children were asked for fresh reports, which the next comparison will see (VC2). */
  #scan(nowMs: number): boolean {
    const before = this.#revision;
    let hasAsked = false;
    if (this.#removed > REMOVED_MAX) this.#beginAnew();
    this.#compare(ownEntry(this.#node));
    for (const link of this.#node.children.all()) {
      this.#compare(childEntry(this.#node, link, nowMs));
      hasAsked = this.#refresh(link, nowMs) || hasAsked;
    }
    if (this.#noted.size - this.#removed > 1 + this.#node.children.size) this.#noteRemoved();
    for (const [release, untilMs] of this.#waiting) if (this.#revision > before || untilMs <= nowMs) release();
    return hasAsked;
  }

  /** Traffic replaces beats: the busier a child is, the older is its report, unless it is asked for one. */
  #refresh(link: ChildLink, nowMs: number): boolean {
    const ageMs = nowMs - link.reportAtMs;
    if (link.state !== "alive" || ageMs < SCAN_MS / 2) return false;
    if (!link.wasCalledSinceReport && ageMs <= (link.report?.nextInMs ?? 0) + SCAN_MS) return false;
    link.channel?.probe();
    return true;
  }

  #compare(entry: ViewEntry): void {
    const known = this.#noted.get(entry[0])?.entry;
    if (known?.length !== entry.length || entry.some((value, at) => value !== known[at])) this.#note(entry[0], entry);
  }

  #note(id: string, entry: ViewEntry | null): void {
    this.#removed += Number(entry === null) - Number(this.#noted.get(id)?.entry === null);
    this.#noted.delete(id);
    this.#noted.set(id, { entry, revision: ++this.#revision });
  }

  #noteRemoved(): void {
    const { children } = this.#node;
    for (const { entry } of this.#noted.values()) {
      if (entry !== null && entry[0] !== "" && children.get(entry[0]) === undefined) this.#note(entry[0], null);
    }
  }

  #beginAnew(): void {
    this.#removed = 0;
    this.#noted.clear();
    this.#id = randomId(this.#node.core.options.random, 12);
  }

  #page(cursor: ViewCursor): ViewPage {
    const revision = cursor.census === this.#id ? cursor.revision : 0;
    const page = { census: this.#id, revision, entries: [] as ViewEntry[], removed: [] as string[], more: false };
    let roomBytes = Math.min(PAGE_BYTES_MAX, this.#node.core.maxBodyBytes()) - ENTRY_BYTES;
    for (const [id, noted] of this.#noted) {
      const { entry } = noted;
      if (noted.revision <= revision) continue;
      roomBytes -= ENTRY_BYTES + 3 * id.length + (entry === null ? 0 : variableBytesOf(entry));
      if (roomBytes < 0 && page.revision > revision) return { ...page, more: true };
      if (entry === null) page.removed.push(id);
      else page.entries.push(entry);
      page.revision = noted.revision;
    }
    return page;
  }
}

/** The same for all nodes of a process, whose answers then share frames. */
function nextScanAtMs(nowMs: number): number {
  return (Math.floor((nowMs + SOON_MS) / SCAN_MS) + 1) * SCAN_MS;
}
