import { describe, expect, it } from "vitest";
import { callWaitsForLease, callWaitsForServer, documentWaits, type Situation } from "../../machines/node/held-work.js";

const HEALTHY: Situation = {
  headLease: "valid",
  isInOutage: false,
  isInReplica: false,
  headPolicy: "continue",
  ownPolicy: "continue",
};
const PAUSING = { headPolicy: "pause", ownPolicy: "pause" };

/** The callers whose calls wait. */
function waiting(rule: typeof callWaitsForLease, changes: object) {
  return (["self", "subtree", "outside"] as const)
    .filter((caller) => rule({ ...HEALTHY, ...changes }, caller))
    .join(" ");
}

describe("work in a process that may have been replaced", () => {
  it.each([
    [{ ...PAUSING }, ""],
    [{ headLease: "revoked", isInReplica: true }, "self subtree outside"],
    [{ headLease: "stalled" }, "self subtree outside"],
    [{ headLease: "stalled", isInReplica: true }, "outside"],
    [{ headLease: "stalledOrphan", headPolicy: "pause" }, "outside"],
    [{ headLease: "stalledOrphan", ...PAUSING }, "self subtree outside"],
    [{ headLease: "paused", headPolicy: "pause" }, ""],
    [{ headLease: "paused", ...PAUSING }, "self subtree outside"],
  ])("with %j, the lease holds the calls of: %s", (changes, callers) => {
    expect(waiting(callWaitsForLease, changes)).toBe(callers);
  });

  it.each([
    [{ ...PAUSING }, ""],
    [{ isInOutage: true }, ""],
    [{ isInOutage: true, headPolicy: "stop" }, "subtree"],
    [{ isInOutage: true, ownPolicy: "pause" }, "subtree"],
    [{ isInOutage: true, isInReplica: true, ...PAUSING }, ""],
  ])("with %j, the missing server holds the calls of: %s", (changes, callers) => {
    expect(waiting(callWaitsForServer, changes)).toBe(callers);
  });

  it.each([
    [{ headLease: "stalled", ...PAUSING }, false],
    [{ isInOutage: true, ownPolicy: "pause" }, false],
    [{ isInOutage: true, headPolicy: "pause" }, true],
    [{ headLease: "revoked", headPolicy: "stop" }, true],
    [{ isInOutage: true, isInReplica: true, ...PAUSING }, false],
  ])("with %j, a document waits: %s", (changes: object, waits) => {
    expect(documentWaits({ ...HEALTHY, ...changes })).toBe(waits);
  });
});
