/** The internal names of XState that the library uses, in the installed release and in the oldest supported one. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import * as installed from "xstate";
import type { AnyActor, AnyActorLogic, AnyActorScope, InspectionEvent } from "xstate";
import * as oldest from "xstate-oldest";
import { lendParent } from "../../src/statechart/guards/lent-parent.js";
import { standInForRemoved } from "../../src/statechart/guards/removed-children.js";

const ignore = (): void => {};

describe.each([
  ["the installed XState", installed],
  ["the oldest XState", oldest as unknown as typeof installed],
])("%s", (_, xstate) => {
  const { createActor, createMachine, fromCallback, fromObservable } = xstate;

  function start(logic: AnyActorLogic, inspect: (event: InspectionEvent) => void = ignore): AnyActor {
    const actor = createActor(logic, { inspect }).start();
    onTestFinished(() => void actor.stop());
    return actor;
  }

  it("passes a child's event to its _parent through system._relay", () => {
    const src = fromCallback(({ receive, sendBack }) => receive(sendBack));
    const parent = start(createMachine({ invoke: { id: "echo", src } }));
    const child = parent.getSnapshot().children.echo as AnyActor;
    const relay = vi.spyOn(parent.system as unknown as { _relay(): void }, "_relay");
    child.send({ type: "ping" });
    expect(relay).toHaveBeenLastCalledWith(child, parent, { type: "ping" });
    expect(child).toHaveProperty("_parent", parent);
  });

  it("delivers sendTo through _send", () => {
    const deliver = vi.fn<(event: unknown) => void>();
    const target = { send: ignore, _send: deliver } as unknown as AnyActor;
    start(createMachine({ entry: xstate.sendTo(target, { type: "ping" }) }));
    expect(deliver).toHaveBeenCalledWith({ type: "ping" });
  });

  it("resolves sendParent, also within enqueueActions, to the _parent of the scope's self", () => {
    const deliver = vi.fn<(event: unknown) => void>();
    const parent = { send: ignore, _send: deliver } as unknown as AnyActor;
    const entry = [
      xstate.sendParent({ type: "direct" }),
      xstate.enqueueActions(({ enqueue }) => enqueue.sendParent({ type: "enqueued" })),
    ];
    const machine = createMachine({ on: { go: { actions: entry } } } as never);
    const actor = start(machine);
    lendParent(actor.system, machine, parent);
    actor.send({ type: "go" });
    expect(deliver.mock.calls).toEqual([[{ type: "direct" }], [{ type: "enqueued" }]]);
  });

  it("resolves sendTo, also within enqueueActions, through the children of the snapshot", () => {
    const deliver = vi.fn<(event: unknown) => void>();
    const actions = [
      xstate.sendTo("gone", { type: "direct" }),
      xstate.enqueueActions(({ enqueue }) => enqueue.sendTo("gone", { type: "enqueued" })),
    ];
    const machine = createMachine({ on: { go: { actions } } } as never);
    const actor = start(machine);
    standInForRemoved(actor, machine, () => ({ send: ignore, _send: deliver }) as unknown as AnyActor);
    actor.send({ type: "go" });
    expect(deliver.mock.calls).toEqual([[{ type: "direct" }], [{ type: "enqueued" }]]);
  });

  it("lists the delayed events in the _scheduledEvents of the system's snapshot", () => {
    const actor = start(createMachine({ entry: xstate.raise({ type: "ping" }, { delay: 60_000 }) }));
    expect(Object.values(actor.system.getSnapshot()["_scheduledEvents"])).toMatchObject([{ event: { type: "ping" } }]);
  });

  it("reports a microstep with its _transitions through system._sendInspectionEvent", () => {
    const actor = start(createMachine({ on: { ping: { actions: ignore } } }));
    const sent = vi.spyOn(actor.system as unknown as { _sendInspectionEvent(): void }, "_sendInspectionEvent");
    actor.send({ type: "ping" });
    const microstep = { type: "@xstate.microstep", _transitions: [expect.objectContaining({ eventType: "ping" })] };
    expect(sent).toHaveBeenCalledWith(expect.objectContaining(microstep));
  });

  it("keeps _subscription in an observable's snapshot", () => {
    const actor = start(fromObservable(() => ({ subscribe: () => ({ unsubscribe: ignore }) })));
    expect(actor.getSnapshot()).toHaveProperty("_subscription");
  });

  it("sets and cancels timers through system.scheduler", () => {
    const states = { idle: { on: { next: "waiting" } }, waiting: { after: { 50: "idle" }, on: { next: "idle" } } };
    const actor = start(createMachine({ id: "door", initial: "idle", states }));
    const schedule = vi.spyOn(actor.system.scheduler, "schedule");
    const cancel = vi.spyOn(actor.system.scheduler, "cancel");
    const cancelAll = vi.spyOn(actor.system.scheduler, "cancelAll");
    actor.send({ type: "next" });
    actor.send({ type: "next" });
    actor.stop();
    const type = "xstate.after.50.door.waiting";
    expect(schedule).toHaveBeenCalledWith(actor, actor, { type }, 50, type);
    expect(cancel).toHaveBeenCalledWith(actor, type);
    expect(cancelAll).toHaveBeenCalledWith(actor);
  });

  it("hands its built-in actions to actionExecutor under their names", () => {
    const ping = { type: "ping" };
    const actions = {
      "xstate.raise": xstate.raise(ping),
      "xstate.cancel": xstate.cancel("timer"),
      "xstate.emit": xstate.emit(ping),
      "xstate.spawnChild": xstate.spawnChild(createMachine({}), { id: "child" }),
      "xstate.sendTo": xstate.sendTo("child", ping),
      "xstate.stopChild": xstate.stopChild("child"),
    };
    const types: string[] = [];
    const self = start(createMachine({}));
    const actionExecutor: AnyActorScope["actionExecutor"] = ({ type }) => void types.push(type);
    const scope = { self, system: self.system, defer: ignore, actionExecutor } as unknown as AnyActorScope;
    createMachine({ entry: Object.values(actions) as never }).getInitialSnapshot(scope, undefined);
    expect(types).toEqual(Object.keys(actions));
  });

  it("names its own events, and the source of an inline invocation", () => {
    const invoke = { id: "job", src: fromCallback(ignore), onDone: {}, onError: {}, onSnapshot: {} };
    const machine = createMachine({ id: "door", initial: "open", states: { open: { invoke, onDone: {} } } });
    const state = machine.getStateNodeById("door.open");
    expect([...state.transitions.keys()].toSorted()).toEqual([
      "xstate.done.actor.job",
      "xstate.done.state.door.open",
      "xstate.error.actor.job",
      "xstate.snapshot.job",
    ]);
    expect(state.invoke).toMatchObject([{ src: "xstate.invoke.0.door.open" }]);
  });

  it("begins with xstate.init, and ends at xstate.stop", () => {
    const events: InspectionEvent[] = [];
    const actor = start(createMachine({}), (event) => events.push(event));
    actor.send({ type: "xstate.stop" });
    expect(events.find(({ type }) => type === "@xstate.event")).toHaveProperty("event.type", "xstate.init");
    expect(actor.getSnapshot().status).toBe("stopped");
  });
});
