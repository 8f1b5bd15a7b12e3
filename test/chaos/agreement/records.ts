/** What the processes of a run write down, so that it survives them. */
import { closeSync, openSync, readdirSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { KeyOperation } from "../../linearizability/models.js";
import { sharedNowMs } from "../records.js";

/** What is counted, each under a lock of its name; `claim` under the claim of a task. */
export const COUNTERS = ["file", "sql", "claim"] as const;
export type Counter = (typeof COUNTERS)[number];

/** Of one lock that was granted, named by its token. */
interface OfGrant {
  readonly counter: Counter;
  readonly token: number;
}

export type AgreementEvent =
  | (OfGrant & { readonly type: "granted"; readonly calledMs: number })
  /** It is about to write this number. */
  | (OfGrant & { readonly type: "adding"; readonly count: number })
  | (OfGrant & { readonly type: "added"; readonly count: number })
  /** A guard has refused the token: the number is not written. */
  | (OfGrant & { readonly type: "refused" })
  | (OfGrant & { readonly type: "releasing" })
  /** `isCertain`: it was given back, and had not been lost before. */
  | (OfGrant & { readonly type: "released"; readonly isCertain: boolean })
  /** Of the store: `id` names a call within its process. */
  | { readonly type: "called"; readonly id: number; readonly operation: KeyOperation }
  | { readonly type: "returned"; readonly id: number; readonly operation: KeyOperation | null }
  /** A root found that it holds the roots' own lock. It read the clock, `sinceMs`, before it looked. */
  | { readonly type: "holding"; readonly token: number; readonly sinceMs: number }
  | { readonly type: "ended"; readonly why: string }
  | { readonly type: "leads"; readonly term: number }
  | { readonly type: "failed"; readonly what: string };

export type AgreementRecord = AgreementEvent & {
  /** By a clock that all processes share, milliseconds. */
  readonly atMs: number;
  readonly process: string;
};

const SUFFIX = ".agreement";

export class AgreementJournal {
  readonly #file: number;
  readonly #process: string;

  constructor(folder: string, process: string) {
    this.#process = process;
    this.#file = openSync(join(folder, `${process}${SUFFIX}`), "a");
  }

  write(event: AgreementEvent): void {
    writeSync(this.#file, `${JSON.stringify({ ...event, atMs: sharedNowMs(), process: this.#process })}\n`);
  }

  close(): void {
    closeSync(this.#file);
  }
}

export function readAgreement(folder: string): readonly AgreementRecord[] {
  const files = readdirSync(folder).filter((name) => name.endsWith(SUFFIX));
  const lines = files.flatMap((name) => readFileSync(join(folder, name), "utf8").split("\n"));
  // The last line of a killed process may be a part.
  const whole = lines.filter((line) => line.endsWith("}"));
  return whole.map((line) => JSON.parse(line) as AgreementRecord).toSorted((a, b) => a.atMs - b.atMs);
}
