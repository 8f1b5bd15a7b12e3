/** What each change of a link does to a call. */
import { expect, test } from "vitest";
import { type Action, type Exposure, fateOf, type LinkChange, type OpenCall } from "../../machines/node/call-fate.js";
import { type CommandEventType, type CommandState, commandTable } from "../../machines/node/command.js";

type Kind = "plain" | "idempotent" | "pooled";
type Row = readonly [LinkChange, Kind, CommandState, Exposure, Action, Exposure?];

/** The last column is the exposure of a call that goes on, if it changes. */
const TABLE: readonly Row[] = [
  ["suspended", "plain", "queued", "none", "keep"],
  ["suspended", "plain", "sent", "none", "keep", "sentBefore"],
  ["suspended", "plain", "cancelling", "none", "keep", "sentBefore"],
  ["suspended", "idempotent", "sent", "mayHaveBegun", "keep"],

  ["lost", "plain", "queued", "none", "reject"],
  ["lost", "plain", "sent", "none", "lose"],
  ["lost", "plain", "waiting", "sentBefore", "lose"],
  ["lost", "plain", "cancelling", "none", "keep"],
  ["lost", "idempotent", "queued", "none", "wait"],
  ["lost", "idempotent", "queued", "sentBefore", "wait", "mayHaveBegun"],
  ["lost", "idempotent", "sent", "none", "postpone", "mayHaveBegun"],
  ["lost", "idempotent", "cancelling", "none", "keep"],

  ["left", "plain", "queued", "none", "reject"],
  ["left", "plain", "sent", "none", "reject"],
  ["left", "plain", "sent", "sentBefore", "lose"],
  ["left", "pooled", "sent", "none", "reject"],
  ["left", "idempotent", "queued", "none", "wait"],
  ["left", "idempotent", "sent", "none", "takeBack"],
  ["left", "idempotent", "sent", "sentBefore", "postpone", "mayHaveBegun"],
  ["left", "idempotent", "cancelling", "none", "reject"],
  ["left", "idempotent", "cancelling", "sentBefore", "lose"],

  ["succeeded", "plain", "queued", "none", "wait"],
  ["succeeded", "plain", "sent", "none", "takeBack"],
  ["succeeded", "plain", "sent", "mayHaveBegun", "lose"],
  ["succeeded", "plain", "cancelling", "none", "reject"],
  ["succeeded", "pooled", "queued", "none", "returnToPool"],
  ["succeeded", "pooled", "sent", "none", "returnToPool"],

  ["forsaken", "plain", "queued", "none", "reject"],
  ["forsaken", "plain", "sent", "sentBefore", "keep"],
  ["forsaken", "idempotent", "queued", "none", "keep"],

  ["recalled", "pooled", "queued", "none", "reject"],
  ["recalled", "pooled", "sent", "none", "keep"],
  ["recalled", "plain", "queued", "none", "keep"],

  ["resumed", "plain", "queued", "none", "wait"],
  ["resumed", "plain", "sent", "none", "postpone", "sentBefore"],
  ["resumed", "plain", "waiting", "sentBefore", "postpone"],
  ["resumed", "plain", "cancelling", "sentBefore", "cancelAgain"],
  ["resumed", "idempotent", "waiting", "mayHaveBegun", "postpone"],

  ["restarted", "plain", "queued", "none", "wait"],
  ["restarted", "plain", "queued", "sentBefore", "reject"],
  ["restarted", "plain", "sent", "none", "lose"],
  ["restarted", "plain", "waiting", "sentBefore", "lose"],
  ["restarted", "idempotent", "queued", "sentBefore", "wait", "mayHaveBegun"],
  ["restarted", "idempotent", "sent", "sentBefore", "retry", "mayHaveBegun"],
  ["restarted", "idempotent", "cancelling", "none", "lose"],

  ["closed", "idempotent", "queued", "none", "reject"],
  ["closed", "idempotent", "sent", "none", "abandon"],
  ["closed", "plain", "cancelling", "none", "abandon"],
];

const EVENTS: Readonly<Partial<Record<Action, CommandEventType>>> = {
  takeBack: "command.returned",
  postpone: "command.postponed",
  retry: "command.postponed",
  reject: "command.refused",
  returnToPool: "command.refused",
  lose: "command.lost",
  abandon: "command.lost",
};
const ENDING: ReadonlySet<Action> = new Set<Action>(["reject", "returnToPool", "lose", "abandon"]);
const EXPOSURES: readonly Exposure[] = ["none", "sentBefore", "mayHaveBegun"];

function callOf(kind: Kind, state: CommandState, exposure: Exposure): OpenCall {
  return { state, exposure, isIdempotent: kind === "idempotent", isPooled: kind === "pooled" };
}

/** A call is `waiting` only after an earlier session has had it. */
function* allCases(): Iterable<readonly [LinkChange, OpenCall]> {
  for (const change of new Set(TABLE.map(([each]) => each))) {
    for (const kind of ["plain", "idempotent", "pooled"] as const) {
      for (const state of ["queued", "sent", "waiting", "cancelling"] as const) {
        const exposures = state === "waiting" ? EXPOSURES.slice(1) : EXPOSURES;
        for (const exposure of exposures) yield [change, callOf(kind, state, exposure)];
      }
    }
  }
}

test.for(TABLE)("%s: a %s call that is %s, with the exposure %s: %s", (row) => {
  const [change, kind, state, exposure, action, exposureAfter = exposure] = row;
  const fate = fateOf(change, callOf(kind, state, exposure));
  expect(fate).toEqual({ action, exposure: ENDING.has(action) ? expect.any(String) : exposureAfter });
});

test("every action is a transition that the call's state allows", () => {
  const impossible = [...allCases()].filter(([change, call]) => {
    const event = EVENTS[fateOf(change, call).action];
    return event !== undefined && commandTable[call.state][event] === undefined;
  });
  expect(impossible).toEqual([]);
});

test("no exposure shrinks", () => {
  const shrunk = [...allCases()].filter(
    ([change, call]) => EXPOSURES.indexOf(fateOf(change, call).exposure) < EXPOSURES.indexOf(call.exposure),
  );
  expect(shrunk).toEqual([]);
});

test("a call that was sent, and is not idempotent, never goes on after a restart", () => {
  const goingOn = [...allCases()].filter(([change, call]) => {
    const isAtRisk = change === "restarted" && !call.isIdempotent && call.state !== "queued";
    return isAtRisk && fateOf(change, call).action !== "lose";
  });
  expect(goingOn).toEqual([]);
});
