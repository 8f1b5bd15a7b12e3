/**
 * The machines of a `machines` program. A _manager_ lists a child for each job and sends it notes at once. At each tick of
 * a timer, the child sends notes to its parent and to the other manager. After the last tick it reports that it is done,
 * and its manager removes it from the list. A job whose id is still in use replaces the child that has the id.
 */
import { assign, cancel, enqueueActions, raise, sendParent, setup } from "xstate";
import type { Release } from "../../../compat/entry-points.js";
import type { OptionsOfNode } from "../deployment.js";
import type { MachineRecords, Note } from "./machine-records.js";

export interface JobOptions {
  /** How many child ids the jobs share. */
  readonly ids: number;
  readonly ticks: number;
  readonly tickMs: number;
  /** How many notes a machine sends to one target in one step. */
  readonly burst: number;
  /** The delay of the event that a child sends itself after its last tick. */
  readonly reportMs: number;
  /** The first run of one in so many jobs crashes at its second tick. */
  readonly crashesOneIn: number | null;
}

export const MANAGERS = ["shop", "shop.site"] as const;

/** It leaves no room for jitter, which would make equal builds look different. */
const BACKOFF = { baseMs: 200, maxMs: 200 };

type ManagerEvent = Note | { readonly type: "open" | "done"; readonly job: number };

interface JobContext {
  readonly job: number;
  readonly run: number;
  readonly isFirstRun: boolean;
  readonly ticks: number;
  readonly timerSetAtMs: number;
}

export function managerOptionsOf(
  api: Release,
  options: JobOptions,
  records: MachineRecords,
  path: (typeof MANAGERS)[number],
): OptionsOfNode {
  const otherManager = path === MANAGERS[0] ? MANAGERS[1] : MANAGERS[0];
  const children = ({ context }: { readonly context: { readonly jobs: readonly number[] } }) =>
    context.jobs.map((job) => ({ id: idOf(options, job), args: { job } }));
  return {
    path,
    machine: managerMachineOf(api, options, records),
    machineOptions: { children },
    supervision: { backoff: BACKOFF, template: { machine: jobMachineOf(api, options, records, otherManager) } },
  };
}

function idOf({ ids }: JobOptions, job: number): string {
  return `job-${job % ids}`;
}

function managerMachineOf(api: Release, options: JobOptions, records: MachineRecords) {
  return setup({
    types: { context: {} as { readonly jobs: readonly number[] }, events: {} as ManagerEvent },
  }).createMachine({
    context: { jobs: [] },
    on: {
      open: {
        actions: enqueueActions(({ context, event: { job }, enqueue }) => {
          const id = idOf(options, job);
          records.listed(job);
          enqueue.assign({ jobs: [...context.jobs.filter((other) => idOf(options, other) !== id), job] });
          for (let index = 0; index < options.burst; index++)
            enqueue(api.sendToNode(id, records.sending("to a listed child", `to job ${job}`, job)));
        }),
      },
      note: { actions: ({ event }) => records.received(event, null) },
      done: {
        actions: [
          ({ event }) => records.finished(event.job),
          assign({ jobs: ({ context, event }) => context.jobs.filter((job) => job !== event.job) }),
        ],
      },
    },
  });
}

function jobMachineOf(api: Release, options: JobOptions, records: MachineRecords, otherManager: string) {
  const { ticks, tickMs, burst, reportMs, crashesOneIn } = options;
  return setup({
    types: {
      context: {} as JobContext,
      input: {} as { readonly job: number },
      events: {} as Note | { readonly type: "report" | "overdue" },
    },
    actions: {
      noteTimer: assign({ timerSetAtMs: () => records.now() }),
      crashIfPlanned: ({ context }) => {
        if (crashesOneIn === null || context.job % crashesOneIn !== 0) return;
        if (!context.isFirstRun || context.ticks !== 1) return;
        records.crashed(context.job);
        throw new Error("a planned crash");
      },
      tick: enqueueActions(({ context: { job, run, ...context }, enqueue }) => {
        records.timerFired("after", context.timerSetAtMs);
        for (let index = 0; index < burst; index++) {
          enqueue(sendParent(records.sending("to the parent", `run ${run} to its parent`, job)));
          enqueue(api.sendToNode(otherManager, records.sending("to another process", `run ${run} across`, job)));
        }
        enqueue.assign({ ticks: context.ticks + 1 });
      }),
    },
  }).createMachine({
    context: ({ input: { job } }) => ({
      job,
      run: records.nextRun(),
      isFirstRun: !records.hasStarted(job),
      ticks: 0,
      timerSetAtMs: 0,
    }),
    entry: ({ context }) => records.started(context.job),
    initial: "working",
    states: {
      working: {
        entry: ["noteTimer", raise({ type: "overdue" }, { id: "overdue", delay: 1.5 * tickMs })],
        exit: cancel("overdue"),
        after: { [tickMs]: { target: "ticked", actions: ["crashIfPlanned", "tick"] } },
      },
      ticked: { always: [{ guard: ({ context }) => context.ticks < ticks, target: "working" }, "reporting"] },
      reporting: {
        entry: ["noteTimer", raise({ type: "report" }, { delay: reportMs })],
        on: {
          report: { target: "done", actions: ({ context }) => records.timerFired("delayed", context.timerSetAtMs) },
        },
      },
      done: { type: "final", entry: sendParent(({ context }) => ({ type: "done", job: context.job })) },
    },
    on: {
      note: { actions: ({ context, event }) => records.received(event, context.job) },
      overdue: { actions: () => records.cancelledTimerFired() },
    },
  });
}
