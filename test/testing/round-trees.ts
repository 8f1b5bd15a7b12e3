/** Trees of five to seven machines. In the faulty twin of each, an old event counts in a later round. */
import assert from "node:assert/strict";
import { type AnyStateMachine, assign, enqueueActions, fromPromise, setup } from "xstate";
import { createNode, sendToNode } from "../../src/index.js";
import { type Here, testNode } from "../../src/testing/index.js";

/** `n` is the number of a round. */
interface Step {
  readonly context: { readonly n: number; readonly id: string; readonly seen: readonly string[] };
  readonly event: { readonly n: number; readonly id: string };
}

/** What has really happened, which the checks compare. */
const world = { facts: [] as string[] };
const has = (fact: string) => world.facts.includes(fact);
const record = (fact: (step: Step) => string) => (step: Step) => {
  if (!has(fact(step))) world.facts.push(fact(step));
};
const numbersOf = (name: string) =>
  world.facts.flatMap((fact) => (fact.startsWith(`${name} `) ? fact.slice(name.length + 1) : []));

const pathOf = (id: string) => (id === "top" ? id : `top.${id}`);
const set = (change: (step: Step) => object) => assign(change as never);
const sendAll = (targets: (step: Step) => readonly string[], type: string, numberOf: (step: Step) => number) =>
  enqueueActions((args) => {
    const step = args as unknown as Step;
    for (const to of targets(step))
      args.enqueue(sendToNode(pathOf(to), { type, n: numberOf(step), id: step.context.id }));
  });
const tell = (targets: readonly string[], type: string) =>
  sendAll(
    () => targets,
    type,
    ({ context }) => context.n,
  );
const answer = (type: string) =>
  sendAll(
    ({ event }) => [event.id],
    type,
    ({ event }) => event.n,
  );
const isCurrent = ({ context, event }: Step) => event.n === context.n;
const currentUnless = (isFaulty: boolean) => (step: Step) => isFaulty || isCurrent(step);
const nextRound = set(({ context }) => ({ n: context.n + 1 }));
const takeRound = set(({ event }) => ({ n: event.n }));
const repeat = (state: string) => ({ 2_000: { target: state, reenter: true } });

/** A state that asks each of the machines, and goes on once `count` of them have answered. */
const gather = (
  ids: readonly string[],
  question: string,
  target: string,
  { guard = isCurrent, count = ids.length } = {},
) => ({
  entry: [set(() => ({ seen: [] })), tell(ids, question)],
  on: {
    [`${question}Ok`]: {
      guard,
      actions: set(({ context, event }) => ({ seen: [...new Set([...context.seen, event.id])].toSorted() })),
    },
  },
  always: { guard: ({ context }: Step) => context.seen.length >= count, target },
});
const acknowledging = (...questions: string[]) =>
  Object.fromEntries(questions.map((type) => [type, { actions: answer(`${type}Ok`) }]));

const machineOf = (id: string, config: object): AnyStateMachine =>
  setup({ actors: { work: fromPromise(async () => {}) } }).createMachine({
    context: { n: 0, id, seen: [] },
    ...config,
  } as never) as never;

interface Tree {
  readonly machines: Readonly<Record<string, object>>;
  readonly samples: readonly string[];
  readonly check: () => void;
}

const each = (ids: readonly string[], config: object) => Object.fromEntries(ids.map((id) => [id, config]));

/** The vote for a transaction that has timed out counts for the next one. */
function oldVote(isFaulty: boolean): Tree {
  const shards = ["a", "b", "c", "d"];
  const voting = gather(shards, "prepare", "committing", { guard: currentUnless(isFaulty) });
  const states = {
    idle: { on: { begin: { target: "locking", actions: nextRound } } },
    locking: gather(["journal"], "lock", "voting"),
    voting: { ...voting, after: { 3_000: "aborting" } },
    aborting: { entry: tell(shards, "abort"), always: "idle" },
    committing: { entry: record(({ context }) => `committed ${context.n}`), always: "idle" },
  };
  const prepared = [record(({ context }) => `${context.id} ${context.n}`), tell(["top"], "prepareOk")];
  const shard = {
    initial: "idle",
    on: { prepare: { target: ".preparing", actions: takeRound }, abort: ".idle" },
    states: { idle: {}, preparing: { invoke: { src: "work", onDone: { target: "idle", actions: prepared } } } },
  };
  return {
    machines: { top: { initial: "idle", states }, journal: { on: acknowledging("lock") }, ...each(shards, shard) },
    samples: ["begin"],
    check: () =>
      assert.ok(
        numbersOf("committed").every((n) => shards.every((id) => has(`${id} ${n}`))),
        "late",
      ),
  };
}

/** The third replica's acknowledgement of one write counts for the quorum of the next. */
function oldAcknowledgement(isFaulty: boolean): Tree {
  const replicas = ["a", "b", "c"];
  const states = {
    idle: { on: { put: { target: "invalidating", actions: nextRound } } },
    invalidating: gather(["cache", "index"], "invalidate", "writing"),
    writing: gather(replicas, "write", "publishing", { guard: currentUnless(isFaulty), count: 2 }),
    publishing: {
      ...gather(["cache", "index"], "publish", "idle"),
      exit: record(({ context }) => `confirmed ${context.n}`),
    },
  };
  const stored = [record(({ context }) => `${context.id} ${context.n}`), tell(["top"], "writeOk")];
  const replica = {
    initial: "idle",
    on: { write: { target: ".storing", actions: takeRound } },
    states: { idle: {}, storing: { invoke: { src: "work", onDone: { target: "idle", actions: stored } } } },
  };
  const reader = { on: acknowledging("invalidate", "publish") };
  return {
    machines: { top: { initial: "idle", states }, ...each(["cache", "index"], reader), ...each(replicas, replica) },
    samples: ["put"],
    check: () =>
      assert.ok(
        numbersOf("confirmed").every((n) => replicas.filter((id) => has(`${id} ${n}`)).length >= 2),
        "late",
      ),
  };
}

/** The watchdog's notice about a job that has finished after all ends the next job. */
function oldTimeoutNotice(isFaulty: boolean): Tree {
  const tools = ["a", "b", "c"];
  const running = {
    entry: tell(["watchdog", "worker"], "start"),
    exit: tell(["watchdog", "worker"], "end"),
    on: {
      finished: { guard: isCurrent, target: "releasing" },
      expired: {
        guard: currentUnless(isFaulty),
        target: "releasing",
        actions: record(({ context }) => `killed ${context.n}`),
      },
    },
  };
  const states = {
    idle: { on: { job: { target: "reserving", actions: nextRound } } },
    reserving: gather(tools, "reserve", "warming"),
    warming: gather(tools, "warm", "running"),
    running,
    releasing: gather(tools, "release", "idle"),
  };
  const helper = (busy: object) => ({
    initial: "idle",
    on: { start: { target: ".busy", actions: takeRound }, end: ".idle" },
    states: { idle: {}, busy },
  });
  const expire = [record(({ context }) => `expired ${context.n}`), tell(["top"], "expired")];
  const machines = {
    top: { initial: "idle", states },
    watchdog: helper({ after: { 5_000: { target: "idle", actions: expire } } }),
    worker: helper({ invoke: { src: "work", onDone: { target: "idle", actions: tell(["top"], "finished") } } }),
    ...each(tools, { on: acknowledging("reserve", "warm", "release") }),
  };
  return {
    machines,
    samples: ["job"],
    check: () =>
      assert.ok(
        numbersOf("killed").every((n) => has(`expired ${n}`)),
        "late",
      ),
  };
}

/** The bank answers a repeated request again, and that second answer lets the next car pass. */
function repeatedReply(isFaulty: boolean): Tree {
  const parts = ["arm", "lamp", "sign"];
  const paid = {
    guard: currentUnless(isFaulty),
    target: "opening",
    actions: record(({ context }) => `passed ${context.n}`),
  };
  const states = {
    closed: { on: { car: { target: "reading", actions: nextRound } } },
    reading: gather(["camera"], "read", "paying"),
    paying: { entry: tell(["bank"], "charge"), on: { chargeOk: paid }, after: repeat("paying") },
    opening: gather(parts, "open", "open"),
    open: { on: { gone: "closing" } },
    closing: gather(parts, "close", "closed"),
  };
  const bank = { on: { charge: { actions: [record(({ event }) => `charged ${event.n}`), answer("chargeOk")] } } };
  const part = { on: acknowledging("open", "close") };
  return {
    machines: { top: { initial: "closed", states }, bank, camera: { on: acknowledging("read") }, ...each(parts, part) },
    samples: ["car", "gone"],
    check: () =>
      assert.ok(
        numbersOf("passed").every((n) => has(`charged ${n}`)),
        "late",
      ),
  };
}

/** A crane's repeated release frees the track while the next crane has it. */
function repeatedRequest(isFaulty: boolean): Tree {
  const cranes = ["a", "b", "c"];
  const assignCrane = sendAll(
    ({ context }) => [cranes[context.n % cranes.length] as string],
    "move",
    ({ context }) => context.n,
  );
  const states = {
    idle: { on: { load: { target: "warning", actions: nextRound } } },
    warning: gather([...cranes, "horn"], "warn", "moving"),
    moving: { entry: assignCrane, on: { moved: { guard: isCurrent, target: "idle" } } },
  };
  const crane = {
    initial: "idle",
    on: acknowledging("warn"),
    states: {
      idle: { on: { move: { target: "taking", actions: takeRound } } },
      taking: { entry: tell(["track"], "take"), on: { takeOk: { guard: isCurrent, target: "moving" } } },
      moving: {
        invoke: {
          src: "work",
          onDone: { target: "releasing", actions: record(({ context }) => `arrived ${context.n}`) },
        },
      },
      releasing: {
        entry: tell(["track"], "release"),
        on: { releaseOk: { guard: isCurrent, target: "idle", actions: tell(["top"], "moved") } },
        after: repeat("releasing"),
      },
    },
  };
  const freed = [record(({ context }) => `freed ${context.n}`), answer("releaseOk")];
  const track = {
    initial: "free",
    on: acknowledging("release"),
    states: {
      free: { on: { take: { target: "taken", actions: [takeRound, answer("takeOk")] } } },
      taken: { on: { release: { guard: currentUnless(isFaulty), target: "free", actions: freed } } },
    },
  };
  return {
    machines: { top: { initial: "idle", states }, track, horn: { on: acknowledging("warn") }, ...each(cranes, crane) },
    samples: ["load"],
    check: () =>
      assert.ok(
        numbersOf("freed").every((n) => has(`arrived ${n}`)),
        "late",
      ),
  };
}

/** A supplier's price for a search that the user has cancelled is shown for the next search. */
function oldReply(isFaulty: boolean): Tree {
  const suppliers = ["a", "b", "c"];
  const show = record(({ context, event }) => `shown ${context.n}/${event.n}`);
  const states = {
    idle: { on: { search: { target: "checking", actions: nextRound } } },
    checking: gather(suppliers, "stock", "pricing"),
    pricing: {
      entry: tell(["broker"], "quote"),
      on: { price: { guard: isCurrent, target: "showing" }, cancel: "clearing" },
    },
    showing: { on: { buy: "clearing", cancel: "clearing" } },
    clearing: gather([...suppliers, "basket"], "clear", "idle"),
  };
  const broker = {
    initial: "idle",
    on: { quote: { target: ".asking", actions: takeRound } },
    states: {
      idle: {},
      asking: {
        entry: tell(suppliers, "offer"),
        on: { offered: { guard: currentUnless(isFaulty), target: "idle", actions: [show, tell(["top"], "price")] } },
      },
    },
  };
  const supplier = {
    initial: "idle",
    on: { ...acknowledging("stock", "clear"), offer: { target: ".looking", actions: takeRound } },
    states: {
      idle: {},
      looking: { invoke: { src: "work", onDone: { target: "idle", actions: tell(["broker"], "offered") } } },
    },
  };
  return {
    machines: {
      top: { initial: "idle", states },
      broker,
      basket: { on: acknowledging("clear") },
      ...each(suppliers, supplier),
    },
    samples: ["search", "cancel", "buy"],
    check: () =>
      assert.ok(
        numbersOf("shown").every((pair) => new Set(pair.split("/")).size === 1),
        "late",
      ),
  };
}

export const ROUND_TREES = { oldVote, oldAcknowledgement, oldTimeoutNotice, repeatedReply, repeatedRequest, oldReply };

/** A failure's reason is "late". */
export function roundTest({ machines, samples, check }: Tree) {
  const [top, ...children] = Object.entries(machines).map(([id, config]) => ({ id, machine: machineOf(id, config) }));
  const create = (here: Here) => {
    world.facts = [];
    return createNode({ path: "top", machine: top?.machine, children, ...here } as never);
  };
  const events = samples.map((type) => ({ type }));
  const options = { subtree: true, races: true, events, invocations: { work: [{ output: undefined }] }, check };
  return { create, options, world, run: (more: object) => testNode(create, { ...options, ...more }) };
}
