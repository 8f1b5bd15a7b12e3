// One durable actor for each subscription. After a trial it runs a sign-up saga, and then a task for each monthly charge.
import { actorKind, enqueueTask, fromTask, fromWorkflow, operation, stepType, task, workflow } from "fractal-tree/app";
import { assign, setup } from "xstate";

/** So that you can watch them, the first months last one second each. */
export const MONTHS = 5;
const SHORT_MONTH_MS = 1_000;
const MONTH_MS = 30 * 86_400_000;

interface Bill {
  readonly customer: string;
  readonly month: number;
}

export const charge = task("charge", operation<Bill, void>());
export const receipt = task("receipt", operation<Bill, void>());

// The saga: if the activation fails, the fee is refunded. An undo step gets the result of the step that it reverses.
export const takeFee = stepType("takeFee", operation<string, string>());
export const refund = stepType("refund", operation<string, void>());
export const activate = stepType("activate", operation<string, void>());
const signUp = workflow("signUp", operation<{ customer: string }, void>())
  .step("fee", takeFee, ({ variable }) => ({ input: variable("customer"), undo: refund }))
  .step("activate", activate, ({ variable }) => ({ input: variable("customer"), dependencies: ["fee"] }))
  .build();

interface Trial {
  readonly customer: string;
  readonly trialMs: number;
}

const machine = setup({
  types: { input: {} as Trial, context: {} as Trial & { readonly monthsPaid: number } },
  actors: { signUp: fromWorkflow(signUp), charge: fromTask(charge) },
  delays: {
    trialEnd: ({ context }) => context.trialMs,
    renewal: ({ context }) => (context.monthsPaid < MONTHS ? SHORT_MONTH_MS : MONTH_MS),
  },
  actions: {
    countPayment: assign({ monthsPaid: ({ context }) => context.monthsPaid + 1 }),
    sendReceipt: enqueueTask(receipt, ({ context }) => ({ customer: context.customer, month: context.monthsPaid })),
  },
}).createMachine({
  context: ({ input }) => ({ ...input, monthsPaid: 0 }),
  initial: "trial",
  states: {
    trial: { after: { trialEnd: "signingUp" } },
    signingUp: {
      invoke: {
        src: "signUp",
        input: ({ context }) => ({ customer: context.customer }),
        onDone: "charging",
        onError: "rejected",
      },
    },
    charging: {
      invoke: {
        src: "charge",
        input: ({ context }) => ({ customer: context.customer, month: context.monthsPaid + 1 }),
        onDone: { target: "active", actions: ["countPayment", "sendReceipt"] },
      },
    },
    active: { after: { renewal: "charging" } },
    rejected: { type: "final" },
  },
});

export const subscription = actorKind("subscription", machine, { history: {} });
