// A till sells tickets against a durable prepaid card, which books each sale in a durable ledger. A printer prints them.
import assert from "node:assert/strict";
import { type Bug, isCurrent, type Protocol, repeat, type Step, SUCCEEDS, type Views } from "./protocol.js";

type Card = { paid: number[] };
type Ledger = { sales: number };
const CREDIT = 2;

const fresh = () => ({ printed: [] as number[] });
const outside = fresh();

const paidOf = (views: Views) => (views["card/ada"]?.context as Card | undefined)?.paid ?? [];
const salesOf = (views: Views) => (views["ledger/day"]?.context as Ledger | undefined)?.sales ?? 0;

const bugs = {
  // The card does not answer a repeated debit.
  silentOnRepeat: { cause: "race", effect: "moving", proof: "hold card/ada>top; send buy; crash card/ada" },
  // The card books a repeated debit in the ledger again.
  booksRepeat: { cause: "race", effect: "wrong", proof: "hold card/ada>top; send buy; wait 3300" },
  // The card looks at its credit before it looks for a repeat, and so refuses the debit that has emptied it.
  refusesRepeat: {
    cause: "race",
    effect: "waiting",
    proof: "send buy; finish printer; hold card/ada>top; send buy; crash card/ada",
  },
  // The till gives up on a card that answers late.
  givesUp: { cause: "race", effect: "waiting", proof: "hold card/ada>top; send buy; wait 3300" },
  // The printer skips a ticket whose number does not follow its last one, which it forgets in a crash.
  printerLosesCount: { cause: "race", effect: "moving", proof: "send buy; finish printer; crash printer; send buy" },
} satisfies Record<string, Bug>;

export const tickets: Protocol<keyof typeof bugs> = {
  bugs,
  samples: ["buy"],
  outcomes: SUCCEEDS,
  outside,
  reset: () => void Object.assign(outside, fresh()),
  build(wiring, bug) {
    const l = wiring.part<Ledger>("ledger/day");
    l.durable({
      context: { sales: 0 },
      on: { book: { actions: l.set(({ context }) => ({ sales: context.sales + 1 })) } },
    });

    const c = wiring.part<Card>("card/ada");
    const confirm = c.answer("top", "debited");
    const book = c.answer("ledger/day", "book");
    const repeated = {
      guard: ({ context, event }: Step<Card>) => context.paid.includes(event.n),
      actions: [...(bug === "silentOnRepeat" ? [] : [confirm]), ...(bug === "booksRepeat" ? [book] : [])],
    };
    const empty = {
      guard: ({ context }: Step<Card>) => context.paid.length >= CREDIT,
      actions: c.answer("top", "refused"),
    };
    const pay = { actions: [c.set(({ context, event }) => ({ paid: [...context.paid, event.n] })), book, confirm] };
    c.durable({
      context: { paid: [] },
      on: { debit: bug === "refusesRepeat" ? [empty, repeated, pay] : [repeated, empty, pay] },
    });

    const top = wiring.part<{ n: number }>("top");
    const machine = top.machine({
      context: { n: 0 },
      initial: "idle",
      states: {
        idle: { on: { buy: { target: "debiting", actions: top.set(({ context }) => ({ n: context.n + 1 })) } } },
        debiting: {
          entry: top.tell("card/ada", "debit"),
          after: bug === "givesUp" ? { 3_000: "idle" } : repeat(3_000, "debiting"),
          on: { debited: { guard: isCurrent, target: "printing" }, refused: { guard: isCurrent, target: "idle" } },
        },
        printing: {
          entry: top.tell("printer", "print"),
          after: repeat(3_000, "printing"),
          on: { printed: { guard: isCurrent, target: "idle" } },
        },
      },
    });

    const p = wiring.part<{ n: number }>("printer");
    const printer = p.child({
      context: { n: 0 },
      initial: "ready",
      states: {
        ready: {
          on: {
            print: [
              { guard: ({ event }) => outside.printed.includes(event.n), actions: p.answer("top", "printed") },
              {
                guard: ({ context, event }) => bug !== "printerLosesCount" || event.n === context.n + 1,
                target: "feeding",
                actions: p.set(({ event }) => ({ n: event.n })),
              },
            ],
          },
        },
        feeding: {
          invoke: {
            src: "work",
            onDone: {
              target: "ready",
              actions: [({ context }) => void outside.printed.push(context.n), p.tell("top", "printed")],
            },
          },
        },
      },
    });
    return { machine, children: [printer] };
  },
  check(_top, views) {
    assert.equal(new Set(outside.printed).size, outside.printed.length, "printed twice");
    if (!views["card/ada"]) return;
    const paid = paidOf(views);
    assert.ok(
      outside.printed.every((n) => paid.includes(n)),
      "printed unpaid",
    );
    assert.ok(salesOf(views) <= paid.length && paid.length <= CREDIT, "booked or paid too much");
  },
  eventually: (top, views) =>
    top.value === "idle" && outside.printed.length === paidOf(views).length && salesOf(views) === paidOf(views).length,
};
