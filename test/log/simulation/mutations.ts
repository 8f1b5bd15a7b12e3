/** Known bugs of the log's rules, those of the model in which they were found among them: the simulation notices each. */
import type { Mutation } from "../../simulation/mutations/mutation.js";

const RECORD = "machines/log/record.ts";
const HOLDING = "machines/log/holding.ts";
const CANDIDATE = "machines/log/candidate.ts";

export const LOG_MUTATIONS: readonly Mutation[] = [
  {
    name: "lead-without-after",
    bug: "a claim counts although its writer had not read everything",
    withinSeeds: 100,
    edits: [
      {
        file: RECORD,
        find: "term > place.term && over === place.term && after === place.index",
        replace: "term > place.term",
      },
      {
        file: RECORD,
        find: 'if (over > place.term || (over === place.term && after > place.index)) return "odd";',
        replace: "void [after, over];",
      },
    ],
  },
  {
    name: "lease-ends-on-closed-connections",
    bug: "a living replica loses its lease because its connections have closed",
    withinSeeds: 40,
    edits: [{ file: "src/root/host.ts", find: 'if (evidence === "exited")', replace: 'if (evidence !== "exiting")' }],
  },
  {
    name: "sure-beside-a-suspect",
    bug: "the successor of a suspected root is sure at once",
    withinSeeds: 60,
    edits: [{ file: CANDIDATE, find: " && nowMs >= this.#contestedUntilMs", replace: "" }],
  },
  {
    name: "election-counted-twice",
    bug: "the former root's lease is backdated by more than its silence",
    withinSeeds: 60,
    edits: [{ file: "machines/log/lease-book.ts", find: "-= silentMs;", replace: "-= 2 * silentMs;" }],
  },
  {
    name: "no-chain",
    bug: "a record counts although the one before it was lost, or twice",
    withinSeeds: 20,
    edits: [{ file: RECORD, find: "isPresent && record.after === place.index", replace: "isPresent" }],
  },
  {
    name: "tokens-begin-anew",
    bug: "a new holder counts tokens from its own clock alone, which may be behind",
    withinSeeds: 100,
    edits: [
      { file: RECORD, find: "Math.max(place.token, wholeMs * TOKENS_PER_MS) + 1", replace: "wholeMs * TOKENS_PER_MS" },
    ],
  },
  {
    name: "sure-from-return",
    bug: "a holder is sure from when its record came back, not from when it was sent",
    withinSeeds: 400,
    edits: [
      { file: HOLDING, find: "this.#provenMs = sent.firstMs;", replace: "this.#provenMs = nowMs;" },
      {
        file: HOLDING,
        find: "returned(): Sent<Content> | null {",
        replace: "returned(nowMs = 0): Sent<Content> | null {",
      },
      { file: CANDIDATE, find: "holding.returned();", replace: "holding.returned(nowMs);" },
    ],
  },
  {
    name: "sure-from-repetition",
    bug: "a holder is sure from when it last repeated a record, though the first copy may be the one that came back",
    withinSeeds: 400,
    edits: [{ file: HOLDING, find: "this.#provenMs = sent.firstMs;", replace: "this.#provenMs = sent.latestMs;" }],
  },
  {
    name: "no-silence",
    bug: "a candidate claims the log as soon as its question came back",
    withinSeeds: 100,
    edits: [
      {
        file: CANDIDATE,
        find: "this.#vacantFromMs : this.#heardMs + silenceMs;",
        replace: "this.#vacantFromMs : this.#heardMs + 50;",
      },
      { file: CANDIDATE, find: "this.#options.silenceMs * (0.5 + wake.random / 2)", replace: "10 * wake.random" },
    ],
  },
  {
    name: "new-log-led-at-once",
    bug: "a log that was made anew is claimed while the holder of the old one is still sure",
    withinSeeds: 200,
    edits: [{ file: CANDIDATE, find: "nowMs + doubtMs);", replace: "nowMs + 0 * doubtMs);" }],
  },
  {
    name: "answered-from-memory",
    bug: "whoever asks is answered before the decision counts",
    withinSeeds: 20,
    edits: [
      {
        file: "src/log/decisions.ts",
        find: "this.#waiting.push({ settle: () => resolve(result), fail: reject });",
        replace: "resolve(result);\n      this.#waiting.push({ settle: () => {}, fail: reject });",
      },
    ],
  },
  {
    name: "deposed-keeps-its-state",
    bug: "who lost the log keeps decisions that never counted",
    withinSeeds: 100,
    edits: [{ file: "src/log/member.ts", find: "if (isWrong) this.#beginAnew();", replace: "void isWrong;" }],
  },
  {
    name: "old-state-kept",
    bug: "what was read of a log that was made anew stays",
    withinSeeds: 100,
    edits: [{ file: "src/log/member.ts", find: "this.#replica.clear();", replace: "" }],
  },
  {
    name: "snapshot-with-late-keys",
    bug: "a snapshot has keys that were set after it began, so that their order changes",
    withinSeeds: 400,
    edits: [
      {
        file: "machines/log/log-tables.ts",
        find: "if (since < index) yield",
        replace: "if (since < Infinity * index) yield",
      },
    ],
  },
  {
    name: "snapshot-without-late-changes",
    bug: "what was decided while a snapshot was written is not set again",
    withinSeeds: 100,
    edits: [
      {
        file: "src/log/replica.ts",
        find: "for (const { decisions, index } of late) this.#decided(decisions, index);",
        replace: "void late;",
      },
    ],
  },
  {
    name: "shortened-too-early",
    bug: "records are removed as soon as a snapshot begins",
    withinSeeds: 100,
    edits: [
      {
        file: "src/log/snapshots.ts",
        find: 'if (part?.step === "first") this.#begin({ sequence, index, wallMs, bytes: 0, term });',
        replace:
          'if (part?.step === "first") {\n      this.#begin({ sequence, index, wallMs, bytes: 0, term });\n      return sequence + 1;\n    }',
      },
    ],
  },
];
