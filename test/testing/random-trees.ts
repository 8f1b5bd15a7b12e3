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
import { ask, createNode, nodeChildren, reply, sendToNode } from "../../src/index.js";
import { holdLock } from "../../src/services.js";
import type { Here } from "../../src/testing/index.js";
import { seededRandom } from "../../src/testing/world/prng.js";

const TYPES = ["a", "b", "c"];
const STATES = ["s0", "s1", "s2"];

interface Role {
  /** Each makes an action that sends the event. */
  readonly sends: readonly ((event: AnyEventObject) => unknown)[];
  /** The target and the input of each ask that it may invoke. */
  readonly asks: readonly (readonly [string, object?])[];
  readonly delayMs: number;
  readonly isDurable?: boolean;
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

/** Notes how an ask has ended. */
const rememberResult = assign(({ context, event }: { context: { seen: string[] }; event: AnyEventObject }) => ({
  seen: [...context.seen, String(event["output"] ?? event["error"].code)].slice(-3),
}));

/** The tokens of the model rise too, but may be other numbers. */
const rememberLock = assign(({ context, event }: { context: { seen: string[] }; event: AnyEventObject }) => ({
  seen: [...context.seen, event["name"] as string].slice(-3),
}));

const answer = reply(({ event }: { event: AnyEventObject }) => event["replyTo"], "now");
const keep = assign({ kept: ({ event }: { event: AnyEventObject }) => event["replyTo"] });
const answerKept = reply(({ context }: { context: { kept?: string } }) => context.kept, "later");

export function randomTree(seed: number, { hasAsks = false, hasLocks = false } = {}) {
  const random = seededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item;
  const toNode = (target: string) => (event: AnyEventObject) => sendToNode(target, event);
  const toParent = (event: AnyEventObject) => sendParent(event);

  function machineOf({
    sends,
    asks,
    delayMs,
    isDurable = false,
    mayFinish = false,
    hasChildren = false,
  }: Role): AnyStateMachine {
    const transition = (...first: unknown[]) => {
      const actions = Array.from({ length: pick([0, 1, 1, 2]) }, () => pick(sends)({ type: pick(TYPES) }));
      const target = mayFinish && random() < 0.1 ? "end" : pick(STATES);
      if (random() < 0.3) actions.push(...pick(inwardActions(delayMs)));
      if (hasAsks && random() < 0.2) actions.push(answerKept);
      return {
        target,
        actions: [
          ...(first.length > 0 ? first : [remember]),
          enqueueActions(({ enqueue }) => actions.forEach(enqueue as never)),
        ],
      };
    };
    const asking = () => {
      const [target, input] = pick(asks);
      const question = { ...input, event: { type: "q" }, timeoutMs: pick([delayMs + 211, 613]) };
      return {
        src: ask(target),
        input: question,
        onDone: transition(rememberResult),
        onError: transition(rememberResult),
      };
    };
    const passOn = (send = pick(sends)) => enqueueActions(({ enqueue, event }) => enqueue(send(event) as never));
    const onQuestion = () =>
      random() < 0.2 ? {} : { q: transition(remember, pick([answer, answer, keep, passOn()])) };
    const withAsks = (plain: { on: object }) => ({
      ...plain,
      on: { ...plain.on, ...onQuestion() },
      ...(random() < 0.6 && { invoke: asking() }),
    });
    const withLock = (plain: { on: object }) => ({
      ...plain,
      invoke: { src: holdLock, input: pick(["one", "two"]), onError: transition(rememberResult) },
      on: { ...plain.on, "lock.held": { actions: rememberLock }, ...(random() < 0.7 && { "lock.lost": transition() }) },
    });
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
      states: {
        ...Object.fromEntries(
          STATES.map((name) => [
            name,
            hasAsks ? withAsks(state()) : hasLocks && !isDurable && random() < 0.5 ? withLock(state()) : state(),
          ]),
        ),
        end: { type: "final" },
      },
    } as never) as never;
  }

  const toCard = (event: AnyEventObject) => sendToActor("card", "1", event, { create: {} });
  const toLink = (event: AnyEventObject) => sendToActor("link", "1", event);
  const toActors = seed % 2 === 0 ? [toCard, toLink] : [];
  const ofActors =
    toActors.length === 0
      ? []
      : ([
          ["card", { id: "1", create: {} }],
          ["link", { id: "1" }],
        ] as const);
  const card = actorKind(
    "card",
    machineOf({ sends: [toNode("top"), toLink], asks: [["top"], ...ofActors], delayMs: 7_013, isDurable: true }),
  );
  const link = liveKind(
    "link",
    machineOf({ sends: [toNode("top.x"), toCard], asks: [["top.x"], ...ofActors], delayMs: 5_021, mayFinish: true }),
  );
  const leaf = machineOf({ sends: [toParent, toNode("top")], asks: [[".."]], delayMs: 1_511 });
  const x = machineOf({
    sends: [toParent, toNode("top.y"), toNode("leaf"), ...toActors],
    asks: [["top.y"], ["leaf"], ...ofActors],
    delayMs: 2_039,
  });
  const y = machineOf({ sends: [toNode(".."), toNode("top.x")], asks: [["top.x"]], delayMs: 3_067, mayFinish: true });
  const listed = machineOf({ sends: [toParent], asks: [[".."]], delayMs: 60_000 });
  const sends = [toNode("x"), toNode("y"), toNode("s1"), toNode("outsider"), ...toActors];
  const top = machineOf({ sends, asks: [["x"], ["y"], ["outsider"], ...ofActors], delayMs: 4_093, hasChildren: true });
  const reported = ({ value }: { value: unknown }) => value;
  const events = z.object({ type: z.enum(seed % 3 === 0 ? ["a", "b"] : ["a", "b", "q"]) });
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
