/** Asks the option `confine`. A function that throws, or returns anything but a grant or "trusted", grants nothing. */
import { EMPTY_GRANT, GRANT_LISTS, type ResolvedGrant } from "../../machines/grants/grant.js";
import { InvalidOptionError } from "../base/errors.js";
import { textOf } from "../base/mishaps.js";
import { known, list, nonNegativeInteger, positiveInteger, record } from "../base/option-checks.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { isRepeatedRejection } from "../tree/node/core/overload.js";
import type { Grant } from "../../machines/node/grant.js";

const NAMES = [...GRANT_LISTS, "itemsMax", "bytesMax", "callsMax"] as const;
/** What is a pattern elsewhere: a glob, an exclusion, a NATS wildcard, or a folder without its star. */
const OTHER_PATTERN = /\*.|^!|\.>$|\/$/;
const FAILED_GRANT: ResolvedGrant = { ...EMPTY_GRANT, hasFailed: true };

/** Returns null for a child that is trusted. */
export function grantOf(core: NodeCore, id: string): ResolvedGrant | null {
  const { confine } = core.options;
  // Only the ids of clients have a dot, and `authorize` decides for them.
  if (confine === null || id.includes(".")) return null;
  try {
    const given = confine(id);
    if (given === "trusted") return null;
    if (given === undefined || given === null) return EMPTY_GRANT;
    const grant = resolveGrant(given);
    warnOfPatterns(core, grant);
    return grant;
  } catch (error) {
    // A message with a time or a count would differ at every request.
    const key = `confine ${id} ${textOf(error).replaceAll(/\d+/g, "")}`;
    if (!isRepeatedRejection(core, key)) core.complain(`confine(${JSON.stringify(id)})`, error);
    return FAILED_GRANT;
  }
}

/** Such an entry counts as an exact name, which is hardly what its writer meant. */
function warnOfPatterns(core: NodeCore, grant: ResolvedGrant): void {
  for (const field of GRANT_LISTS) {
    const name = grant[field].find((each) => OTHER_PATTERN.test(each));
    if (name === undefined || isRepeatedRejection(core, `pattern in ${field}`)) continue;
    const rule = "an exact name, or a prefix that ends in one *; nothing can be excluded";
    core.complain("confine", new InvalidOptionError(`each entry of grant.${field}`, name, rule));
  }
}

/** @throws InvalidOptionError */
function resolveGrant(given: Grant): Required<Grant> {
  if (given instanceof Promise) {
    // Its rejection must not end the process.
    given.catch(() => {});
    throw new InvalidOptionError("confine", "an async function", "a function that returns its grant at once");
  }
  known("grant", record("grant", given), NAMES);
  return {
    owns: namesIn("grant.owns", given.owns),
    reads: namesIn("grant.reads", given.reads),
    creates: namesIn("grant.creates", given.creates),
    works: namesIn("grant.works", given.works),
    calls: namesIn("grant.calls", given.calls),
    requests: namesIn("grant.requests", given.requests),
    itemsMax: nonNegativeInteger("grant.itemsMax", finite(given.itemsMax ?? EMPTY_GRANT.itemsMax)),
    bytesMax: nonNegativeInteger("grant.bytesMax", finite(given.bytesMax ?? EMPTY_GRANT.bytesMax)),
    callsMax: positiveInteger("grant.callsMax", finite(given.callsMax ?? EMPTY_GRANT.callsMax)),
  };
}

function namesIn(option: string, names: readonly string[] = []): readonly string[] {
  if (list(option, names).every((name) => typeof name === "string")) return names;
  throw new InvalidOptionError(option, names, "an array of strings");
}

/** A grant travels as JSON, which has no Infinity. */
function finite(limit: number): number {
  return limit === Infinity ? Number.MAX_SAFE_INTEGER : limit;
}
