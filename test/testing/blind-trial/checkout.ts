// A saga: the checkout reserves stock, charges the card and ships. It releases the stock of an order that fails.
import assert from "node:assert/strict";
import { always, type Bug, isCurrent, MAY_FAIL, type Protocol, repeat, type Step } from "./protocol.js";

const fresh = () => ({
  held: [] as number[],
  charged: [] as number[],
  declined: [] as number[],
  shipped: [] as number[],
});
const outside = fresh();

const bugs = {
  // Payments remembers its last charge only in its context.
  forgetsCharge: {
    cause: "race",
    effect: "wrong",
    proof: "hold payments>top; send order; finish payments; crash payments",
  },
  // Payments recognizes a repeated charge, but does not answer it.
  ignoresRepeat: {
    cause: "race",
    effect: "moving",
    proof: "hold payments>top; send order; finish payments; crash payments",
  },
  // The second answer for one order pays for the next.
  takesOldAnswer: {
    cause: "race",
    effect: "wrong",
    proof:
      "hold payments>top; send order; finish payments; wait 3200; deliver payments>top; send order; deliver payments>top",
  },
  // A cancellation assumes that nothing is reserved before the answer has come.
  cancelsWithoutRelease: { cause: "race", effect: "waiting", proof: "hold stock>top; send order; send cancel" },
  // Payments calls its refusal by another name, but only when asked again.
  misnamesRefusal: {
    cause: "race",
    effect: "moving",
    proof: "hold payments>top; send order; fail payments; crash payments",
  },
} satisfies Record<string, Bug>;

export const checkout: Protocol<keyof typeof bugs> = {
  bugs,
  samples: ["order", "cancel"],
  outcomes: MAY_FAIL,
  outside,
  reset: () => void Object.assign(outside, fresh()),
  build(wiring, bug) {
    const top = wiring.part<{ n: number }>("top");
    const machine = top.machine({
      context: { n: 0 },
      initial: "idle",
      states: {
        idle: { on: { order: { target: "reserving", actions: top.set(({ context }) => ({ n: context.n + 1 })) } } },
        reserving: {
          entry: top.tell("stock", "reserve"),
          after: repeat(2_000, "reserving"),
          on: {
            reserved: { guard: isCurrent, target: "charging" },
            cancel: bug === "cancelsWithoutRelease" ? "idle" : "releasing",
          },
        },
        charging: {
          entry: top.tell("payments", "charge"),
          after: repeat(3_000, "charging"),
          on: {
            charged: {
              guard: bug === "takesOldAnswer" ? always : isCurrent,
              target: "idle",
              actions: ({ context }) => void outside.shipped.push(context.n),
            },
            declined: { guard: isCurrent, target: "releasing" },
          },
        },
        releasing: {
          entry: top.tell("stock", "release"),
          after: repeat(2_000, "releasing"),
          on: { released: { guard: isCurrent, target: "idle" } },
        },
      },
    });

    const s = wiring.part("stock");
    const others = (n: number) => outside.held.filter((held) => held !== n);
    const stock = s.child({
      on: {
        reserve: {
          actions: [({ event }) => void (outside.held = [...others(event.n), event.n]), s.answer("top", "reserved")],
        },
        release: { actions: [({ event }) => void (outside.held = others(event.n)), s.answer("top", "released")] },
      },
    });

    type Payments = { n: number; last: number };
    const p = wiring.part<Payments>("payments");
    const isCharged = ({ context, event }: Step<Payments>) =>
      bug === "forgetsCharge" ? context.last === event.n : outside.charged.includes(event.n);
    const payments = p.child({
      context: { n: 0, last: 0 },
      initial: "ready",
      states: {
        ready: {
          on: {
            charge: [
              { guard: isCharged, actions: bug === "ignoresRepeat" ? [] : p.answer("top", "charged") },
              {
                guard: ({ event }) => outside.declined.includes(event.n),
                actions: p.answer("top", bug === "misnamesRefusal" ? "rejected" : "declined"),
              },
              { target: "calling", actions: p.set(({ event }) => ({ n: event.n })) },
            ],
          },
        },
        calling: {
          invoke: {
            src: "work",
            onDone: {
              target: "ready",
              actions: [
                ({ context }) => void outside.charged.push(context.n),
                p.set(({ context }) => ({ last: context.n })),
                p.tell("top", "charged"),
              ],
            },
            onError: {
              target: "ready",
              actions: [({ context }) => void outside.declined.push(context.n), p.tell("top", "declined")],
            },
          },
        },
      },
    });
    return { machine, children: [stock, payments] };
  },
  check() {
    assert.equal(new Set(outside.charged).size, outside.charged.length, "charged twice");
    for (const n of outside.shipped)
      assert.ok(outside.charged.includes(n) && outside.held.includes(n), "shipped unpaid");
  },
  eventually: (top) =>
    top.value === "idle" && [...outside.held, ...outside.charged].every((n) => outside.shipped.includes(n)),
};
