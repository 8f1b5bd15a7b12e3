/** Reads the option `storage`. A value that it does not know selects nothing, so a typo never loses data silently. */
import { InvalidOptionError } from "../errors.js";
import { propertyOf } from "../mishaps.js";
import type { Address } from "../postgres/connections.js";
import type { SqlPool } from "../postgres/session.js";

export type StorageAddress =
  | { readonly kind: "memory" }
  | { readonly kind: "folder"; readonly dir: string }
  | { readonly kind: "postgres"; readonly database: Address }
  | { readonly kind: "jetstream" };

interface Given {
  readonly storage: unknown;
  readonly nats?: unknown;
  readonly schema?: unknown;
  readonly autoMigrate?: unknown;
  readonly listenUrl?: unknown;
}

const RULE = 'a postgres:// URL, a pool of pg, "file:DIR", "jetstream" or "memory"';
const POSTGRES_URL = /^postgres(ql)?:\/\//i;

/** @throws InvalidOptionError */
export function storageAddressOf(given: Given): StorageAddress {
  const address = parse(given.storage);
  const { kind } = address;
  const { nats, listenUrl } = given;
  if (nats === "") throw new InvalidOptionError("nats", nats, "the address of a NATS server, or left out");
  if (kind === "jetstream" && nats === undefined)
    throw new InvalidOptionError("nats", nats, 'the address of a NATS server with storage "jetstream"');
  if ((kind === "memory" || kind === "folder") && nats !== undefined)
    throw new InvalidOptionError("nats", typeof nats, "left out with a storage that only one process can use");
  if (listenUrl !== undefined && !(typeof listenUrl === "string" && POSTGRES_URL.test(listenUrl)))
    throw new InvalidOptionError("listenUrl", printable(listenUrl), "a postgres:// URL");
  return address;
}

function parse(storage: unknown): StorageAddress {
  if (typeof propertyOf(storage, "connect") === "function")
    return { kind: "postgres", database: { pool: storage as SqlPool } };
  if (storage === "memory" || storage === "jetstream") return { kind: storage };
  if (typeof storage === "string" && POSTGRES_URL.test(storage))
    return { kind: "postgres", database: { connectionString: storage } };
  const [, dir] = typeof storage === "string" ? (/^file:(?:\/\/)?(.+)$/s.exec(storage) ?? []) : [];
  if (dir !== undefined && dir.trim() !== "") return { kind: "folder", dir };
  throw new InvalidOptionError("storage", printable(storage), RULE);
}

/** A misspelt URL or a `key=value` string may contain a password, so only its start is shown. */
function printable(value: unknown): unknown {
  if (typeof value !== "string") return value === undefined || value === null ? value : typeof value;
  return /[@=]/.test(value) ? `${/^[\w+.-]*(:\/\/)?/.exec(value)?.[0]}…` : value;
}
