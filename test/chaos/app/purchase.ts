/** The actor of the chaos run that waits for tasks, workflow runs and posts, and records each visit to such a state. */
import { actorKind, fromTask, fromWorkflow, operation, stepType, task, workflow } from "fractal-tree/app";
import { assign, setup } from "xstate";
import type { ProcessJournal } from "../process-journal.js";
import { sharedNowMs } from "../records.js";
import { type AppEvent, type Behaviour, type Cause, type Visit, WAITS } from "./records.js";

export interface WorkInput {
  readonly work: string;
  readonly behaviour: Behaviour;
}

export const payment = task("payment", operation<WorkInput, string>(), {
  retry: { maxAttempts: 2, initialDelayMs: 200 },
});

export const hold = stepType("hold", operation<string, string>());
export const release = stepType("release", operation<string, string>());
export const dispatch = stepType("dispatch", operation<WorkInput, string>());

export const shipping = workflow("shipping", operation<WorkInput, { parcel: string }>())
  .step("hold", hold, ({ variable }) => ({ input: variable("work"), undo: release }))
  .step("dispatch", dispatch, ({ resultOf, variable }) => ({
    input: { work: resultOf("hold"), behaviour: variable("behaviour") },
  }))
  .returns(({ resultOf }) => ({ parcel: resultOf("dispatch") }));

/** Has `shipping` as a child run, which the operator also tries to re-run by itself. */
export const checkout = workflow("checkout", operation<WorkInput, { parcel: string }>())
  .step("shipping", shipping, ({ variable }) => ({
    input: { work: variable("work"), behaviour: variable("behaviour") },
  }))
  .returns(({ resultOf }) => resultOf("shipping"));

interface Context {
  readonly visit: Visit | null;
  readonly steppedMs: number;
}

export type Event =
  | { type: "begin"; visit: Visit }
  | { type: "paid"; visit: string }
  | { type: "leave" }
  | { type: "finish" };

export type Purchase = ReturnType<typeof purchaseKind>;

export function purchaseKind(journal: ProcessJournal<AppEvent>) {
  const input = ({ context }: { context: Context }): WorkInput => {
    const { id, behaviour } = context.visit as Visit;
    return { work: id, behaviour };
  };
  const leave = (cause: Cause) =>
    ({ target: "#purchase.idle", actions: [{ type: "recordExit", params: cause }, "forget"] }) as const;
  const bare = { input, onDone: leave("done") };
  const guarded = { ...bare, onError: leave("error") };
  const after = { limit: leave("timeout") };
  const machine = setup({
    types: { context: {} as Context, events: {} as Event },
    actors: { pay: fromTask(payment), ship: fromWorkflow(shipping), checkout: fromWorkflow(checkout) },
    delays: { limit: ({ context }) => context.visit?.limitMs ?? 0 },
    actions: {
      remember: assign(({ event }) => ({
        visit: event.type === "begin" ? event.visit : null,
        steppedMs: sharedNowMs(),
      })),
      forget: assign({ visit: null }),
      recordEntry: ({ context: { visit, steppedMs } }) => {
        if (visit !== null) journal.write({ type: "entered", visit, steppedMs });
      },
      recordExit: ({ context: { visit, steppedMs } }, cause: Cause) => {
        if (visit !== null) journal.write({ type: "left", visit, steppedMs, cause });
      },
    },
  }).createMachine({
    id: "purchase",
    context: { visit: null, steppedMs: 0 },
    initial: "idle",
    on: {
      begin: WAITS.map((state) => ({
        guard: ({ event }: { event: { visit: Visit } }) => event.visit.waitsFor === state,
        target: `.${state}`,
        actions: [{ type: "recordExit", params: "event" }, "remember", "recordEntry"] as const,
      })),
      leave: leave("event"),
      finish: { ...leave("event"), target: ".finished" },
    },
    states: {
      idle: {},
      task: { invoke: { src: "pay", ...guarded }, after },
      taskBare: { invoke: { src: "pay", ...bare } },
      run: { invoke: { src: "ship", ...guarded }, after },
      runBare: { invoke: { src: "checkout", ...bare } },
      post: {
        on: { paid: { guard: ({ context, event }) => event.visit === context.visit?.id, ...leave("done") } },
        after,
      },
      finished: { type: "final" },
    },
  });
  return actorKind("purchase", machine, { retry: { maxAttempts: 2, initialDelayMs: 100 }, idleMs: 300 });
}
