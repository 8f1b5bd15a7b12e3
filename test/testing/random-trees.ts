/** Trees of machines that a seed draws, with every feature that the model of `testNode` imitates. */
import {
  type AnyEventObject,
  type AnyStateMachine,
  assign,
  cancel,
  enqueueActions,
  fromPromise,
  raise,
  sendParent,
  sendTo,
  setup,
} from "xstate";
import { z } from "zod";
import { actorKind, liveKind, sendToActor } from "../../src/app.js";
import { createNode, nodeChildren, sendToNode } from "../../src/index.js";
import type { Here } from "../../src/testing/index.js";
import { seededRandom } from "../../src/testing/world/prng.js";

const TYPES = ["a", "b", "c"];
const STATES = ["s0", "s1", "s2"];

interface Role {
  /** Each makes an action that sends the event. */
  readonly sends: readonly ((event: AnyEventObject) => unknown)[];
  readonly delayMs: number;
  readonly mayFinish?: boolean;
  readonly hasChildren?: boolean;
}

/** The context has the last three events, so that a view shows their order. */
const remember = assign(({ context, event }: { context: { seen: string[] }; event: AnyEventObject }) => {
  const text = event.type === "node.child" ? `${event["id"]} ${event["status"]} ${event["reported"]}` : event.type;
  return { seen: [...context.seen, text].slice(-3) };
});

const toSelf = (type: string) => sendTo(({ self }) => self, { type });

/** What a machine does to itself. */
const inwardActions = (delayMs: number): readonly (readonly unknown[])[] => [
  [toSelf("own.first"), toSelf("own.second")],
  [raise({ type: "own.late" }, { id: "late", delay: delayMs + 401 })],
  [cancel("late")],
];

export function randomTree(seed: number) {
  const random = seededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item;
  const toNode = (target: string) => (event: AnyEventObject) => sendToNode(target, event);
  const toParent = (event: AnyEventObject) => sendParent(event);

  function machineOf({ sends, delayMs, mayFinish = false, hasChildren = false }: Role): AnyStateMachine {
    const transition = () => {
      const actions = Array.from({ length: pick([0, 1, 1, 2]) }, () => pick(sends)({ type: pick(TYPES) }));
      const target = mayFinish && random() < 0.1 ? "end" : pick(STATES);
      if (random() < 0.3) actions.push(...pick(inwardActions(delayMs)));
      return { target, actions: [remember, enqueueActions(({ enqueue }) => actions.forEach(enqueue as never))] };
    };
    const state = () => ({
      on: Object.fromEntries(TYPES.map((type) => [type, transition()])),
      ...(random() < 0.4 && { after: { [delayMs]: transition() } }),
      ...(random() < 0.2 && { invoke: { src: "work", onDone: transition(), onError: transition() } }),
    });
    return setup({ actors: { nodeChildren, work: fromPromise(async () => {}) } }).createMachine({
      context: { seen: [] },
      ...(hasChildren && { invoke: { src: "nodeChildren" } }),
      on: { "node.child": { actions: remember }, "own.*": { actions: remember } },
      initial: "s0",
      states: { ...Object.fromEntries(STATES.map((name) => [name, state()])), end: { type: "final" } },
    } as never) as never;
  }

  const toCard = (event: AnyEventObject) => sendToActor("card", "1", event, { create: {} });
  const toLink = (event: AnyEventObject) => sendToActor("link", "1", event);
  const toActors = seed % 2 === 0 ? [toCard, toLink] : [];
  const card = actorKind("card", machineOf({ sends: [toNode("top"), toLink], delayMs: 7_013 }));
  const link = liveKind("link", machineOf({ sends: [toNode("top.x"), toCard], delayMs: 5_021, mayFinish: true }));
  const leaf = machineOf({ sends: [toParent, toNode("top")], delayMs: 1_511 });
  const x = machineOf({ sends: [toParent, toNode("top.y"), toNode("leaf"), ...toActors], delayMs: 2_039 });
  const y = machineOf({ sends: [toNode(".."), toNode("top.x")], delayMs: 3_067, mayFinish: true });
  const listed = machineOf({ sends: [toParent], delayMs: 60_000 });
  const sends = [toNode("x"), toNode("y"), toNode("s1"), toNode("outsider"), ...toActors];
  const top = machineOf({ sends, delayMs: 4_093, hasChildren: true });
  const reported = ({ value }: { value: unknown }) => value;
  const events = z.object({ type: z.enum(["a", "b"]) });
  const options = {
    path: "top",
    machine: top,
    machineOptions: { children: ({ value }: { value: string }) => (value === "s0" ? [] : [{ id: "s1" }]) },
    supervision: { template: { machine: listed } },
    children: [
      { id: "x", machine: x, machineOptions: { reported }, children: [{ id: "leaf", machine: leaf }] },
      { id: "y", machine: y, machineOptions: { events } },
      { id: "outsider" },
    ],
  };
  return {
    create: (here: Here) => createNode({ ...options, ...here } as never),
    options: {
      subtree: true,
      races: true,
      outside: {},
      events: TYPES.map((type) => ({ type })),
      invocations: { work: [{ output: 1 }, { error: new Error("no") }] },
      actors: toActors.length === 0 ? [] : [card, { kind: link, id: "1" }],
    },
  };
}
