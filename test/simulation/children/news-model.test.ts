/** Which late events the model of the news excuses as those of a takeover. */
import { expect, test } from "vitest";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";
import { History } from "../fleet/history.js";
import type { News, Note } from "./machines.js";
import { NewsModel } from "./news-model.js";
import type { ChildrenRule } from "./rules.js";
import { type Run, Runs } from "./runs.js";

type Process = "first" | "second";

/** Two processes of one child boot. Each run starts after its predecessor's end, and then one of them sends a note. */
function brokenBy(processOfRuns: readonly Process[], { noteOfRun }: { readonly noteOfRun: number }): readonly string[] {
  const history = new History<ChildrenRule>(new SimulatedClock());
  const runs = new Runs();
  const news = new NewsModel(history, runs);
  const hosts = { first: { name: "a" } as SimulatedHost, second: { name: "a" } as SimulatedHost };
  const tell = (status: News["status"], runId: number): void =>
    void news.heard({ type: "node.child", id: "a", status, reported: { runId, count: 0 } } as News);
  runs.claims.booted(hosts.first);
  runs.claims.booted(hosts.second);
  for (const [runId, process] of processOfRuns.entries()) {
    runs.add({ runId, id: "a", host: hosts[process], end: null } as Run);
    if (runId > 0) tell("down", runId - 1);
    tell("up", runId);
  }
  news.heard({ type: "note", runId: noteOfRun } as Note);
  return history.broken.map(({ invariant }) => invariant);
}

test("a note may come late if the process that booted first was admitted after its sender", () => {
  expect(brokenBy(["second", "first"], { noteOfRun: 0 })).toEqual([]);
});

test("a note must not come late if the other process was admitted before its sender", () => {
  expect(brokenBy(["first", "second", "second"], { noteOfRun: 1 })).toEqual(["events-within-run"]);
});

test("a note must not come late because the machine of a superseded process has restarted", () => {
  expect(brokenBy(["first", "second", "first"], { noteOfRun: 1 })).toEqual(["events-within-run"]);
});
