import { expect, it, vi } from "vitest";
import { createMachine, fromPromise } from "xstate";
import { actorKind } from "../../src/actors.js";
import { testActor } from "../../src/testing/index.js";

it.for(["setup", "kind"])("gives a stand-in to logic that is spawned by value and listed in the %s", async (place) => {
  const run = vi.fn<() => Promise<number>>(async () => 1);
  const actors = { job: fromPromise(run) };
  const machine = createMachine({
    context: ({ spawn }) => ({ job: spawn(actors.job, { id: "job" }) }),
    initial: "working",
    states: { working: { on: { "xstate.done.actor.job": "idle" } }, idle: {} },
  });
  const kind =
    place === "setup" ? actorKind("jobs", machine.provide({ actors })) : actorKind("jobs", machine, { actors });
  const states = new Set<unknown>();
  await testActor(kind, { invocations: { job: [{ output: 1 }] }, check: ({ value }) => void states.add(value) });
  expect([...states]).toEqual(["working", "idle"]);
  expect(run).not.toHaveBeenCalled();
});
