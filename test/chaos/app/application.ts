/** The application of the chaos run: accounts that send each event on to a ledger, one task and one workflow. */
import { setTimeout as sleep } from "node:timers/promises";
import { actorKind, type AppOptions, operation, sendToActor, task } from "fractal-tree/app";
import { resultOf, sequential, type StepContext } from "fractal-tree/workflows";
import { assign, setup } from "xstate";
import type { ProcessJournal } from "../process-journal.js";
import { type AppEvent, STEPS } from "./records.js";

export const ACTORS = Array.from({ length: 16 }, (_, place) => `a${place}`);
export const EFFECTS_TABLE = "create table effects (run text, step text, execution text)";
/** Each transaction of the load adds its id, so this table tells which have committed. */
export const COMMITS_TABLE = "create table commits (id text)";
/** Long enough that most faults interrupt a handler. */
const WORK_MAX_MS = 600;

const types = { context: {} as { ids: string[] }, events: {} as { type: "add"; actor: string; id: string } };

export const ledger = actorKind(
  "ledger",
  setup({ types }).createMachine({
    context: { ids: [] },
    on: { add: { actions: assign({ ids: ({ context, event }) => [...context.ids, event.id] }) } },
  }),
);

export const account = actorKind(
  "account",
  setup({ types }).createMachine({
    context: { ids: [] },
    on: {
      add: {
        actions: [
          assign({ ids: ({ context, event }) => [...context.ids, event.id] }),
          sendToActor(
            ledger,
            ({ event }) => event.actor,
            ({ event }) => event,
          ),
        ],
      },
    },
  }),
);

export const job = task("job", operation<null, number>());

export const order = {
  name: "order",
  steps: sequential(...STEPS),
  output: Object.fromEntries(STEPS.map((step) => [step, resultOf(step)])),
};

/** The handlers ignore their signals, so a replica that wakes from a freeze reports results that must not count. */
export function hostedBy(
  replica: string,
  journal: ProcessJournal<AppEvent>,
): Pick<AppOptions, "actors" | "tasks" | "workflows"> {
  let executions = 0;
  const execute = async ({ runId: id, stepId: step, write }: StepContext): Promise<string> => {
    const execution = `${replica}#${++executions}`;
    journal.write({ type: "executed", id, step, execution });
    write({ text: "insert into effects values ($1, $2, $3)", values: [id, step, execution] });
    return await sleep(Math.random() * WORK_MAX_MS, execution);
  };
  return {
    actors: [account, ledger],
    tasks: job.handler(async ({ id, token }) => {
      journal.write({ type: "handled", id, token });
      return await sleep(Math.random() * WORK_MAX_MS, token);
    }),
    workflows: { definitions: [order], executors: Object.fromEntries(STEPS.map((step) => [step, execute])) },
  };
}
