/** What follows a child's failure can be decided for each: as always, it stays down, or its supervisor fails. */
import { describe, expect, test } from "vitest";
import type { ChildPlan } from "../../machines/supervision/child-spec.js";
import type { FailureDirective, SupervisedExit, SupervisorAction } from "../../machines/supervision/supervision.js";
import { Supervisor } from "../../machines/supervision/supervisor.js";
import { resolveSupervision } from "../../src/tree/node/options/child-options.js";

const PLAN = {
  restart: "permanent",
  shutdown: 1_000,
  significant: false,
  startTimeoutMs: 5_000,
  isDynamic: false,
} as const;
const FAILED: SupervisedExit = { kind: "failed", reason: "no licence", code: "NO_LICENCE", details: { days: 0 } };

/** `a` and `b` run. */
function running(plan: Partial<ChildPlan> = {}, options: Parameters<typeof resolveSupervision>[0] = {}) {
  const supervisor = new Supervisor(resolveSupervision(options));
  for (const id of ["a", "b"]) supervisor.declare({ ...PLAN, ...plan, id }, 0);
  supervisor.start(0);
  for (const id of ["a", "b"]) supervisor.ready(id, 0);
  return supervisor;
}

function exit(supervisor: Supervisor, directive: FailureDirective, how = FAILED): readonly SupervisorAction[] {
  return supervisor.exited("a", supervisor.get("a")?.generation ?? 0, how, { nowMs: 10, random: 0, directive });
}

function decisions(actions: readonly SupervisorAction[]): readonly string[] {
  return actions.flatMap((action) => (action.type === "supervision.decided" ? [action.decision.decision] : []));
}

describe("a child that failed", () => {
  test("is started again by the usual rules", () => {
    expect(decisions(exit(running(), "restart"))).toEqual(["restarting"]);
    expect(decisions(exit(running({ restart: "temporary" }), "restart"))).toEqual(["finished"]);
    expect(decisions(exit(running({}, { childIntensity: 0 }), "restart"))).toEqual(["escalated"]);
  });

  test("stays down, whatever its restart type, until a user restarts it; its siblings go on", () => {
    const supervisor = running({}, { strategy: "one_for_all" });
    expect(decisions(exit(supervisor, "stop"))).toEqual(["finished"]);
    expect(supervisor.get("a")).toMatchObject({ state: "stopped", wanted: false });
    expect(supervisor.get("b")).toMatchObject({ state: "running", cycling: false });
    expect(supervisor.tick(1_000_000)).toEqual([]);
    expect(decisions(supervisor.restart("a", 1_000_000))).toEqual(["started"]);
  });

  test("fails its supervisor, also where it might rest, with what it failed of", () => {
    const supervisor = running({}, { cooldownMs: 1_000 });
    const actions = exit(supervisor, "escalate");
    expect(decisions(actions)).toEqual(["escalated"]);
    expect(actions).toContainEqual({ type: "supervisor.failed", reason: "child a failed: no licence", exit: FAILED });
    expect(supervisor.isHalted).toBe(true);
  });
});

test("nothing but a failure is decided upon", () => {
  const finished = { kind: "normal", reason: "done" } as const;
  expect(decisions(exit(running(), "stop", finished))).toEqual(["restarting"]);
  expect(decisions(exit(running(), "escalate", { kind: "shutdown", reason: "told" }))).toEqual(["restarting"]);
  const supervisor = running();
  supervisor.terminate("a", 5);
  expect(supervisor.failureBy("a", 1, FAILED, 10)).toBeNull();
  expect(decisions(exit(supervisor, "escalate"))).toEqual(["terminated"]);
});

describe("what a child failed of", () => {
  test("is its exit, with the failures since it was stable", () => {
    const supervisor = running({}, { stableMs: 1_000 });
    expect(supervisor.failureBy("a", 1, FAILED, 10)).toEqual({ ...FAILED, attempt: 1 });
    exit(supervisor, "restart");
    supervisor.tick(200);
    supervisor.ready("a", 200);
    expect(supervisor.failureBy("a", 2, FAILED, 300)?.attempt).toBe(2);
    expect(supervisor.failureBy("a", 2, FAILED, 2_000)?.attempt).toBe(1);
  });

  test("is what it was killed for, or said before", () => {
    const supervisor = running();
    supervisor.ending("a", { kind: "failed", reason: "no progress" }, 5, { kill: true });
    expect(supervisor.failureBy("a", 1, { kind: "failed", reason: "SIGKILL" }, 10)?.reason).toBe("no progress");
  });

  test("is nothing for a former incarnation, a child that is not declared, and one whose first start a user waits for", () => {
    const supervisor = running();
    expect([supervisor.failureBy("a", 0, FAILED, 10), supervisor.failureBy("x", 1, FAILED, 10)]).toEqual([null, null]);
    supervisor.declare({ ...PLAN, id: "c" }, 10, { isTrial: true });
    expect(supervisor.failureBy("c", 1, FAILED, 10)).toBeNull();
    supervisor.halt(10);
    expect(supervisor.failureBy("a", 1, FAILED, 10)).toBeNull();
  });
});
