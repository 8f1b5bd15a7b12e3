/**
 * What processes write into a log that they share, and which of it counts: everybody reads the same records in the same
 * order and comes to the same conclusion, so that they agree although records are late, doubled or lost.
 *
 * L1. A record counts only if it follows the last one that counts, and its term and writer are the present ones; a `lead`
 *     needs a higher term instead. All else is void, for everybody.
 * L2. Terms and fencing tokens only grow, also when a log was lost and made anew: each `lead` lifts both to the wall clock
 *     at least.
 */

/** Where a log has arrived, as far as its rules look at it. */
export interface Place {
  /** How many records have counted. */
  readonly index: number;
  /** That of the last `lead` that counted; 0 before the first. */
  readonly term: number;
  /** The term before that one; 0 or missing if the reader has not seen that `lead`. */
  readonly follows?: number;
  /** Who holds the log; empty for nobody, before the first term and after a resignation. */
  readonly holder: string;
  /** Who is to follow a holder that has resigned; empty for whoever is first. */
  readonly heir: string;
  /** The latest fencing token that was given out. */
  readonly token: number;
  /** The latest time that a holder has told, milliseconds since 1970. */
  readonly wallMs: number;
}

export const BEGINNING: Place = Object.freeze({ index: 0, term: 0, holder: "", heir: "", token: 0, wallMs: 0 });

/** What a holder writes after it has decided something, or to show that it lives. */
export interface WriteRecord {
  readonly kind: "write";
  readonly by: string;
  readonly term: number;
  /** The `index` that it follows. */
  readonly after: number;
  readonly token: number;
  readonly wallMs: number;
}

/** Claims the log for its writer. */
export interface LeadRecord {
  readonly kind: "lead";
  readonly by: string;
  readonly term: number;
  readonly after: number;
  /** The term that it follows. */
  readonly over: number;
  readonly token: number;
  readonly wallMs: number;
}

/** Gives the log back. */
export interface ResignRecord {
  readonly kind: "resign";
  readonly by: string;
  readonly term: number;
  readonly after: number;
  readonly heir: string;
}

/** Asks whether anybody holds the log. It never counts. */
export interface AskRecord {
  readonly kind: "ask";
  readonly by: string;
}

export type LogRecord = WriteRecord | LeadRecord | ResignRecord | AskRecord;

export type Verdict =
  | "counts"
  | "void"
  /** Void as far as this reader knows; but its writer knows of what this reader has not read, and the log may not be what it was. */
  | "odd";

/** Tokens are the wall clock in milliseconds times this, and grow by one: a thousand grants a millisecond are possible. */
export const TOKENS_PER_MS = 1_000;

export function weigh(place: Place, record: LogRecord): Verdict {
  if (record.kind === "ask") return "void";
  if (record.kind === "lead") return weighLead(place, record);
  if (record.term > place.term) return "odd";
  const isPresent = record.term === place.term && record.by === place.holder;
  return isPresent && record.after === place.index ? "counts" : "void"; // L1
}

function weighLead(place: Place, { term, after, over }: LeadRecord): Verdict {
  if (over > place.term || (over === place.term && after > place.index)) return "odd";
  return term > place.term && over === place.term && after === place.index ? "counts" : "void"; // L1
}

/** The place after a record that counts. */
export function follow(place: Place, record: Exclude<LogRecord, AskRecord>): Place {
  const index = place.index + 1;
  if (record.kind === "resign") return { ...place, index, holder: "", heir: record.heir };
  const { term, by: holder, token, wallMs } = record;
  const follows = record.kind === "lead" ? record.over : (place.follows ?? 0);
  return { index, term, follows, holder, heir: "", token, wallMs };
}

/** The place before a `write` that is the first of what is left of a log. */
export function placeBefore({ after, term, by, token, wallMs }: WriteRecord): Place {
  return { index: after, term, holder: by, heir: "", token, wallMs };
}

export interface Claim {
  readonly by: string;
  readonly wallMs: number;
  /** The new term is at least this. */
  readonly termMin: number;
}

/** The record by which a candidate claims a log that has arrived at this place. */
export function claim(place: Place, { by, wallMs, termMin }: Claim): LeadRecord {
  const wholeMs = Math.floor(wallMs);
  return {
    kind: "lead",
    by,
    term: Math.max(place.term + 1, wholeMs, termMin), // L2
    after: place.index,
    over: place.term,
    token: Math.max(place.token, wholeMs * TOKENS_PER_MS) + 1, // L2
    wallMs: Math.max(place.wallMs, wholeMs),
  };
}
