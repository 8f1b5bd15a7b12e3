/** What the commands share that look at a tree or act on it: their flags, a client, signals, and how they fail. */
import { userInfo } from "node:os";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CommandError, InvalidOptionError, InvalidPathError, WaitTimeoutError } from "../../base/errors.js";
import { type Client, createClient } from "../../index.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { redactErrorData } from "../../operations/observe/redaction.js";
import { declineDirectRoutes } from "../../pools/direct/offers.js";
import { Observer } from "../../operations/observe/observer.js";
import { UnknownOutcomeError } from "../../operations/observe/unknown-outcome.js";
import { assertPath, rootOf } from "../../tree/protocol/path.js";
import type { Transport } from "../../tree/transport/transport.js";
import type { PostgresStateOptions, Workflows } from "../../workflows.js";
import { CLIENT_OPTIONS, CONNECTION_HELP, CONNECTION_OPTIONS, identityOf, openTransport } from "../connection.js";
import { environment, visitedDatabase } from "../environment.js";
import { interruptible } from "../interruption.js";
import {
  applicationName,
  hasNatsAddress,
  openNotifications,
  refusalAdvice,
  rewordSilence,
  silentRootAdvice,
  STORAGE_HELP,
  STORAGE_OPTIONS,
  storageUnlessTree,
  storedSecret,
  usesNats,
} from "../storage.js";
import { flagOf, OUTPUT_OPTIONS, type parseOptions, showHelp, TEXT, timeoutOf, UsageError } from "../usage.js";
import { withCommands } from "./advice.js";
import { printable, printLines, toJson } from "./text.js";

export const VISIT_OPTIONS = {
  ...CONNECTION_OPTIONS,
  ...STORAGE_OPTIONS,
  ...CLIENT_OPTIONS,
  ...OUTPUT_OPTIONS,
  "timeout-ms": TEXT,
} as const;

export const VISIT_HELP = `  --json               JSON, one value on each line; a failure is { "error": … }
  --timeout-ms N       how long to wait for the root, and for each answer. Default: 10000
  --root ID            the root, if no PATH names it. Default: FRACTAL_TREE_ROOT, or the tree's name
  --as NAME            the client name that permissions apply to. Default: FRACTAL_TREE_CLIENT, or cli
  --tree-id ID         the nodes' option treeId, if they have one

Without --storage, runs are read from the tree's store, or FRACTAL_TREE_POSTGRES_URL and FRACTAL_TREE_POSTGRES_SCHEMA.
With it, the tree's name is read from the schema, and --servers or NATS_URL is used if the replicas have the option nats.`;

type Flags = ReturnType<typeof parseOptions<typeof VISIT_OPTIONS>>;

export interface Visit {
  readonly client: Client;
  /** The one that was given, or the root's. */
  readonly path: string;
  /** What actions are recorded with: the user of this machine, and the client. */
  readonly who: string;
  readonly observer: Observer;
  /** For each call. The signal aborts when the command is interrupted, or nobody reads its output any more. */
  readonly within: { readonly timeoutMs: number; readonly signal: AbortSignal };
}

interface Plan {
  readonly flags: Flags;
  readonly usage: string;
  readonly path?: string | undefined;
}

/** The tree or the application that the flags name. */
interface Target {
  readonly transport: Transport & AsyncDisposable;
  /** Where the runs are; undefined for the tree's store. */
  readonly database: PostgresStateOptions | undefined;
  /** Of an application: its root, and what to check if that root is silent. */
  readonly application?: { readonly root: string; readonly advice: string; readonly isOnNats: boolean };
}

/** The error of a command that has found something all the same, such as the crash of a machine that is down. */
export class FailureWithFindings extends Error {
  /** They go to stdout. */
  readonly lines: readonly string[];
  /** With `--json`, the output has these beside `error`. */
  readonly fields: object;

  constructor(cause: unknown, lines: readonly string[], fields: object) {
    super(textOf(cause), { cause });
    this.lines = lines;
    this.fields = fields;
  }
}

/** Returns the exit code. */
export function printHelp(usage: string, help: string): number {
  return showHelp(`${usage}\n\n${help}\n${VISIT_HELP}\n\n${STORAGE_HELP}\n\n${CONNECTION_HELP}`);
}

/** Resolves to the exit code. @throws UsageError */
export async function visit(plan: Plan, act: (visit: Visit) => Promise<unknown>): Promise<number> {
  const { signal, exitCode, end } = interruptible();
  const unread = new AbortController();
  process.stdout.on("error", () => unread.abort());
  try {
    await asClient(plan, AbortSignal.any([signal, unread.signal]), act);
    return signal.aborted ? exitCode() : 0;
  } catch (error) {
    return signal.aborted ? exitCode() : failed(error, plan);
  } finally {
    end();
  }
}

/** As `visit`, for an action on many items. `act` resolves with whether it has changed all that it should. */
export async function visitInBulk(plan: Plan, act: (visit: Visit) => Promise<boolean>): Promise<number> {
  let isComplete = true;
  const code = await visit(plan, async (here) => (isComplete = await act(here)));
  return code === 0 && !isComplete ? 1 : code;
}

async function asClient({ flags, usage, path }: Plan, signal: AbortSignal, act: (visit: Visit) => Promise<unknown>) {
  const timeoutMs = timeoutOf(flags, 10_000, usage);
  if (path !== undefined) assertPath("PATH", path);
  const { database, application, ...target } = await openTarget(flags, usage, timeoutMs);
  await using transport = target.transport;
  const { root, name, treeId } = identityOf(
    { ...flags, root: path === undefined ? (flags.root ?? application?.root) : rootOf(path) },
    transport.tree,
  );
  await using client = createClient({
    root,
    name,
    transport,
    treeId,
    commandTimeoutMs: timeoutMs,
    shutdownTimeoutMs: 1_000,
    logger: "silent",
  });
  declineDirectRoutes(client);
  await client.ready({ timeoutMs, signal }).catch((error: unknown) => {
    const advice =
      path === undefined ? "give it by --root or FRACTAL_TREE_ROOT" : "begin the path with it, as in shop.orders";
    // On NATS, the client's advice about permissions applies.
    if (root === application?.root && !application.isOnNats) rewordSilence(error, timeoutMs);
    const known = refusalAdvice(error) ?? (root === application?.root ? application.advice : undefined);
    if (error instanceof WaitTimeoutError)
      error.message += known === undefined ? `. If the root has another name than ${root}, ${advice}` : `; ${known}`;
    throw error;
  });
  let opened: Promise<Workflows> | undefined;
  let endedWhy = "";
  client.on("node.ended", ({ reason }) => (endedWhy = reason));
  const who = `${userName()} (${client.path})`;
  const over = new AbortController();
  const within = { timeoutMs, signal: AbortSignal.any([signal, over.signal]) };
  // Actions that are still under way begin their records, for which the client waits as it ends.
  await using _ = { [Symbol.asyncDispose]: () => nextTurn(over.abort(new Error("the command has exited"))) };
  await act({
    client,
    path: path ?? root,
    who,
    observer: new Observer(client, {
      ...within,
      isForScripts: true,
      runs: () => (opened ??= openRuns(client, database)),
    }),
    within,
  });
  if (endedWhy !== "") throw new Error(`the client has ended: ${endedWhy}`);
}

async function openTarget(flags: Flags, usage: string, timeoutMs: number): Promise<Target> {
  const storage = storageUnlessTree(flags, usage);
  if (storage === undefined) return { transport: await openTransport(flags, usage), database: visitedDatabase() };
  const hasAddress = hasNatsAddress(flags, usage);
  const tree = await applicationName(storage, flags, timeoutMs);
  const isOnNats = await usesNats(storage, hasAddress, timeoutMs);
  return {
    transport: isOnNats
      ? await openTransport({ ...flags, tree }, usage)
      : await openNotifications(storage, tree, await storedSecret(storage, timeoutMs)),
    database: { ...storage, autoMigrate: false },
    application: { root: tree, advice: silentRootAdvice(isOnNats), isOnNats },
  };
}

/** Containers set no USER, and some run under an id that has no name. */
function userName(): string {
  try {
    return environment("USER") ?? userInfo().username;
  } catch {
    return "unknown user";
  }
}

async function openRuns(client: Client, database: Target["database"]): Promise<Workflows> {
  const { postgresState, workflows } = await import("../../workflows.js");
  if (database === undefined) return workflows(client, { runsMax: 0 });
  const state = postgresState(database);
  client.onStop("database", () => state.close());
  return workflows(client, { runsMax: 0, state });
}

function failed(thrown: unknown, plan: Plan): number {
  const findings = thrown instanceof FailureWithFindings ? thrown : null;
  const error = findings === null ? thrown : findings.cause;
  const { flags, usage } = plan;
  if (error instanceof UsageError) throw error;
  if (error instanceof InvalidOptionError || error instanceof InvalidPathError)
    throw new UsageError(withFlagName(error, flags), usage);
  const isUnknown = error instanceof UnknownOutcomeError;
  const cause = isUnknown ? error.cause : error;
  const {
    status,
    handlerCode,
    retryable,
    details: given,
  } = cause instanceof CommandError ? cause : ({} as Partial<CommandError>);
  const details = redactErrorData(given);
  const message = withCommands(textOf(error)) + adviceFor(codeOf(error), plan);
  const told = handlerCode ? ` (${handlerCode}${details === undefined ? "" : ` ${toJson(details)}`})` : "";
  if (flags.json === true) {
    const shown = {
      code: codeOf(error),
      message,
      status,
      handlerCode,
      retryable,
      details,
      ...(isUnknown && { outcome: "unknown" }),
    };
    console.log(toJson({ error: shown, ...findings?.fields }));
    return 1;
  }
  if (findings !== null) printLines(findings.lines);
  console.error(`fractal-tree: ${printable(message + told)}`);
  return 1;
}

/** Names the flag that the user has typed, such as `--updated-since`, in place of the parameter `updatedSince`. */
function withFlagName(error: InvalidOptionError | InvalidPathError, flags: Flags): string {
  if (!(error instanceof InvalidOptionError)) return error.message;
  const flag = flagOf(error.option);
  return flag.slice(2) in flags ? error.message.replace(error.option, flag) : error.message;
}

function adviceFor(code: string, { flags, usage }: Plan): string {
  if (code === "UNKNOWN_COMMAND") return ". fractal-tree call PATH lists what is served, by its full names";
  if (code === "WORKFLOW_NOT_FOUND" && (storageUnlessTree(flags, usage) ?? visitedDatabase()) === undefined)
    return ". Only the tree's store was asked: for runs in PostgreSQL, set FRACTAL_TREE_POSTGRES_URL";
  return "";
}
