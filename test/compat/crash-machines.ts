/** The machines whose crashes are in `frozen-crashes`. Never change what they do with those reports. */
import {
  type AnyActorRef,
  type AnyStateMachine,
  assign,
  createMachine,
  forwardTo,
  fromPromise,
  sendParent,
} from "xstate";
import { eventTimeMs, stepTimeMs } from "../../src/app.js";
import { nodeOf } from "../../src/index.js";

/** Has a value of every type that version 1 of the report encodes. */
export function newContext() {
  const shared = { cents: 120 };
  return {
    rates: new Map<unknown, unknown>([
      ["tea", shared],
      [7, new Set([1n, -0, Number.NaN, undefined])],
    ]),
    shared,
    openedAt: new Date(86_400_000),
    receipt: [Buffer.from("ok"), new Uint8Array([1, 2]), /^\d+$/u, new URL("https://shop.example/r"), "***"],
    odd: [Object.assign(Object.create(null) as object, { a: 1 }), { fractal$: 1 }, new RangeError("earlier")],
    printer: new WeakMap(),
  };
}

export function till({ isFixed }: { readonly isFixed: boolean }): AnyStateMachine {
  const priceOf = (item: unknown): number => {
    if (item === "cake" && !isFixed) throw new TypeError("no price for cake");
    return 1;
  };
  return createMachine({
    id: "till",
    context: ({ input }: { readonly input: unknown }) => ({ ...newContext(), total: priceOf(input) }),
    initial: "open",
    states: {
      open: {
        initial: "idle",
        states: { idle: { on: { begin: "scanning" } }, scanning: {}, last: { type: "history" } },
        on: { pause: "paused", pay: "paying" },
      },
      paused: {
        on: {
          scan: {
            target: "open.last",
            actions: [sendParent({ type: "scanned" }), assign({ total: ({ event }) => priceOf(event["item"]) })],
          },
        },
      },
      paying: {
        invoke: {
          id: "card",
          src: fromPromise(async () => Promise.reject(new Error("declined"))),
          ...(isFixed && { onError: "open" }),
        },
      },
    },
  });
}

/** A durable actor whose timer throws, unless it seems to fire later than its deadline. */
export function order({ isFixed }: { readonly isFixed: boolean }): AnyStateMachine {
  const feeOf = ({ context }: { readonly context: { dueAtMs: number } }): number => {
    if (eventTimeMs() <= context.dueAtMs && !isFixed) throw new TypeError("no fee");
    return stepTimeMs() - eventTimeMs();
  };
  return createMachine({
    id: "order",
    context: () => ({ dueAtMs: stepTimeMs() + 5_000, fee: 0 }),
    initial: "unpaid",
    states: { unpaid: { after: { 5_000: { target: "late", actions: assign({ fee: feeOf }) } } }, late: {} },
    on: { pay: { actions: assign({ fee: feeOf }) } },
  });
}

/** Its inner machine throws for what only version 2 of the report has. */
export function counter({ isFixed }: { readonly isFixed: boolean }): AnyStateMachine {
  const weigh = ({
    context,
    system,
  }: {
    context: { match: RegExpExecArray };
    system: AnyActorRef["system"];
  }): number => {
    const isOwn = nodeOf(system).path === "shop.till" && system.get("scale") !== undefined;
    const isUnset = process.env["SCALE_UNIT"] === undefined;
    if (isOwn && isUnset && context.match.groups?.["unit"] === "kg" && !isFixed && Math.random() < 0.9)
      throw new TypeError("no weight");
    return 1;
  };
  const scale = createMachine({
    id: "scale",
    context: () => ({ match: /(?<unit>kg)/.exec("2 kg") as RegExpExecArray, grams: 0 }),
    on: { weigh: { actions: assign({ grams: weigh }) } },
  });
  return createMachine({
    id: "counter",
    invoke: { id: "scale", systemId: "scale", src: scale },
    on: { weigh: { actions: forwardTo("scale") } },
  });
}
