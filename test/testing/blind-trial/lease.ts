// An arbiter leases a job to one of two workers, and to the other one when the lease ends. A store fences old leases.
import assert from "node:assert/strict";
import { always, type Bug, isCurrent, pathOf, type Protocol, type Step, SUCCEEDS } from "./protocol.js";

/** `n` is the fencing token, and `first` the first token of the current job. */
type Arbiter = { n: number; first: number };

const fresh = () => ({ writes: [] as number[] });
const outside = fresh();

const bugs = {
  // The store rejects only a repeat of its latest token.
  noFence: { cause: "race", effect: "wrong", proof: "send job; wait 5200; finish b; finish a" },
  // The store keeps the highest token in its context.
  fenceInMemory: { cause: "race", effect: "wrong", proof: "send job; wait 5200; finish b; crash store; finish a" },
  // The release of an earlier job's lease ends the current job.
  takesOldRelease: {
    cause: "race",
    effect: "wrong",
    proof: "hold a>top; send job; finish a; wait 5200; finish b; send job; release a>top",
  },
  // A lease moves to the other worker with its old token, which the store may have seen.
  reusesToken: { cause: "race", effect: "moving", proof: "hold a>top; send job; finish a; crash a" },
  // A worker waits for the store's answer without a time limit.
  waitsForStore: { cause: "race", effect: "waiting", proof: "hold a>store; send job; finish a; crash store deaf" },
} satisfies Record<string, Bug>;

export const lease: Protocol<keyof typeof bugs> = {
  bugs,
  samples: ["job"],
  outcomes: SUCCEEDS,
  outside,
  reset: () => void Object.assign(outside, fresh()),
  build(wiring, bug) {
    const top = wiring.part<Arbiter>("top");
    const raise = bug === "reusesToken" ? [] : top.set(({ context }) => ({ n: context.n + 1 }));
    const leased = (holder: string, next: string) => ({
      entry: top.tell(holder, "grant"),
      after: { 5_000: { target: next, actions: raise } },
      on: { release: { guard: bug === "takesOldRelease" ? always : isCurrent, target: "free" } },
    });
    const begin = top.set(({ context }) => ({ n: context.n + 1, first: context.n + 1 }));
    const machine = top.machine({
      context: { n: 0, first: 0 },
      initial: "free",
      states: {
        free: { on: { job: { target: "withA", actions: begin } } },
        withA: leased("a", "withB"),
        withB: leased("b", "withA"),
      },
    });

    function worker(name: string) {
      const w = wiring.part<{ n: number }>(name);
      const grant = { target: "computing", reenter: true, actions: w.set(({ event }) => ({ n: event.n })) };
      return w.child({
        context: { n: 0 },
        initial: "idle",
        states: {
          idle: { on: { grant } },
          computing: { invoke: { src: "work", onDone: "writing" }, on: { grant } },
          writing: {
            entry: w.tell("store", "write"),
            after: bug === "waitsForStore" ? {} : { 3_000: "idle" },
            on: {
              written: { guard: isCurrent, target: "idle", actions: w.tell("top", "release") },
              fenced: { guard: isCurrent, target: "idle" },
            },
          },
        },
      });
    }

    const s = wiring.part<{ highest: number }>("store");
    function isFenced({ context, event }: Step<{ highest: number }>): boolean {
      const highest = bug === "fenceInMemory" ? context.highest : (outside.writes.at(-1) ?? 0);
      return bug === "noFence" ? event.n === highest : event.n <= highest;
    }
    const write = ["a", "b"].flatMap((who) => [
      {
        guard: (step: Step<{ highest: number }>) => step.event.who === who && isFenced(step),
        actions: s.answer(who, "fenced"),
      },
      {
        guard: ({ event }: Step<unknown>) => event.who === who,
        actions: [
          ({ event }: Step<unknown>) => void outside.writes.push(event.n),
          s.set(({ event }) => ({ highest: event.n })),
          s.answer(who, "written"),
        ],
      },
    ]);
    return { machine, children: [worker("a"), worker("b"), s.child({ context: { highest: 0 }, on: { write } })] };
  },
  check(top) {
    const { writes } = outside;
    assert.ok(
      writes.every((n, index) => n > (writes[index - 1] ?? 0)),
      "an old lease has overwritten a newer one",
    );
    if (top.value === "free")
      assert.ok((writes.at(-1) ?? 0) >= (top.context as Arbiter).first, "a job ended unwritten");
  },
  eventually: (top, views) => top.value === "free" && ["a", "b"].every((name) => views[pathOf(name)]?.value === "idle"),
};
