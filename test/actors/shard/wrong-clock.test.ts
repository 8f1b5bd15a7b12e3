/** Timers after the wall clock was wrong for a moment and has been corrected. */
import { expect, it, vi } from "vitest";
import { createMachine } from "xstate";
import { actorKind } from "../../../src/actors/kind/actor-kind.js";
import { Rig } from "./rig.js";

const states = { idle: { on: { arm: "armed" } }, armed: { after: { 5_000: "fired" } }, fired: {} };
const kind = actorKind("alarm", createMachine({ initial: "idle", states }));

it.each([9, -9])(
  "fires a timer on time in an actor that was created while the clock was off by %i hours",
  async (hours) => {
    const rig = new Rig();
    const wallNow = rig.clock.wallNow.bind(rig.clock);
    const wrong = vi.spyOn(rig.clock, "wallNow").mockImplementation(() => wallNow() + hours * 3_600_000);
    const shard = await rig.host(kind);
    await rig.run(shard.create("a", undefined));
    wrong.mockRestore();
    await rig.run(shard.send("a", { type: "arm" }));
    const dueMs = wallNow() + 5_000;
    await rig.clock.runUntil(() => rig.steps.some(({ dueAtMs }) => dueAtMs !== undefined), { withinMs: 10_000 });
    expect(rig.steps.at(-1)?.atMs).toBe(dueMs);
  },
);
