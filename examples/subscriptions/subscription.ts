// One durable actor for each subscription: a trial, monthly renewals, dunning after a failed charge, and cancellation.
import { actorKind, enqueueTask, fromTask, operation, stepTimeMs, task, taskFailureOf } from "fractal-tree/app";
import { assign, setup } from "xstate";

export const DAY = 86_400_000;
const TRIAL_MS = 14 * DAY;
const DECLINES_MAX = 3;

export interface Charge {
  readonly customer: string;
  readonly cents: number;
  /** The provider charges once for each key. */
  readonly key: string;
}

export interface Email {
  readonly customer: string;
  readonly to: string;
  readonly template: "welcome" | "receipt" | "declined" | "lapsed" | "cancelled";
}

const retry = { maxAttempts: 8, initialDelayMs: 60_000, maxDelayMs: 3_600_000 };
export const charge = task("charge", operation<Charge, void, { DECLINED: undefined }>(), { retry });
export const email = task("email", operation<Email, void>(), { retry });

interface Signup {
  readonly customer: string;
  readonly address: string;
  readonly cents: number;
}

interface Context extends Signup {
  /** When the trial ends. Every renewal is on that day of the month. */
  readonly anchorMs: number;
  readonly monthsPaid: number;
  /** Since the last payment. */
  readonly declines: number;
  readonly isCancelled: boolean;
}

type Event = { type: "cancel" } | { type: "cardUpdated" };

/** A subscription from the 31st renews on the last day of a shorter month. */
function renewalMs({ anchorMs, monthsPaid }: Context): number {
  const date = new Date(anchorMs);
  const [year, month] = [date.getUTCFullYear(), date.getUTCMonth() + monthsPaid];
  const lastDay = new Date(Date.UTC(year, month + 1, 0)).getUTCDate();
  return date.setUTCFullYear(year, month, Math.min(date.getUTCDate(), lastDay));
}

const send = (template: Email["template"]) => ({ type: "sendEmail", params: { template } }) as const;

const machine = setup({
  types: { input: {} as Signup, context: {} as Context, events: {} as Event },
  actors: { charge: fromTask(charge) },
  delays: { periodEnd: ({ context }) => renewalMs(context) - stepTimeMs(), dunningPause: 3 * DAY },
  guards: {
    isCancelled: ({ context }) => context.isCancelled,
    hasLapsed: ({ context }) => context.declines >= DECLINES_MAX,
  },
  actions: {
    // The actor does not wait for an e-mail, so a bounce cannot pause the subscription.
    sendEmail: enqueueTask(email, ({ context }, { template }: Pick<Email, "template">) => ({
      customer: context.customer,
      to: context.address,
      template,
    })),
    countPayment: assign({ monthsPaid: ({ context }) => context.monthsPaid + 1, declines: 0 }),
    countDecline: assign({ declines: ({ context }) => context.declines + 1 }),
  },
}).createMachine({
  context: ({ input }) => ({
    ...input,
    anchorMs: stepTimeMs() + TRIAL_MS,
    monthsPaid: 0,
    declines: 0,
    isCancelled: false,
  }),
  // A cancelled subscription lasts for the time that has been paid for. A charge in flight is never abandoned.
  on: { cancel: { actions: assign({ isCancelled: true }) } },
  initial: "trial",
  states: {
    trial: { entry: send("welcome"), after: { periodEnd: "due" } },
    active: { after: { periodEnd: "due" } },
    due: { always: [{ guard: "isCancelled", target: "cancelled" }, "charging"] },
    charging: {
      invoke: {
        src: "charge",
        // Only a decline gets a new key. After any other failure, the provider may have taken the money.
        input: ({ context: { customer, cents, anchorMs, monthsPaid, declines } }) => ({
          customer,
          cents,
          key: `${customer}/${anchorMs}/${monthsPaid}/${declines}`,
        }),
        onDone: { target: "active", actions: ["countPayment", send("receipt")] },
        onError: [
          {
            guard: ({ event }) => taskFailureOf(charge, event.error)?.code === "DECLINED",
            target: "pastDue",
            actions: ["countDecline", send("declined")],
          },
          "providerDown",
        ],
      },
    },
    providerDown: { after: { [DAY]: "charging" } },
    pastDue: {
      always: [
        { guard: "isCancelled", target: "cancelled" },
        { guard: "hasLapsed", target: "lapsed" },
      ],
      after: { dunningPause: "charging" },
      on: { cardUpdated: "charging" },
    },
    lapsed: { type: "final", entry: send("lapsed") },
    cancelled: { type: "final", entry: send("cancelled") },
  },
});

export const subscription = actorKind("subscription", machine, { history: { keepMs: 400 * DAY } });
