// A dispatcher hands jobs to two workers, at least once. It has no timers, and learns of crashes from `nodeChildren`.
import assert from "node:assert/strict";
import { nodeChildren } from "fractal-tree";
import { type Bug, MAY_FAIL, type Protocol, type Step } from "./protocol.js";

/** `slots` has the job of each worker that is up, or 0. */
type Dispatcher = {
  count: number;
  queue: number[];
  slots: Record<string, number | undefined>;
  done: number[];
  n: number;
};

const fresh = () => ({ results: [] as number[] });
const outside = fresh();

const JOB_OUTLIVES_CRASH = "hold top>a; hold top>b; send submit; crash a; send submit; release top>a; finish a";

const bugs = {
  // The job of a worker that is down stays in its slot, and the next `up` keeps it there.
  noRequeue: { cause: "race", effect: "waiting", proof: "send submit; crash a; crash b" },
  // A job that has waited for a restarted worker is reported, and the dispatcher takes that for the worker's new job.
  trustsAnyReport: { cause: "race", effect: "wrong", proof: JOB_OUTLIVES_CRASH },
  // A worker assumes that it never gets a job while it has one.
  dropsWhenBusy: { cause: "race", effect: "waiting", proof: JOB_OUTLIVES_CRASH },
  // A worker reports a failure with the event for a success.
  reportsFailureAsDone: { cause: "plain", effect: "wrong", proof: "send submit; fail a; fail b" },
  // A failed job replaces the queue.
  retryDropsQueue: { cause: "plain", effect: "wrong", proof: "send submit; send submit; send submit; fail a" },
} satisfies Record<string, Bug>;

export const jobs: Protocol<keyof typeof bugs> = {
  bugs,
  samples: ["submit"],
  outcomes: MAY_FAIL,
  outside,
  reset: () => void Object.assign(outside, fresh()),
  build(wiring, bug) {
    const top = wiring.part<Dispatcher>("top");
    const isAssigned = ({ context, event }: Step<Dispatcher>) => context.slots[event.who] === event.n;
    const hasJob = ({ context, event }: Step<Dispatcher>) => Boolean(context.slots[event.who]);
    const follow = top.set(({ context: { slots, queue }, event: { id, status } }) => {
      const { [id]: job, ...others } = slots;
      if (status === "up") return { slots: { ...slots, [id]: job ?? 0 } };
      if (job && bug === "noRequeue") return {};
      return { slots: others, queue: job ? [job, ...queue] : queue };
    });
    const dispatch = (name: string) => ({
      guard: ({ context }: Step<Dispatcher>) => context.queue.length > 0 && context.slots[name] === 0,
      actions: [
        top.set(
          ({
            context: {
              queue: [n = 0, ...queue],
              slots,
            },
          }) => ({ n, queue, slots: { ...slots, [name]: n } }),
        ),
        top.tell(name, "job"),
      ],
    });
    const machine = top.machine(
      {
        context: { count: 0, queue: [], slots: {}, done: [], n: 0 },
        invoke: { src: "nodeChildren" },
        always: [dispatch("a"), dispatch("b")],
        on: {
          submit: {
            actions: top.set(({ context: { count, queue } }) => ({ count: count + 1, queue: [...queue, count + 1] })),
          },
          "node.child": { actions: follow },
          done: {
            guard: bug === "trustsAnyReport" ? hasJob : isAssigned,
            actions: top.set(({ context: { slots, done }, event }) => ({
              done: [...done, slots[event.who] ?? 0],
              slots: { ...slots, [event.who]: 0 },
            })),
          },
          failed: {
            guard: isAssigned,
            actions: top.set(({ context: { slots, queue }, event }) => ({
              queue: bug === "retryDropsQueue" ? [event.n] : [...queue, event.n],
              slots: { ...slots, [event.who]: 0 },
            })),
          },
        },
      },
      { nodeChildren },
    );

    function worker(name: string) {
      const w = wiring.part<{ n: number; inbox: number[] }>(name);
      const job = { actions: w.set(({ context, event }) => ({ inbox: [...context.inbox, event.n] })) };
      return w.child({
        context: { n: 0, inbox: [] },
        initial: "idle",
        states: {
          idle: {
            on: { job },
            always: {
              guard: ({ context }) => context.inbox.length > 0,
              target: "busy",
              actions: w.set(
                ({
                  context: {
                    inbox: [n = 0, ...inbox],
                  },
                }) => ({ n, inbox }),
              ),
            },
          },
          busy: {
            on: bug === "dropsWhenBusy" ? {} : { job },
            invoke: {
              src: "work",
              onDone: {
                target: "idle",
                actions: [({ context }) => void outside.results.push(context.n), w.tell("top", "done")],
              },
              onError: { target: "idle", actions: w.tell("top", bug === "reportsFailureAsDone" ? "done" : "failed") },
            },
          },
        },
      });
    }
    return { machine, children: [worker("a"), worker("b")] };
  },
  check(top) {
    const { count, queue, slots, done } = top.context as Dispatcher;
    const known = [...queue, ...Object.values(slots).filter(Boolean), ...done];
    assert.ok(known.length === count && new Set(known).size === count, "a job is lost or doubled");
    assert.ok(
      done.every((n) => outside.results.includes(n)),
      "a job is done without a result",
    );
  },
  eventually: ({ context }) => (context as Dispatcher).done.length === (context as Dispatcher).count,
};
