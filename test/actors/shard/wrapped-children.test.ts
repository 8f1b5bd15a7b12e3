/** A child machine inside logic that persists it in a form of its own. */
import { expect, it } from "vitest";
import { type AnyActorLogic, type AnyStateMachine, createMachine, raise } from "xstate";
import { actorKind } from "../../../src/actors/kind/actor-kind.js";
import { Rig } from "./rig.js";

function encoding(machine: AnyStateMachine): AnyActorLogic {
  return {
    transition: machine.transition.bind(machine),
    getInitialSnapshot: machine.getInitialSnapshot.bind(machine),
    start: machine.start.bind(machine),
    getPersistedSnapshot: (snapshot) => ({ ...machine.getPersistedSnapshot(snapshot), context: "encoded" }),
    restoreSnapshot: (stored, scope) => machine.restoreSnapshot({ ...stored, context: {} } as never, scope),
  };
}

async function create(config: object): Promise<unknown> {
  const src = encoding(createMachine(config as never));
  const rig = new Rig();
  const shard = await rig.host(actorKind("account", createMachine({ invoke: { id: "trial", src, onError: {} } })));
  return await rig.run(shard.create("a", undefined));
}

it.for<[string, object]>([
  ["an after", { after: { 1_000: {} } }],
  ["a delayed event", { on: { go: { actions: raise({ type: "late" }, { delay: 1_000 }) } } }],
  ["a child with an after", { invoke: { src: createMachine({ after: { 1_000: {} } }) } }],
])("is rejected if it has %s", async ([, config]) => {
  await expect(create(config)).rejects.toMatchObject({
    code: "ACTOR_NOT_STORABLE",
    message: expect.stringContaining("the timers of the child trial cannot be stored"),
  });
});

it("runs if it has no timer", async () => {
  await expect(create({ on: { go: { actions: raise({ type: "now" }) } } })).resolves.toMatchObject({
    status: "active",
  });
});
