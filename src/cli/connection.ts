/** How every command reaches a tree: flags, else environment variables, which are named like those of the `nats` tool. */
import { readFileSync } from "node:fs";
import { type Authenticator, jwtAuthenticator, nkeyAuthenticator } from "@nats-io/transport-node";
import { toError } from "../base/mishaps.js";
import { present } from "../operations/observe/params.js";
import { decodeStrictly } from "../base/text-input.js";
import { connectNats, type NatsOptions } from "../tree/transport/connect-nats.js";
import { jwtIn, seedIn } from "../tree/transport/login-files.js";
import type { Transport } from "../tree/transport/transport.js";
import { environment } from "./environment.js";
import { TEXT, UsageError } from "./usage.js";

const DEFAULT_SERVER = "nats://127.0.0.1:4222";

/** By flag: what follows it, its environment variable, its meaning. */
const SETTINGS = {
  tree: ["NAME", "FRACTAL_TREE_NAME", "the application's name, or the tree of connectNats()"],
  namespace: ["NAME", "FRACTAL_TREE_NAMESPACE", "first token of its subjects. Default: ft"],
  servers: ["URLS", "NATS_URL", `separated by commas. Default: ${DEFAULT_SERVER}`],
  user: ["NAME", "NATS_USER", "with the password in NATS_PASSWORD; a token goes in NATS_TOKEN"],
  creds: ["FILE", "NATS_CREDS", "credentials: a JWT with its seed"],
  nkey: ["FILE", "NATS_NKEY", "the seed of an nkey"],
  "tls-ca": ["FILE", "NATS_CA", "the authority that signed the servers' certificates"],
  "tls-cert": ["FILE", "NATS_CERT", "this client's certificate"],
  "tls-key": ["FILE", "NATS_KEY", "and its key"],
  "inbox-prefix": ["NAME", "NATS_INBOX_PREFIX", "where JetStream answers. Default: _INBOX"],
} as const;

type Flag = keyof typeof SETTINGS;
const FLAGS = Object.keys(SETTINGS) as readonly Flag[];

export type ConnectionFlags = { readonly [Name in Flag]?: string | undefined };

/** To spread into the options of `parseOptions`. */
export const CONNECTION_OPTIONS = Object.fromEntries(FLAGS.map((flag) => [flag, TEXT])) as Record<Flag, typeof TEXT>;

export const CONNECTION_HELP = [
  "A tree or an application on NATS (a flag overrides its environment variable)",
  ...Object.entries(SETTINGS).map(
    ([flag, [value, variable, meaning]]) => `  ${`--${flag} ${value}`.padEnd(21)}${variable.padEnd(24)}${meaning}`,
  ),
].join("\n");

/** To spread into the options of a command that is a client of the tree. */
export const CLIENT_OPTIONS = { root: TEXT, as: TEXT, "tree-id": TEXT } as const;

type ClientFlags = { readonly [Name in keyof typeof CLIENT_OPTIONS]?: string | undefined };

/** As whom a command joins which root. `tree` is the name of the connection's tree. */
export function identityOf(flags: ClientFlags, tree: string) {
  return {
    root: flags.root ?? environment("FRACTAL_TREE_ROOT") ?? tree,
    name: flags.as ?? environment("FRACTAL_TREE_CLIENT") ?? "cli",
    treeId: flags["tree-id"] ?? tree,
  };
}

/** Connects; disposing closes the transport. @throws UsageError, TransportUnavailableError */
export async function openTransport(
  flags: ConnectionFlags,
  usage: string,
  more: Partial<NatsOptions> = {},
): Promise<Transport & AsyncDisposable> {
  return closing(await connectNats({ ...natsOptionsOf(flags, usage), ...more }));
}

export interface Closable {
  close?(): Promise<void>;
}

export function closing<Open extends Closable>(open: Open): Open & AsyncDisposable {
  return Object.assign(open, { [Symbol.asyncDispose]: async () => open.close?.() });
}

/** `fallback` counts where neither flag nor variable is set. @throws UsageError */
export function natsOptionsOf(flags: ConnectionFlags, usage: string, fallback: ConnectionFlags = {}): NatsOptions {
  const text = (flag: Flag) => flags[flag] ?? environment(SETTINGS[flag][1]) ?? fallback[flag];
  const pem = (flag: Flag) => pemOf(text(flag), flag, usage);
  const tree = text("tree");
  if (tree === undefined) throw new UsageError(`${nameOf("tree")} is missing`, usage);
  if ((text("tls-cert") === undefined) !== (text("tls-key") === undefined))
    throw new UsageError(`${nameOf("tls-cert")} and ${nameOf("tls-key")} must be given together`, usage);
  const tls = present({ ca: pem("tls-ca"), cert: pem("tls-cert"), key: pem("tls-key") });
  return {
    tree,
    servers: text("servers") ?? DEFAULT_SERVER,
    ...present({ namespace: text("namespace"), inboxPrefix: text("inbox-prefix"), user: text("user") }),
    // No flags for these two: every user of a machine can read its command lines.
    ...present({ pass: environment("NATS_PASSWORD"), token: environment("NATS_TOKEN") }),
    ...authentication({ creds: text("creds"), nkey: text("nkey") }, usage),
    ...(Object.keys(tls).length > 0 && { tls }),
  };
}

function authentication({ creds, nkey }: ConnectionFlags, usage: string): Pick<NatsOptions, "authenticator"> {
  if (creds !== undefined) return { authenticator: rereading(() => credsOf(creds, usage)) };
  if (nkey === undefined) return {};
  return { authenticator: rereading(() => nkeyAuthenticator(seedOf(contentOf(nkey, "nkey", usage), "nkey", usage))) };
}

/** Reads the file now, and again for each connection attempt, so that a renewed JWT needs no restart. */
function rereading(read: () => Authenticator): Authenticator {
  let latest = read();
  return (nonce) => {
    try {
      latest = read();
    } catch {
      // The file is being replaced. The previous credentials may still be valid.
    }
    return latest(nonce);
  };
}

function credsOf(file: string, usage: string): Authenticator {
  const text = contentOf(file, "creds", usage);
  const jwt = jwtIn(text);
  if (jwt === undefined) throw new UsageError(`${nameOf("creds")} must be a credentials file, but has no JWT`, usage);
  return jwtAuthenticator(jwt, seedOf(text, "creds", usage));
}

/** Errors never quote the file: it is secret. */
function seedOf(text: string, flag: Flag, usage: string): Uint8Array {
  const seed = seedIn(text);
  if (seed !== undefined) return seed;
  throw new UsageError(`${nameOf(flag)} must be a file with an nkey seed: a line of 58 characters, "SU…"`, usage);
}

function pemOf(file: string | undefined, flag: Flag, usage: string): string | undefined {
  if (file === undefined) return undefined;
  const text = contentOf(file, flag, usage);
  if (/^-----BEGIN /m.test(text)) return text;
  throw new UsageError(`${nameOf(flag)} must be a PEM file, but no line starts with "-----BEGIN"`, usage);
}

function contentOf(file: string, flag: Flag, usage: string): string {
  // A variable may hold the secret itself where its path is expected, and the error of `readFileSync` would quote it.
  if (/-----BEGIN |^\s*(?:S[A-Z2-7]{57}|eyJ[\w-]*\.[\w-]{20,}\.[\w-]+)\s*$/.test(file))
    throw new UsageError(`${nameOf(flag)} must be the path of a file, not its content`, usage);
  try {
    return decodeStrictly(readFileSync(file));
  } catch (error) {
    throw new UsageError(`${nameOf(flag)} must be a readable file: ${toError(error).message}`, usage);
  }
}

function nameOf(flag: Flag): string {
  return `--${flag} (or ${SETTINGS[flag][1]})`;
}
