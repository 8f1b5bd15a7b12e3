/**
 * Every path that xstate/graph derives from the drawn workstream, and every step from its end, brought about by a real cause: the group's
 * events say that the stream took just that step.
 */
import { getSimplePaths } from "xstate/graph";
import { expect, it } from "vitest";
import {
  type WorkstreamEvent,
  workstreamMachine,
  type WorkstreamState,
  workstreamTable,
} from "../../../machines/workstreams/workstream.js";
import { edgesOf, eventsOf } from "../definition.js";
import { GroupHost } from "./kit.js";

type Step = WorkstreamEvent["type"];

/** Stream s depends on d. Its group has a target, so that a convergence takes until its merge is done. */
function cause(host: GroupHost, state: WorkstreamState, step: Step, next: Step | undefined): void {
  const endTask = (error: string | null) =>
    host.doChores((chore) => chore.kind === "run" && chore.stream === "s", error);
  const merge = () => host.doChores(({ kind }) => kind === "merge");
  const ring = (what: string) => host.ring(host.alarms.find((key) => key.startsWith(what)) ?? "");
  const causes: Record<Step, () => unknown> = {
    "stream.queued": () => host.begin("d") && host.finish("d"),
    "stream.began": () => host.begin("s"),
    "stream.questioned": () => ring("silence"),
    "stream.recovered": () => host.act("s", "attempt.beat", { hasProgressed: false }),
    "stream.aborted": () => (state === "questioned" && next !== "stream.failed" ? ring("grace") : endTask("dead")),
    "stream.paused": () => (ring("checkpoint"), host.pause("s")),
    "stream.resumed": merge,
    "stream.interrupted": () => host.leave("s"),
    "stream.returned": () => (state === "queued" ? endTask(null) : host.fail("s", { isFinal: false })),
    "stream.arrived": () => host.finish("s"),
    "stream.converged": () => (merge(), merge()),
    "stream.failed": () => (state === "queued" ? endTask("dead") : host.fail("s", { isFinal: true })),
    "stream.cancelled": () => (host.cancel(), host.leave("s")),
  };
  causes[step]();
}

const types = eventsOf(workstreamMachine);
const paths = getSimplePaths(workstreamMachine, { events: types.map((type) => ({ type }) as WorkstreamEvent) });
const walks = paths.flatMap((path) => {
  const way = path.steps.map(({ event }) => event.type).filter((type) => types.includes(type));
  return Object.keys(workstreamTable[path.state.value]).map((step) => way.concat(step as Step).join(", "));
});
/** Only the guardian's abort is followed by another attempt, and the guardian asks first. */
const possible = walks.filter((walk) => !/(?<!questioned), stream.aborted, stream.(?:returned|interrupted)/.test(walk));
const walked = new Set<string>();

it.each(possible)("%s", (walk) => {
  const host = new GroupHost({
    convergence: "checkpoint",
    target: "/t",
    streams: [{ id: "d" }, { id: "s", dependencies: ["d"] }],
  });
  const steps = walk.split(", ") as Step[];
  const events = (after: number) => host.say("", "group.events", { group: host.group, after }).events;
  let state: WorkstreamState = "pending";
  for (const [place, step] of steps.entries()) {
    const before = events(0).at(-1)?.number ?? 0;
    walked.add(`${state} ${step} 0`);
    cause(host, state, step, steps[place + 1]);
    state = workstreamTable[state][step] ?? state;
    // Whoever returns with its dependencies done is queued again in the same decision.
    const taken = events(before).filter(({ stream, what }) => stream === "s" && what.startsWith("stream."));
    expect(taken.map(({ what }) => what)).toEqual(step === "stream.returned" ? [step, "stream.queued"] : [step]);
    expect(host.stream("s")?.state).toBe(step === "stream.returned" ? "queued" : state);
  }
});

it("walks along every transition", () => {
  expect(edgesOf(workstreamMachine).filter(({ id }) => !walked.has(id))).toEqual([]);
});
