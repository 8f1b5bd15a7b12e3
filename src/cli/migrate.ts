/** `fractal-tree migrate`: creates or updates all tables of an application in PostgreSQL. */
import { migrate, missingMigrations } from "../base/postgres/migrations.js";
import { OptionalObjects } from "../base/postgres/optional-objects.js";
import { quotedSchema } from "../base/postgres/schema-name.js";
import type { SqlSession } from "../base/postgres/session.js";
import { LEDGERS } from "./ledgers.js";
import { folderOf, STORAGE_HELP, STORAGE_OPTIONS, storageOf, withSession } from "./storage.js";
import { OUTPUT_OPTIONS, parseOptions, showHelp, UsageError } from "./usage.js";

const USAGE = "usage: fractal-tree migrate --storage URL [--schema NAME] [--json]";

const HELP = `${USAGE}

Creates or updates all tables of an application, for replicas that start with autoMigrate: false. Run it before each
deploy, as a role that owns the schema or may create it. It is safe to repeat, and beside running replicas of the same
wire version. It waits for those of an older one to stop, so take your backup first.
docs/reference/cli.md lists the privileges that the replicas' role needs.

A migration, here or at a start, waits at most 100 ms for each lock that would hold up your statements, and then tries
again. After a minute, or a replica's startTimeoutMs, it fails and names the blocking session. An index on a large table
is built without blocking writes, once older transactions and dumps have ended. The command waits for that, and a start
does not. Behind a pooler, the role's statement_timeout limits the build.

  --json               one line of JSON: { ok, schema, parts: [{ part, version, applied }] }

${STORAGE_HELP}

Exit codes: 0 done, 1 failed, 2 bad arguments.`;

/** A migration may build an index on a large table. */
const STATEMENT_TIMEOUT_MS = 24 * 3_600_000;

interface MigratedPart {
  readonly part: string;
  readonly version: number;
  /** How many migrations were missing. */
  readonly applied: number;
}

/** Resolves to the exit code. @throws UsageError, StateManagerError */
export async function migrateCommand(args: readonly string[]): Promise<number> {
  const flags = parseOptions(args, { ...STORAGE_OPTIONS, ...OUTPUT_OPTIONS }, USAGE);
  if (flags.help === true) return showHelp(HELP);
  if (folderOf(flags, USAGE) !== undefined)
    throw new UsageError("a folder has no tables to migrate; start the new release on it as it is", USAGE);
  const storage = storageOf(flags, USAGE);
  if (storage === undefined) throw new UsageError("--storage (or FRACTAL_TREE_STORAGE) is missing", USAGE);
  const { schema } = storage;
  const parts = await withSession(storage, STATEMENT_TIMEOUT_MS, (session) => migrateAll(session, schema));
  const lines = [...parts.map(describePart), `The schema ${schema} is up to date.`];
  console.log(flags.json === true ? JSON.stringify({ ok: true, schema, parts }) : lines.join("\n"));
  return 0;
}

async function migrateAll(session: SqlSession, schema: string): Promise<MigratedPart[]> {
  const parts: MigratedPart[] = [];
  let hasWaited = false;
  const onBlocked = ({ message }: Error): void => {
    if (!hasWaited) console.error(`waiting: ${message}`);
    hasWaited = true;
  };
  for (const [part, ledger] of Object.entries(LEDGERS)) {
    const applied = await missingMigrations(session, quotedSchema(schema), ledger);
    if (applied > 0) await migrate(session, quotedSchema(schema), ledger, { onBlocked });
    parts.push({ part, version: ledger.migrations.length, applied });
  }
  const objects = Object.values(LEDGERS).flatMap((ledger) => ledger.optional ?? []);
  const optional = new OptionalObjects(quotedSchema(schema), objects);
  const { isComplete, taken } = await optional.inspect(session);
  for (const message of taken) console.error(`warning: ${message}`);
  if (isComplete) return parts;
  console.error("Replicas can start now. Building indexes, which waits for open transactions and dumps to end.");
  await optional.complete(session, { onBlocked });
  return parts;
}

function describePart({ part, version, applied }: MigratedPart): string {
  if (applied === 0) return `${part}: unchanged`;
  return `${part}: ${applied === version ? "created at" : "updated to"} version ${version}`;
}
