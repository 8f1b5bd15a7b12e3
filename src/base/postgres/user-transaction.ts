/**
 * A transaction that holds an application's writes, followed by the library's own statement.
 *
 * It has the application's default isolation level. The library's statement comes last, so that its rows are locked
 * briefly, and so that it fails if the application's code has swallowed an error.
 */
import { setTimeout as pause } from "node:timers/promises";
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { WaitTimeoutError } from "../errors.js";
import { codeOf, propertyOf } from "../mishaps.js";
import type { Checkout } from "./checkout.js";
import type { Database } from "./database.js";
import { COMMIT_SYNCHRONOUSLY } from "./durable-commit.js";
import type { SqlSession } from "./session.js";
import { within } from "./within.js";

export interface UserTransaction {
  /** The limit for `userWrites`, in milliseconds. */
  readonly timeoutMs: number;
  /** Called again if the transaction is repeated. */
  readonly userWrites: (session: SqlSession) => Promise<void>;
  /** Returns false to roll back. */
  readonly ownWrite: (session: SqlSession) => Promise<boolean>;
}

export type TransactionOutcome =
  | { readonly type: "committed" | "conflict" }
  | { readonly type: "refused"; readonly error: unknown };

/** A serialization failure and a deadlock: the transaction is repeated at once. */
const COLLISIONS: ReadonlySet<string> = new Set(["40001", "40P01"]);
const COLLISIONS_MAX = 10;
/** A primary that has become a standby, and a full disk. They are an outage, not a fault of the writes. */
const OUTAGES: ReadonlySet<string> = new Set(["25006", "53100"]);

/** @throws StateManagerError if it is unknown whether the transaction has committed */
export async function transact(database: Database, transaction: UserTransaction): Promise<TransactionOutcome> {
  let overdue: WaitTimeoutError | undefined;
  const work = async (session: Checkout): Promise<TransactionOutcome> => {
    for (let collisions = 1; ; collisions += 1) {
      try {
        return await attempt(session, transaction, database.silenceMs);
      } catch (error) {
        // Throwing closes the connection, so that overdue writes cannot continue in another caller's transaction.
        if (error instanceof WaitTimeoutError) throw (overdue = error);
        if (OUTAGES.has(codeOf(error))) throw error;
        // If the connection answers, the error was not its loss.
        await session.query("rollback").catch(() => Promise.reject(error as Error));
        if (!COLLISIONS.has(codeOf(error))) return { type: "refused", error };
        if (collisions === COLLISIONS_MAX) throw error;
        await pause(Math.random() * exponentialDelayMs(1, Infinity, collisions));
      }
    }
  };
  return database.use(work).catch((error: unknown) => {
    if (overdue === undefined) throw error;
    return { type: "refused", error: overdue };
  });
}

async function attempt(session: Checkout, transaction: UserTransaction, silenceMs: number) {
  const { timeoutMs, userWrites, ownWrite } = transaction;
  // The server does not notice a closed connection while a statement waits for a lock. SHOW takes no snapshot, so the
  // application can still choose an isolation level.
  const results = await session.query(
    `begin; set local idle_in_transaction_session_timeout = ${silenceMs};
     set local lock_timeout = ${Math.min(timeoutMs + 500, silenceMs)}; show role`,
  );
  const role = propertyOf([results].flat().at(-1)?.rows[0], "role");
  const timedOut = (): Error => new WaitTimeoutError("the end of your writes (writeTimeoutMs)", timeoutMs);
  await within(userWrites(session.connection), timeoutMs, undefined, timedOut);
  // The writes may have switched to a tenant's role, which has no privileges on the library's tables.
  if (typeof role === "string")
    await session.query(`select set_config('role', $1, false), ${COMMIT_SYNCHRONOUSLY}`, [role]);
  else await session.query(`select ${COMMIT_SYNCHRONOUSLY}`);
  const isWritten = await ownWrite(session).catch(falseIfLocked);
  await session.query(isWritten ? "commit" : "rollback");
  return { type: isWritten ? "committed" : "conflict" } as const;
}

/** Another writer has held the library's row for the whole time, which is no fault of the application's writes. */
function falseIfLocked(error: unknown): false {
  if (codeOf(error) === "55P03") return false;
  throw error;
}
