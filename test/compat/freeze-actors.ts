/**
 * `npx tsx test/compat/freeze-actors.ts NAME`: writes samples of the build's actor formats to test/compat/frozen-actors/NAME.
 * With `--history` after the name, it writes those of the history to test/compat/frozen-history/NAME.
 * With `--handoffs`, it writes actors that wait for tasks and runs to test/compat/frozen-handoffs/NAME.
 * With `--enqueues`, it writes the tasks of `enqueueTask` to test/compat/frozen-enqueues/NAME.
 * With `--transactions`, it writes waiting posts and signals to test/compat/frozen-transactions/NAME.
 * With `--creations`, it writes a waiting creation of an actor to test/compat/frozen-creations/NAME.
 * With `--create-option`, it writes waiting events with that option to test/compat/frozen-create-option/NAME.
 * With `--queued-runs`, it writes runs that wait for a slot to test/compat/frozen-queued-runs/NAME.
 * With `--retries`, it writes tasks that wait in the backlog for a retry to test/compat/frozen-retries/NAME.
 * With `--records`, it writes ended tasks, a row of `create_task` and their backup to test/compat/frozen-records/NAME.
 * With `--additions`, it writes fields that have no format version of their own to test/compat/frozen-additions/NAME.
 * With `--recoveries`, it writes redriven tasks and a crashed folder to test/compat/frozen-recoveries/NAME.
 * With `--ignored-events`, it writes an actor that has ignored events to test/compat/frozen-ignored-events/NAME.
 * With `--due-times`, it writes snoozed, rescheduled and rate-limited tasks to test/compat/frozen-due-times/NAME.
 * With `--takeovers`, it writes the evidence of a root's death to test/compat/frozen-takeovers/NAME.
 * With `--typed-values`, it writes runs with dates, bytes and bigints to test/compat/frozen-typed-values/NAME.
 * With `--buffers`, it writes an actor and a run that hold a `Buffer` to test/compat/frozen-buffers/NAME.
 * With `--step-buffers`, it writes a step's task with a `Buffer` in its input to test/compat/frozen-step-buffers/NAME.
 * With `--inherited-keys`, it writes a re-run after a child's timeout to test/compat/frozen-inherited-keys/NAME.
 * With `--kept-keys`, it writes a re-run with `keepKeys` to test/compat/frozen-kept-keys/NAME.
 * With `--withdrawals`, it writes a task that its step has cancelled to test/compat/frozen-withdrawals/NAME.
 * With `--checkpoints`, it writes checkpoints, a wake and their backup to test/compat/frozen-checkpoints/NAME.
 * With `--marked-values`, it writes checkpoints with `Buffer`s and errors to test/compat/frozen-marked-values/NAME.
 * With `--confined-tasks`, it writes a confined child's backlog to test/compat/frozen-confined-tasks/NAME.
 * With `--links`, it writes linked tasks at a site and at head office to test/compat/frozen-links/NAME.
 * With `--link-changes`, it writes linked tasks that have moved or were replaced to test/compat/frozen-link-changes/NAME.
 * With `--asks`, it writes open asks, a reply and a refusal to test/compat/frozen-asks/NAME.
 * With `--backlog`, it writes a task backlog and its backup to test/compat/frozen-backlog/NAME.
 */
import { execFileSync } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { stopPostgres } from "./postgres-dumps.js";
import { ADDITION_FORMATS } from "./stored/stored-additions.js";
import { ASK_FORMATS } from "./stored/stored-asks.js";
import { BACKLOG_FORMATS } from "./stored/stored-backlog.js";
import { CHECKPOINT_FORMATS, CHECKPOINT_MARK_FORMATS } from "./stored/stored-checkpoints.js";
import { BUFFER_FORMATS, STEP_BUFFER_FORMATS } from "./stored/stored-buffers.js";
import { CONFINED_TASK_FORMATS } from "./stored/stored-confined-tasks.js";
import { CREATE_OPTION_FORMATS } from "./stored/stored-create-option.js";
import { DUE_TIME_FORMATS } from "./stored/stored-due-times.js";
import { ENQUEUE_FORMATS } from "./stored/stored-enqueues.js";
import { ACTOR_FORMATS, dataFolder, type Origin } from "./stored/stored-formats.js";
import { HANDOFF_FORMATS } from "./stored/stored-handoffs.js";
import { HISTORY_FORMATS } from "./stored/stored-history.js";
import { IGNORED_EVENT_FORMATS } from "./stored/stored-ignored-events.js";
import { QUEUED_RUN_FORMATS } from "./stored/stored-queued-runs.js";
import { INHERITED_KEY_FORMATS } from "./stored/stored-inherited-keys.js";
import { KEPT_KEY_FORMATS } from "./stored/stored-kept-keys.js";
import { LINK_CHANGE_FORMATS } from "./stored/stored-link-changes.js";
import { LINK_FORMATS } from "./stored/stored-links.js";
import { RECORD_FORMATS } from "./stored/stored-records.js";
import { RECOVERY_FORMATS } from "./stored/stored-recoveries.js";
import { RETRY_FORMATS } from "./stored/stored-retries.js";
import { TAKEOVER_FORMATS } from "./stored/stored-takeovers.js";
import { CREATION_FORMATS, TRANSACTION_FORMATS } from "./stored/stored-transactions.js";
import { TYPED_VALUE_FORMATS } from "./stored/stored-typed-values.js";
import { WITHDRAWAL_FORMATS } from "./stored/stored-withdrawals.js";
import { importWithoutStacks } from "./without-stacks.js";

const [name = ""] = process.argv.slice(2);
if (!/^\w[\w.-]*$/.test(name)) throw new Error("usage: npx tsx test/compat/freeze-actors.ts NAME");

const FORMATS = {
  actors: ACTOR_FORMATS,
  additions: ADDITION_FORMATS,
  asks: ASK_FORMATS,
  buffers: BUFFER_FORMATS,
  backlog: BACKLOG_FORMATS,
  checkpoints: CHECKPOINT_FORMATS,
  "marked-values": CHECKPOINT_MARK_FORMATS,
  "confined-tasks": CONFINED_TASK_FORMATS,
  "create-option": CREATE_OPTION_FORMATS,
  creations: CREATION_FORMATS,
  "due-times": DUE_TIME_FORMATS,
  enqueues: ENQUEUE_FORMATS,
  history: HISTORY_FORMATS,
  handoffs: HANDOFF_FORMATS,
  "ignored-events": IGNORED_EVENT_FORMATS,
  "queued-runs": QUEUED_RUN_FORMATS,
  "inherited-keys": INHERITED_KEY_FORMATS,
  "kept-keys": KEPT_KEY_FORMATS,
  "link-changes": LINK_CHANGE_FORMATS,
  links: LINK_FORMATS,
  records: RECORD_FORMATS,
  recoveries: RECOVERY_FORMATS,
  retries: RETRY_FORMATS,
  "step-buffers": STEP_BUFFER_FORMATS,
  takeovers: TAKEOVER_FORMATS,
  transactions: TRANSACTION_FORMATS,
  withdrawals: WITHDRAWAL_FORMATS,
  "typed-values": TYPED_VALUE_FORMATS,
};
const kinds = Object.keys(FORMATS) as readonly (keyof typeof FORMATS)[];
const samples = kinds.find((each) => process.argv.includes(`--${each}`)) ?? "actors";
const frozen = fileURLToPath(new URL(`frozen-${samples}/${name}`, import.meta.url));
await mkdir(frozen); // It fails if the name is taken: frozen data is never written again.
const api = await importWithoutStacks(fileURLToPath(new URL("../..", import.meta.url)));
await using _ = { [Symbol.asyncDispose]: stopPostgres };
for (const [engine, format] of Object.entries(FORMATS[samples])) {
  await using data = await dataFolder();
  await format.write(api, data.path);
  const origin: Origin = { atMs: Date.now(), folder: data.path };
  await writeFile(join(data.path, "origin.json"), JSON.stringify(origin));
  execFileSync("tar", ["-czf", join(frozen, `${engine}.tar.gz`), "--numeric-owner", "."], { cwd: data.path });
}
