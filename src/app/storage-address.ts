/** Reads the option `storage`. A value that it does not know selects nothing, so a typo never loses data silently. */
import { fileURLToPath } from "node:url";
import { InvalidOptionError } from "../errors.js";
import { propertyOf } from "../mishaps.js";
import { flag } from "../option-checks.js";
import { sizeOf } from "../postgres/connection-limit.js";
import type { Address } from "../postgres/connections.js";
import { quotedSchema } from "../postgres/schema-name.js";
import type { SqlPool } from "../postgres/session.js";

export type StorageAddress =
  | { readonly kind: "memory" }
  | { readonly kind: "folder"; readonly dir: string }
  | { readonly kind: "postgres"; readonly database: Address }
  | { readonly kind: "jetstream" };

interface Given {
  readonly storage: unknown;
  readonly nats?: unknown;
  readonly schema?: string;
  readonly autoMigrate?: boolean;
  readonly listenUrl?: unknown;
}

const RULE = 'a postgres:// URL, a pool of pg, "file:DIR", "jetstream" or "memory"';
/** One connection listens, one is left for heartbeats, and the rest work. */
const POOL_SIZE_MIN = 4;
const POSTGRES_URL = /^postgres(ql)?:\/\//i;

/** @throws InvalidOptionError */
export function storageAddressOf(given: Given): StorageAddress {
  const address = parse(given.storage);
  const { kind } = address;
  const { nats, listenUrl, schema, autoMigrate = true } = given;
  if (schema !== undefined) quotedSchema(schema);
  flag("autoMigrate", autoMigrate);
  if (nats !== undefined && !isNatsAddress(nats))
    throw new InvalidOptionError("nats", printable(nats), "the address of a NATS server, { servers }, or left out");
  if (kind === "jetstream" && nats === undefined)
    throw new InvalidOptionError("nats", nats, 'the address of a NATS server with storage "jetstream"');
  if ((kind === "memory" || kind === "folder") && nats !== undefined)
    throw new InvalidOptionError("nats", typeof nats, "left out with a storage that only one process can use");
  if (listenUrl !== undefined && !(typeof listenUrl === "string" && POSTGRES_URL.test(listenUrl)))
    throw new InvalidOptionError("listenUrl", printable(listenUrl), "a postgres:// URL");
  return address;
}

function isNatsAddress(nats: unknown): boolean {
  return typeof nats === "string" ? nats !== "" : propertyOf(nats, "servers") !== undefined;
}

function checkPool(pool: SqlPool): SqlPool {
  if (propertyOf(pool, "connectionParameters") !== undefined)
    throw new InvalidOptionError("storage", "object", RULE, "got a Client of pg");
  if (sizeOf(pool) >= POOL_SIZE_MIN) return pool;
  throw new InvalidOptionError("storage", "object", `a pool with max >= ${POOL_SIZE_MIN}`, "got a smaller one");
}

function parse(storage: unknown): StorageAddress {
  if (typeof propertyOf(storage, "connect") === "function")
    return { kind: "postgres", database: { pool: checkPool(storage as SqlPool) } };
  if (storage === "memory" || storage === "jetstream") return { kind: storage };
  if (typeof storage === "string" && POSTGRES_URL.test(storage))
    return { kind: "postgres", database: { connectionString: storage } };
  if (typeof storage === "string" && /^file:\/\/\/.*%[\da-f]{2}/i.test(storage))
    return { kind: "folder", dir: fileURLToPath(storage) };
  const [, dir] = typeof storage === "string" ? (/^file:(?:\/\/)?(.+)$/s.exec(storage) ?? []) : [];
  if (dir !== undefined && dir.trim() !== "") return { kind: "folder", dir };
  throw new InvalidOptionError("storage", printable(storage), RULE);
}

/** A misspelt URL or a `key=value` string may contain a password, so only its start is shown. */
function printable(value: unknown): unknown {
  if (typeof value !== "string") return value === undefined || value === null ? value : typeof value;
  return /[@=]/.test(value) ? `${/^[\w+.-]*(:\/\/)?/.exec(value)?.[0]}…` : value;
}
