/** How every command reaches a tree: flags, else environment variables, which are named like those of the `nats` tool. */
import { readFileSync } from "node:fs";
import { credsAuthenticator, nkeyAuthenticator } from "@nats-io/transport-node";
import { toError } from "../mishaps.js";
import { connectNats, type NatsOptions } from "../transport/connect-nats.js";
import type { Transport } from "../transport/transport.js";
import { environment, present } from "./environment.js";
import { UsageError } from "./usage.js";

const DEFAULT_SERVER = "nats://127.0.0.1:4222";

/** By flag: what follows it, its environment variable, its meaning. */
const SETTINGS = {
  tree: ["NAME", "FRACTAL_TREE_NAME", "the tree, as given to connectNats(); required"],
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
export const CONNECTION_OPTIONS = Object.fromEntries(FLAGS.map((flag) => [flag, { type: "string" }])) as {
  readonly [Name in Flag]: { readonly type: "string" };
};

export const CONNECTION_HELP = [
  "Connection (a flag overrides its environment variable)",
  ...Object.entries(SETTINGS).map(
    ([flag, [value, variable, meaning]]) => `  ${`--${flag} ${value}`.padEnd(21)}${variable.padEnd(24)}${meaning}`,
  ),
].join("\n");

/** To spread into the options of a command that is a client of the tree. */
export const CLIENT_OPTIONS = {
  root: { type: "string" },
  as: { type: "string" },
  "tree-id": { type: "string" },
} as const;

export type ClientFlags = { readonly [Name in keyof typeof CLIENT_OPTIONS]?: string | undefined };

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
  const transport = await connectNats({ ...natsOptionsOf(flags, usage), ...more });
  return Object.assign(transport, { [Symbol.asyncDispose]: () => transport.close() });
}

/** `fallback` counts where neither flag nor variable is set. @throws UsageError */
export function natsOptionsOf(flags: ConnectionFlags, usage: string, fallback: ConnectionFlags = {}): NatsOptions {
  const text = (flag: Flag) => flags[flag] ?? environment(SETTINGS[flag][1]) ?? fallback[flag];
  const file = (flag: Flag) => contentOf(text(flag), flag, usage);
  const tree = text("tree");
  if (tree === undefined) throw new UsageError(`${nameOf("tree")} is missing`, usage);
  if ((text("tls-cert") === undefined) !== (text("tls-key") === undefined))
    throw new UsageError(`${nameOf("tls-cert")} and ${nameOf("tls-key")} must be given together`, usage);
  const tls = present({ ca: file("tls-ca"), cert: file("tls-cert"), key: file("tls-key") });
  return {
    tree,
    servers: (text("servers") ?? DEFAULT_SERVER).split(",").map((server) => server.trim()),
    ...present({ namespace: text("namespace"), inboxPrefix: text("inbox-prefix"), user: text("user") }),
    // No flags for these two: every user of a machine can read its command lines.
    ...present({ pass: environment("NATS_PASSWORD"), token: environment("NATS_TOKEN") }),
    ...authentication({ creds: file("creds"), nkey: file("nkey") }),
    ...(Object.keys(tls).length > 0 && { tls }),
  };
}

function authentication({ creds, nkey }: ConnectionFlags): Pick<NatsOptions, "authenticator"> {
  if (creds !== undefined) return { authenticator: credsAuthenticator(Buffer.from(creds)) };
  return nkey === undefined ? {} : { authenticator: nkeyAuthenticator(Buffer.from(nkey.trim())) };
}

function contentOf(file: string | undefined, flag: Flag, usage: string): string | undefined {
  try {
    return file === undefined ? undefined : readFileSync(file, "utf8");
  } catch (error) {
    throw new UsageError(`${nameOf(flag)} must be a readable file: ${toError(error).message}`, usage);
  }
}

function nameOf(flag: Flag): string {
  return `--${flag} (or ${SETTINGS[flag][1]})`;
}
