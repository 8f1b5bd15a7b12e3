/** `fractal-tree doctor`: checks what a tree depends on, and says what to fix. */
import { redactSecrets } from "../../base/secrets.js";
import { present } from "../../operations/observe/params.js";
import { apiPrefixOf, type JetStreamAddress } from "../../tree/transport/jet-stream-prefix.js";
import { clientPermissions, natsPermissions } from "../../tree/transport/nats-permissions.js";
import { rejectFlags } from "../backup/shared.js";
import { CONNECTION_HELP, identityOf, natsOptionsOf } from "../connection.js";
import { environment, visitedDatabase } from "../environment.js";
import { hasNatsAddress, type Storage, STORAGE_HELP, storageUnlessTree } from "../storage.js";
import { printable, toJson } from "../terminal/text.js";
import { VISIT_OPTIONS } from "../terminal/visit.js";
import { FLAG, parseOptions, showHelp, TEXT, TEXTS, timeoutOf, UsageError } from "../usage.js";
import { type AppExamination, examineApplication } from "./application.js";
import { type Examination, examine } from "./examination.js";
import type { Finding } from "./finding.js";

const USAGE = "usage: fractal-tree doctor [--storage URL] [--as NAME | --node PATH] [--monitor URL] [--json] [options]";

const HELP = `${USAGE}

Says what to fix, and changes nothing. With --storage it checks the database, its tables, the replicas, actors, tasks,
schedules and workflow runs. On NATS it checks the cluster, the streams, the clock, this user's permissions, the tree
and direct routes, and PostgreSQL if FRACTAL_TREE_POSTGRES_URL is set. The NATS server logs each probe of a permission
as a "Publish Violation", and delivers none. Behind a leaf server, the permissions at its hub are not checked.

  --root NAME          FRACTAL_TREE_ROOT. Default: the first id of --node, or the tree's name
  --as NAME            the credentials are those of this client. Default: FRACTAL_TREE_CLIENT, or cli
  --node PATH          they are those of this node instead; the tree is then not checked. As for natsPermissions():
  --subtree, --confined, --members, --pool ID, --log NAME, --raft-member NAME
  --direct             the client or node takes direct calls, as for the option direct
  --direct-to PATH     the client or node calls this direct pool or actor host, as for the option directTo
  --tree-id ID         the nodes' option treeId, if they have one
  --monitor URL        a server's monitoring port: for its clock, connections, slow consumers and disk syncs
  --js-domain NAME     NATS_JS_DOMAIN. The log's JetStream domain, as for jetStreamLog()
  --js-api-prefix P    NATS_JS_API_PREFIX. Or its API prefix
  --timeout-ms N       for each check. Default: 5000
  --json               one line of JSON: { ok, findings: [{ check, status, found, cure }] }

${STORAGE_HELP}

${CONNECTION_HELP}

Exit codes: 0 nothing failed (there may be warnings), 1 something failed, 2 bad arguments.`;

const OF_NODE = { subtree: FLAG, confined: FLAG, members: FLAG, pool: TEXTS, log: TEXTS, "raft-member": TEXT };
const OPTIONS = {
  ...VISIT_OPTIONS,
  ...OF_NODE,
  node: TEXT,
  direct: FLAG,
  "direct-to": TEXTS,
  monitor: TEXT,
  "js-domain": TEXT,
  "js-api-prefix": TEXT,
};
const TIMEOUT_MS = 5_000;

type Flags = ReturnType<typeof parseOptions<typeof OPTIONS>>;

/** Resolves to the exit code. @throws UsageError, Error */
export async function doctor(args: readonly string[]): Promise<number> {
  const flags = parseOptions(args, OPTIONS, USAGE);
  if (flags.help === true) return showHelp(HELP);
  const findings: Finding[] = [];
  const storage = storageUnlessTree(flags, USAGE);
  const checks = storage === undefined ? examine(planOf(flags)) : examineApplication(appPlanOf(flags, storage));
  for await (const raw of checks) {
    const finding = redacted(raw);
    findings.push(finding);
    if (flags.json !== true) console.log(toText(finding));
  }
  const ok = findings.every(({ status }) => status !== "fail");
  if (flags.json === true) console.log(toJson({ ok, findings }));
  return ok ? 0 : 1;
}

function redacted({ found, cure, ...finding }: Finding): Finding {
  return { ...finding, found: redactSecrets(found), ...(cure !== undefined && { cure: redactSecrets(cure) }) };
}

function jetStreamOf(flags: Flags): JetStreamAddress {
  const given = present({ domain: flags["js-domain"], apiPrefix: flags["js-api-prefix"] });
  if (Object.keys(given).length > 0) return given;
  return present({ domain: environment("NATS_JS_DOMAIN"), apiPrefix: environment("NATS_JS_API_PREFIX") });
}

function appPlanOf(flags: Flags, storage: Storage): AppExamination {
  const hasAddress = hasNatsAddress(flags, USAGE);
  rejectFlags(flags, ["root", "js-domain", "js-api-prefix"], "with --storage", USAGE);
  const ofNats = ["node", "monitor", "direct", "direct-to", ...Object.keys(OF_NODE)];
  if (!hasAddress) rejectFlags(flags, ofNats, "with --storage and no NATS address", USAGE);
  return {
    storage,
    tree: flags.tree,
    timeoutMs: timeoutOf(flags, TIMEOUT_MS, USAGE),
    clientOf: (name) => identityOf({ ...flags, root: name }, name),
    natsOf: hasAddress ? (name) => ({ ...planOf({ ...flags, tree: name, root: name }), apiPrefix: null }) : null,
  };
}

function planOf(flags: Flags): Examination {
  const timeoutMs = timeoutOf(flags, TIMEOUT_MS, USAGE);
  const nats = { ...natsOptionsOf(flags, USAGE), connectTimeoutMs: timeoutMs };
  const identity = identityOf({ ...flags, root: flags.root ?? flags.node?.split(".")[0] }, nats.tree);
  return {
    nats,
    root: identity.root,
    apiPrefix: apiPrefixOf(jetStreamOf(flags)),
    logs: flags.log ?? [],
    monitor: flags.monitor,
    timeoutMs,
    postgres: visitedDatabase(),
    ...userOf(flags, nats, identity),
  };
}

function userOf(
  flags: Flags,
  nats: Examination["nats"],
  { root, name, treeId }: ReturnType<typeof identityOf>,
): Pick<Examination, "who" | "needed" | "client"> {
  const { node, subtree, confined, members, pool: pools, log: logs, "raft-member": raftMember } = flags;
  const stray = (node === undefined ? Object.keys(OF_NODE) : ["as"]).find((flag) => flag in flags);
  if (stray !== undefined)
    throw new UsageError(`--${stray} ${node === undefined ? "needs" : "excludes"} --node`, USAGE);
  const names = {
    tree: nats.tree,
    ...present({ namespace: nats.namespace, direct: flags.direct, directTo: flags["direct-to"] }),
  };
  if (node === undefined)
    return { who: `the client ${name}`, client: { name, treeId }, needed: clientPermissions({ ...names, root, name }) };
  const more = present({
    subtree,
    confined,
    members,
    pools,
    logs,
    raftMember,
    inboxPrefix: nats.inboxPrefix,
    ...jetStreamOf(flags),
  });
  return { who: `the node ${node}`, client: null, needed: natsPermissions(node, { ...names, ...more }) };
}

export function toText({ status, check, found, cure }: Finding): string {
  const head = `${(status === "fail" ? "FAIL" : status).padEnd(6)}${check.padEnd(13)}`;
  return `${head}${printable(found)}${cure === undefined ? "" : `\n${" ".repeat(head.length)}→ ${printable(cure)}`}`;
}
