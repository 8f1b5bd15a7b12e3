/**
 * A _manager_ lists up to several hundred children in one step, changes the list while they start, and follows them with
 * `nodeChildren`. Each list comes with an event for each of its children, and with calls to a few. A child greets its
 * parent, works for a while, and finishes with its job as the output.
 */
import { assign, enqueueActions, fromCallback, sendParent, setup } from "xstate";
import type { Clock, NodeChildEvent } from "../../../../src/index.js";
import type { Release } from "../../../compat/entry-points.js";
import type { Dice } from "../../fleet/dice.js";
import { applyConditions } from "../apply-conditions.js";
import { type Conditions, drawCalmConditions } from "../conditions.js";
import type { Deployment } from "../deployment.js";
import type { Measures } from "../measures.js";
import { wholeBetween } from "../ranges.js";
import { drawListChange, type Entry, type ListChange, listsOf } from "./list-changes.js";
import { type JobNote, ListRecords } from "./list-records.js";

export interface ListsProgram {
  readonly kind: "lists";
  /** The length of the first list. */
  readonly size: number;
  readonly changes: readonly ListChange[];
  /** Otherwise only the children that are new in a list get an event. */
  readonly notifiesAll: boolean;
  /** Otherwise a finished child stays listed. */
  readonly removesDone: boolean;
  /** The first run of one in so many jobs crashes instead of finishing. */
  readonly crashesOneIn: number | null;
  readonly conditions: Conditions;
}

type ManagerEvent =
  | NodeChildEvent
  | { readonly type: "begin" }
  | { readonly type: "list"; readonly entries: readonly Entry[] }
  | { readonly type: "hello"; readonly entry: Entry };

interface ManagerContext {
  readonly entries: readonly Entry[];
}

/** Longer than all changes take, together with the second that a removed child gets for its events. */
const WORK_MS = 4_000;
/** Beyond two runs of a job: for the changes, the starts and the last events. */
const ENDED_WITHIN_MS = 6_000;
const CALLS_PER_LIST = 5;
const BACKOFF = { baseMs: 200, maxMs: 200 };

export function drawLists(dice: Dice): ListsProgram {
  const conditions = drawCalmConditions(dice, false);
  return {
    kind: "lists",
    size: dice.chance(0.5) ? wholeBetween(dice, 200, 400) : wholeBetween(dice, 3, 60),
    changes: Array.from({ length: wholeBetween(dice, 1, 4) }, () => drawListChange(dice, conditions.delayMs)),
    notifiesAll: dice.chance(0.5),
    removesDone: dice.chance(0.5),
    crashesOneIn: dice.chance(0.5) ? wholeBetween(dice, 3, 30) : null,
    conditions,
  };
}

export async function runLists(deployment: Deployment, program: ListsProgram): Promise<Measures> {
  const { api, world } = deployment;
  const lists = listsOf(program.size, program.changes);
  const records = new ListRecords(lists.at(-1) ?? []);
  const source = (clock: Clock) =>
    fromCallback(({ sendBack }) => {
      const offer = (index: number): void => {
        const entries = lists[index] ?? [];
        sendBack({ type: "list", entries });
        callLast(deployment, records, entries);
        const change = program.changes[index];
        if (change !== undefined) wait(clock, change.after, () => offer(index + 1));
      };
      clock.defer(() => offer(0));
    });
  deployment.add("root", {
    node: ({ clock }) => ({
      path: "shop",
      machine: managerMachineOf(api, program, records).provide({ actors: { source: source(clock) } }),
      machineOptions: { children: ({ context }: { readonly context: ManagerContext }) => context.entries },
      supervision: { backoff: BACKOFF, template: { machine: jobMachineOf(program, records, lists.flat()) } },
    }),
  });
  await deployment.start();
  applyConditions(deployment, program.conditions);
  await deployment.settle([api.machineAt(world.node("root"), "shop").send({ type: "begin" })], ENDED_WITHIN_MS);
  await world.run(2 * WORK_MS + ENDED_WITHIN_MS);
  return records.measures();
}

function wait(clock: Clock, after: ListChange["after"], then: () => void): void {
  if ("ms" in after) clock.setTimeout(then, after.ms);
  else if (after.iterations === 0) then();
  else clock.defer(() => wait(clock, { iterations: after.iterations - 1 }, then));
}

/** Calls the kept jobs that start last. A call that fails shows as a lost one. */
function callLast({ api, world }: Deployment, records: ListRecords, entries: readonly Entry[]): void {
  for (const { id, args } of entries.filter((entry) => records.isKept(entry.args.job)).slice(-CALLS_PER_LIST)) {
    const child = api.machineAt(world.node("root"), `shop.${id}`);
    child.send(records.sending(args.job, "call")).catch(() => {});
  }
}

function managerMachineOf(api: Release, { notifiesAll, removesDone }: ListsProgram, records: ListRecords) {
  return setup({
    types: { context: {} as ManagerContext, events: {} as ManagerEvent },
    actors: { nodeChildren: api.nodeChildren, source: fromCallback(() => {}) },
  }).createMachine({
    context: { entries: [] },
    invoke: { src: "nodeChildren" },
    initial: "idle",
    states: { idle: { on: { begin: "listing" } }, listing: { invoke: { src: "source" } } },
    on: {
      list: {
        actions: enqueueActions(({ context, event: { entries }, enqueue }) => {
          const former = new Set(context.entries.map(({ args }) => args.job));
          enqueue.assign({ entries });
          for (const { id, args } of entries) {
            if (notifiesAll || !former.has(args.job)) enqueue(api.sendToNode(id, records.sending(args.job, "event")));
          }
        }),
      },
      hello: { actions: ({ event }) => records.greeted(event.entry) },
      "node.child": {
        actions: [
          ({ event }) => records.told(event),
          assign({
            entries: ({ context: { entries }, event }) =>
              removesDone && event.status === "done" ? entries.filter(({ id }) => id !== event.id) : entries,
          }),
        ],
      },
    },
  });
}

function jobMachineOf({ crashesOneIn }: ListsProgram, records: ListRecords, entries: readonly Entry[]) {
  const entryOf = new Map(entries.map((entry) => [entry.args.job, entry]));
  return setup({
    types: { context: {} as Entry["args"], input: {} as Entry["args"], events: {} as JobNote },
    actions: {
      crashIfPlanned: ({ context: { job } }) => {
        if (crashesOneIn === null || job % crashesOneIn !== 0 || records.hasCrashed(job)) return;
        records.crashed(job);
        throw new Error("a planned crash");
      },
    },
  }).createMachine({
    context: ({ input }) => input,
    entry: [
      ({ context }) => records.started(context.job),
      sendParent(({ context }) => ({ type: "hello", entry: entryOf.get(context.job) })),
    ],
    initial: "working",
    states: {
      working: { after: { [WORK_MS]: { target: "ending", actions: "crashIfPlanned" } } },
      // XState takes a whole step before it runs the step's actions, so a crash needs a step that does not finish.
      ending: { after: { 1: "done" } },
      done: { type: "final", entry: ({ context }) => records.finished(context.job) },
    },
    output: ({ context }) => context.job,
    on: { note: { actions: ({ context, event }) => records.received(event, context.job) } },
  });
}
