/** Finds durable actors that cannot continue until an operator acts. */
import { compareVersions } from "../../../machines/actors/versions.js";
import { actors, type KindInfo } from "../../actors.js";
import type { Endpoint } from "../../index.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { formatCount, formatCounted } from "../format.js";
import { type Finding, judged } from "./finding.js";

const NAMED_MAX = 5;

/** Returns one finding for each kind, so none for a tree without durable actors. */
export async function checkActors(client: Endpoint, timeoutMs: number): Promise<readonly Finding[]> {
  // `authorize` may hide the list of kinds. The check of the tree reports a silent root.
  const kinds = await actors(client)
    .kinds({ timeoutMs })
    .catch(() => []);
  return await Promise.all(
    kinds.map((info) => checkKind(client, info, timeoutMs).catch((error: unknown) => unanswered(info.kind, error))),
  );
}

async function checkKind(client: Endpoint, { kind, hosts }: KindInfo, timeoutMs: number): Promise<Finding> {
  if (hosts.length === 0)
    return judged("actors", `${kind} has no host`, [true, "warn", "start a host: until then, no timer of it fires"]);
  const handle = actors(client).of(kind);
  const { total } = await handle.count({ status: "paused", timeoutMs });
  const paused = total === 0 ? [] : await handle.list({ status: "paused", limit: NAMED_MAX, timeoutMs });
  const named = paused.map(({ id }) => id).join(", ");
  const cure = `see why with "fractal-tree actor explain ${kind} ID", fix the cause, then resume them: ${named}`;
  // Counting all actors of a large kind can take too long, which is no fault of the kind.
  const counts = await handle.count({ timeoutMs }).catch(() => null);
  const tooNew = Object.keys(counts?.byVersion ?? {}).filter((stored) =>
    hosts.every(({ version }) => compareVersions(version, stored) < 0),
  );
  const found = `${kind}: ${formatCounted(hosts.length, "host")}; ${formatCount(total)} paused`;
  return judged(
    "actors",
    counts === null ? `${found}; versions not checked` : found,
    [tooNew.length > 0, "fail", `deploy version ${tooNew.join(", ")} again: no running host can load its actors`],
    [total > 0, "warn", cure],
  );
}

function unanswered(kind: string, error: unknown): Finding {
  const [check, found] = ["actors", `${kind}: ${textOf(error)}`];
  if (codeOf(error) === "FORBIDDEN") return { check, status: "skip", found, cure: "give another name with --as" };
  return { check, status: "fail", found, cure: "check the kind's hosts and their storage" };
}
