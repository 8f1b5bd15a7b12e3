/** Finds the handlers that nodes have abandoned, and that still run. */
import { type Endpoint, nodeOperations, type TreeRow } from "../../index.js";
import { describeHandler } from "../../tree/node/core/abandoned-handlers.js";
import { formatCounted } from "../format.js";
import type { Finding } from "./finding.js";

const NODES_MAX = 200;
const NAMED_MAX = 5;

/** Returns one warning for each such node. A node that does not answer is left to the check of the tree. */
export async function checkHandlers(
  client: Endpoint,
  rows: readonly TreeRow[],
  timeoutMs: number,
): Promise<readonly Finding[]> {
  const available = rows.filter(({ state }) => state === "SYNCHRONIZED" || state === "DEGRADED");
  // Replicas are the root's children, so a large tree is cut at its deepest nodes.
  const asked = available.toSorted((one, other) => depthOf(one) - depthOf(other)).slice(0, NODES_MAX);
  const answers = await Promise.allSettled(
    asked.map(({ path }) => client.call(path, nodeOperations.detail, undefined, { timeoutMs })),
  );
  return answers.flatMap((answer): readonly Finding[] => {
    if (answer.status === "rejected" || answer.value.abandoned === undefined) return [];
    const { path, abandoned } = answer.value;
    const found = `${path} still runs ${formatCounted(abandoned.count, "abandoned handler")}`;
    const named = abandoned.oldest.slice(0, NAMED_MAX).map(describeHandler).join(", ");
    const cure = `restart that process, and make these end when their signal aborts: ${named}`;
    return [{ check: "handlers", status: "warn", found, cure }];
  });
}

function depthOf({ path }: TreeRow): number {
  return path.split(".").length;
}
