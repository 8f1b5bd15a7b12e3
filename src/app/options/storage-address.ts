/** Reads the option `storage`. A value that it does not know selects nothing, so a typo never loses data silently. */
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import { flag } from "../../base/option-checks.js";
import { sizeOf } from "../../base/postgres/connection-limit.js";
import type { Address } from "../../base/postgres/connections.js";
import { quotedSchema } from "../../base/postgres/schema-name.js";
import type { SqlPool } from "../../base/postgres/session.js";
import { type NamedStorage, parsePostgresUrl, parseStorage, schemeOrWord } from "./storage-text.js";

export type StorageAddress =
  | Exclude<NamedStorage, { readonly kind: "postgres" }>
  | { readonly kind: "postgres"; readonly database: Address };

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
const URL_RULE = "a postgres:// URL";
const DATABASE_RULE = "a postgres:// URL or a pool of pg";

/** @throws InvalidOptionError */
export function storageAddressOf(given: Given): StorageAddress {
  const address = parse(given.storage, RULE);
  if (isPool(given.storage, RULE) && sizeOf(given.storage) < POOL_SIZE_MIN)
    throw new InvalidOptionError("storage", "object", `a pool with max >= ${POOL_SIZE_MIN}`, "got a smaller one");
  const { kind } = address;
  const { nats, schema, autoMigrate = true } = given;
  if (schema !== undefined) quotedSchema(schema);
  flag("autoMigrate", autoMigrate);
  if (nats !== undefined && !isNatsAddress(nats))
    throw new InvalidOptionError("nats", printable(nats), "the address of a NATS server, { servers }, or left out");
  if (kind === "jetstream" && nats === undefined)
    throw new InvalidOptionError("nats", nats, 'the address of a NATS server with storage "jetstream"');
  if ((kind === "memory" || kind === "folder") && nats !== undefined)
    throw new InvalidOptionError("nats", typeof nats, "left out with a storage that only one process can use");
  listenUrlOf(given);
  return address;
}

/** Reads `storage` for a caller that takes only PostgreSQL, and a pool of any size. @throws InvalidOptionError */
export function databaseAddressOf(storage: unknown): Address {
  const address = parse(storage, DATABASE_RULE);
  if (address.kind === "postgres") return address.database;
  const problem = "because only PostgreSQL takes work without a replica; use startApp with this storage";
  throw new InvalidOptionError("storage", address.kind, DATABASE_RULE, problem);
}

/** Empty for a pool that was not made from a URL. */
export function urlOf({ connectionString, pool }: Address): string {
  const url = connectionString ?? propertyOf(propertyOf(pool, "options"), "connectionString");
  return typeof url === "string" ? url : "";
}

/** @throws InvalidOptionError */
export function listenUrlOf({ listenUrl }: Given): string | undefined {
  if (listenUrl === undefined) return undefined;
  if (typeof listenUrl === "string") return parsePostgresUrl("listenUrl", listenUrl, URL_RULE);
  throw new InvalidOptionError("listenUrl", printable(listenUrl), URL_RULE);
}

function isNatsAddress(nats: unknown): boolean {
  return typeof nats === "string" ? nats !== "" : propertyOf(nats, "servers") !== undefined;
}

/** @throws InvalidOptionError for a client, which has the method `connect` too */
function isPool(storage: unknown, rule: string): storage is SqlPool {
  if (typeof propertyOf(storage, "connect") !== "function") return false;
  if (propertyOf(storage, "connectionParameters") === undefined) return true;
  throw new InvalidOptionError("storage", "object", rule, "got a Client of pg");
}

function parse(storage: unknown, rule: string): StorageAddress {
  if (isPool(storage, rule)) return { kind: "postgres", database: { pool: storage } };
  if (typeof storage !== "string") throw new InvalidOptionError("storage", printable(storage), rule);
  const named = parseStorage("storage", storage, rule);
  if (named.kind !== "postgres") return named;
  return { kind: "postgres", database: { connectionString: named.connectionString } };
}

function printable(value: unknown): unknown {
  if (typeof value === "string") return schemeOrWord(value);
  return value === undefined || value === null ? value : typeof value;
}
