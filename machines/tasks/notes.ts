/**
 * What one decision did, as the trail keeps it: a letter for each operation, and all names in one text.
 *
 * Fast because: a task makes three entries, and a list for each had to be encoded, kept and collected by itself.
 */
import type { TrailEntry } from "./reading/descriptions.js";

/** Logs have these letters: none may get another meaning. */
const LETTERS = {
  "task.created": "a",
  "task.claimed": "b",
  "task.progressed": "c",
  "task.completed": "d",
  "task.failed": "e",
  "task.released": "f",
  "task.interrupted": "g",
  "task.died": "h",
  "task.cancelled": "i",
  "task.expired": "j",
  "task.redriven": "k",
  "worker.registered": "l",
  "worker.updated": "m",
  "worker.unregistered": "n",
  "blocker.reported": "o",
  "blocker.resolved": "p",
  "blocker.left": "q",
  "task.claimLost": "r",
  "task.pushed": "s",
  "task.debounced": "t",
  "type.paused": "u",
  "type.resumed": "v",
  "task.deleted": "w",
  "task.snoozed": "x",
  "task.rescheduled": "y",
} as const;

const OPERATIONS = new Map<string, string>(Object.entries(LETTERS).map(([what, letter]) => [letter, what]));

export type NotedOperation = keyof typeof LETTERS;

export interface NoteDetails {
  readonly message: string;
  readonly blocker?: string;
}

/** Up to 0.12.0, the stored details of the letters from "r" on also repeat the operation as `what`. */
type Details = Partial<NoteDetails>;

/** `names` has two lines for each operation, its task and its worker: no name is empty or has a line break. `details` and `durations` are by place. */
export type Stretch = readonly [
  atMs: number,
  by: string | null,
  letters: string,
  names: string,
  details: Readonly<Record<number, Details>> | null,
  durations?: readonly (number | null)[],
];

export class Notes {
  readonly #letters: string[] = [];
  readonly #names: string[] = [];
  readonly #durations: (number | null)[] = [];
  #details: Record<number, Details> | null = null;

  get length(): number {
    return this.#letters.length;
  }

  add(what: NotedOperation, task: string | null, worker: string | null, details?: NoteDetails): void {
    if (details !== undefined) (this.#details ??= {})[this.length] = details;
    this.#letters.push(LETTERS[what]);
    this.#durations.push(null);
    this.#names.push(task ?? "", worker ?? "");
  }

  /** Gives the latest operation a duration. */
  took(durationMs: number): void {
    if (this.length > 0) this.#durations[this.length - 1] = Math.round(durationMs);
  }

  /** Whether an operation begins like this. */
  has(beginning: string): boolean {
    return this.#letters.some((letter) => OPERATIONS.get(letter)?.startsWith(beginning));
  }

  toStretch(atMs: number, by: string | null): Stretch {
    return [atMs, by, this.#letters.join(""), this.#names.join("\n"), this.#details, this.#durations];
  }
}

/** The entries whose operations begin like this; `first` is the number of the stretch's first one. */
export function* entriesIn(stretch: Stretch, first: number, beginning: string): Iterable<TrailEntry> {
  const [atMs, by, letters, lines, details, durations] = stretch;
  let names: readonly string[] | undefined;
  for (let place = 0; place < letters.length; place += 1) {
    const what = OPERATIONS.get(letters.charAt(place)) ?? "";
    if (!what.startsWith(beginning)) continue;
    const [task = "", worker = ""] = (names ??= lines.split("\n")).slice(2 * place, 2 * place + 2);
    const durationMs = durations?.[place] ?? null;
    yield {
      number: first + place,
      atMs,
      what,
      by,
      ...(task !== "" && { task }),
      ...(worker !== "" && { worker }),
      ...(durationMs !== null && { durationMs }),
      ...details?.[place],
    };
  }
}
