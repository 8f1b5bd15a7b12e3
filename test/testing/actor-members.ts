/** Machines that each use a member of XState's actor or system, and show in their context what it has done. */
import {
  type AnyActorRef,
  type AnyEventObject,
  assign,
  cancel,
  emit,
  enqueueActions,
  fromPromise,
  raise,
  sendTo,
  setup,
  spawnChild,
  stopChild,
} from "xstate";
import { createNode, sendToNode } from "../../src/index.js";
import type { Here } from "../../src/testing/index.js";

interface Step {
  readonly context: { seen: string[] };
  readonly event: AnyEventObject;
  readonly self: AnyActorRef;
  readonly system: AnyActorRef["system"];
}

const note = (text: (step: Step) => unknown) =>
  assign((step: Step) => ({ seen: [...step.context.seen, String(text(step))].slice(-4) }));
const noteEvent = { actions: note(({ event }) => event.type) };
const toSelf = (type: string, options?: object) => sendTo(({ self }) => self, { type }, options);
const sendNow = (type: (step: Step) => string) => (step: Step) => step.self.send({ type: type(step) });
const onA = (...actions: unknown[]) => ({ on: { a: { actions } } });
const later = (type: string, delay: number) => raise({ type }, { id: "timer", delay });
const childOf = ({ self }: Step) => self.getSnapshot().children.job as AnyActorRef;
const job = { id: "job", src: "work" };

export const IMITATED: Record<string, object> = {
  "the order of events to self": onA(
    toSelf("first"),
    sendNow(() => "now"),
    toSelf("second"),
    raise({ type: "raised" }),
  ),
  "events to self that cause further ones": {
    on: { a: { actions: [toSelf("b"), toSelf("second")] }, b: { actions: toSelf("third") } },
  },
  "events to self within a batch": {
    on: {
      a: { actions: [sendToNode("site.top", { type: "first" }), sendToNode("site.top", { type: "third" })] },
      first: { actions: toSelf("second") },
    },
  },
  "the first actions, which follow the first snapshot": {
    entry: [toSelf("sent"), sendNow(({ self }) => `saw ${self.getSnapshot().context.seen}`), note(() => "assigned")],
  },
  "the snapshot during a step": onA(
    note(() => "new"),
    sendNow(({ self }) => `saw ${self.getSnapshot().context.seen.length}`),
  ),
  "the actor's id and parent": onA(
    note(({ self }) => [/^x:\d+$/.test(self.id), self.id === self.sessionId, typeof self["_parent"]]),
  ),
  "timers with one id": { on: { a: { actions: later("late", 1_000) }, b: { actions: cancel("timer") } } },
  "delays that are no whole positive number": onA(
    toSelf("first", { delay: 0 }),
    toSelf("second", { delay: -5 }),
    toSelf("third", { delay: 700.5 }),
    toSelf("fourth", { delay: 700.2 }),
  ),
  "actors that are spawned without an id": { entry: [spawnChild("work"), spawnChild("work")] },
  "an actor whose id a later one takes": {
    entry: spawnChild("work", { id: "job" }),
    on: { a: { actions: spawnChild("work", { id: "job" }) }, b: { actions: stopChild("job") } },
  },
  "a systemId that a stop or an end frees": {
    initial: "busy",
    states: {
      busy: {
        invoke: { ...job, systemId: "one", onDone: { target: "busy", reenter: true } },
        on: { a: { target: "busy", reenter: true } },
      },
    },
  },
  "the snapshot of a running inner actor": {
    invoke: { ...job, onDone: ".over" },
    initial: "busy",
    states: { busy: onA(note((step) => childOf(step).getSnapshot().status)), over: {} },
  },
  "an emitted event, and a subscription that ends": onA(emit({ type: "news" }), ({ self }: Step) =>
    self.subscribe({ complete: () => {} }).unsubscribe(),
  ),
};

/** By the gap that the report names. */
export const DIFFERING: Record<string, object> = {
  "uses self.on": onA(({ self }: Step) => self.on("news", () => {})),
  "uses self.getPersistedSnapshot": onA(({ self }: Step) => {
    try {
      self.getPersistedSnapshot();
    } catch {
      // The gap counts all the same.
    }
  }),
  "uses system.get": onA(({ system }: Step) => system.get("one")),
  "uses system.inspect": onA(({ system }: Step) => system.inspect(() => {})),
  "subscribes to its own snapshots": onA(({ self }: Step) => self.subscribe(() => {})),
  "observes the inner actor work": {
    invoke: { ...job, onDone: { actions: note((step) => childOf(step).getSnapshot().output) } },
  },
  "follows the snapshots of work": { invoke: { ...job, onSnapshot: noteEvent } },
  "one of XState's own events": { invoke: job, ...onA(sendTo("job", { type: "xstate.stop" })) },
  "has an async action": onA(() => ({ then: (resolve: () => void) => resolve() })), // oxlint-disable-line unicorn/no-thenable
  "changes its context in place": onA(({ context }: Step) => void context.seen.push("a")),
  "forgets the finished ones": onA(
    enqueueActions(({ enqueue }) => {
      for (let count = 0; count < 130; count++) enqueue.spawnChild("work", { id: `job${count}` });
    }),
  ),
};

export const REPEATED_SYSTEM_ID = {
  invoke: [
    { src: "work", systemId: "one" },
    { src: "work", systemId: "one" },
  ],
};

/** The node has a parent, and its machine notes each event that the config has no transition for. */
export function treeWith(given: object) {
  const { on, ...config } = given as { readonly on?: object };
  const machine = setup({ actors: { work: fromPromise(async () => {}) } }).createMachine({
    context: { seen: [] },
    ...config,
    on: { ...on, "*": { actions: note(({ event }) => event.type.replace(/x:\d+/, "")) } },
  } as never);
  const events = [{ type: "a" }, { type: "b" }];
  return {
    create: (here: Here) => createNode({ path: "site.top", machine: machine as never, ...here }),
    options: { subtree: true, races: true, outside: {}, events, invocations: { work: [{ output: 1 }] } },
  };
}
