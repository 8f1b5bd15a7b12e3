/** The checks of `doctor --storage` in their order. A check is left out if one that it depends on has failed. */
import { textOf } from "../../base/mishaps.js";
import type { Transport } from "../../tree/transport/transport.js";
import { postgresState } from "../../workflows/state/postgres-state.js";
import {
  applicationName,
  openNotifications,
  silentRootAdvice,
  type Storage,
  storedSecret,
  usesNats,
  withSession,
} from "../storage.js";
import { checkDatabase, checkTables } from "./database.js";
import { attempt, type Examination, examineNats } from "./examination.js";
import { type Finding, judged } from "./finding.js";
import { checkNotifications, SLOW_NOTIFICATIONS_CURE } from "./notifications.js";
import { checkRecovery } from "./recovery.js";
import { checkRuns } from "./runs.js";
import { checkNode } from "./servers.js";
import { checkTree } from "./tree.js";

export interface AppExamination {
  readonly storage: Storage;
  /** The name that the user expects, if any. */
  readonly tree: string | undefined;
  readonly timeoutMs: number;
  /** As whom to look at the application of this name. */
  readonly clientOf: (name: string) => { readonly root: string; readonly name: string; readonly treeId: string };
  /** The checks of NATS for the application of this name; null if no NATS address is given. */
  readonly natsOf: ((name: string) => Examination) | null;
}

const STORAGE_CURE = "check --storage (or FRACTAL_TREE_STORAGE) and --schema (or FRACTAL_TREE_SCHEMA)";

export async function* examineApplication(plan: AppExamination): AsyncIterable<Finding> {
  const { storage, natsOf, timeoutMs } = plan;
  yield checkNode();
  const database = await attempt("postgres", () => withSession(storage, timeoutMs, checkDatabase), STORAGE_CURE);
  yield* database;
  if (database.some(({ status }) => status === "fail")) return;
  const readTables = () => withSession(storage, timeoutMs, (session) => checkTables(session, storage.schema));
  const tables = await attempt("tables", readTables, STORAGE_CURE);
  yield* tables;
  let name: string;
  let isOnNats: boolean;
  try {
    name = await applicationName(storage, { tree: plan.tree }, timeoutMs);
    isOnNats = await usesNats(storage, natsOf !== null, timeoutMs);
  } catch (error) {
    yield { check: "application", status: "fail", found: textOf(error), cure: STORAGE_CURE };
    return;
  }
  yield judged("application", `the schema ${storage.schema} belongs to ${name}`);
  const readRecovery = (): Promise<readonly Finding[]> =>
    withSession(storage, timeoutMs, (session) => checkRecovery(session, storage.schema));
  if (tables.every(({ status }) => status !== "fail")) yield* await attempt("recovery", readRecovery, STORAGE_CURE);
  const findings = isOnNats && natsOf !== null ? examineNats(natsOf(name)) : examineNotifications(plan, name);
  for await (const finding of findings) {
    // An application's runs are in its tables. The store matters only if a restored log has left stuck runs in it.
    if (finding.check !== "runs" || finding.status !== "ok") yield finding;
  }
  yield* await attempt("runs", () => checkStoredRuns(storage), STORAGE_CURE);
}

async function* examineNotifications(plan: AppExamination, name: string): AsyncIterable<Finding> {
  const { storage, clientOf, timeoutMs } = plan;
  let secret: string;
  try {
    secret = await storedSecret(storage, timeoutMs);
  } catch (error) {
    yield { check: "tree", status: "fail", found: textOf(error), cure: STORAGE_CURE };
    return;
  }
  let opened: Transport & AsyncDisposable;
  try {
    opened = await openNotifications(storage, name, secret);
  } catch (error) {
    const cure = "give --storage a URL that bypasses any pooler, or give the application's NATS address by --servers";
    yield { check: "notify", status: "fail", found: textOf(error), cure };
    return;
  }
  await using transport = opened;
  yield* await attempt("notify", () => withSession(storage, timeoutMs, checkNotifications), SLOW_NOTIFICATIONS_CURE);
  const options = { timeoutMs, deniedSubjects: async () => [], isApplication: true };
  const check = () => checkTree({ ...clientOf(name), transport }, options);
  yield* await attempt("tree", check, silentRootAdvice(false));
}

async function checkStoredRuns(storage: Storage): Promise<readonly Finding[]> {
  await using state = postgresState({ ...storage, autoMigrate: false });
  return await checkRuns(state);
}
