/**
 * Every path that xstate/graph derives from the drawn barrier, driven by real causes at a barrier below another one: after
 * each step its generation is in the state that the machine says.
 */
import { getSimplePaths } from "xstate/graph";
import { describe, expect, it } from "vitest";
import {
  type BarrierEvent,
  barrierMachine,
  type BarrierState,
  barrierTable,
} from "../../../machines/barriers/barrier.js";
import { edgesOf, eventsOf } from "../definition.js";
import { Barriers } from "./kit.js";

/** `x` waits for a and b, and then for `above`, at which z arrives last. */
class Generation {
  readonly #barriers = new Barriers();
  readonly #first: number;
  state: BarrierState = "waiting";

  constructor() {
    this.#barriers.create("above", { participants: ["x", "z"] });
    this.#barriers.create("x", { participants: ["a", "b"], parent: "above", onCrash: "wait", timeoutMs: 100 });
    this.#barriers.arrive("x", "a");
    this.#first = this.#barriers.describe("x")?.generation ?? 0;
  }

  take(event: BarrierEvent["type"]): void {
    this.#cause[event]();
    this.state = barrierTable[this.state][event] ?? this.state;
  }

  readonly #cause: Readonly<Record<BarrierEvent["type"], () => void>> = {
    "barrier.completed": () => void this.#barriers.arrive("x", "b"),
    "barrier.reopened": () => this.#barriers.leave("b"),
    "barrier.released": () => void this.#barriers.arrive("above", "z"),
    // Its own time is over, or that of the barrier above.
    "barrier.broken": () => this.#barriers.pass(this.state === "waiting" ? 100 : 30_000),
  };

  get seen(): string {
    const barrier = this.#barriers.describe("x");
    if (barrier?.generation === this.#first) return barrier.state;
    return this.#barriers.heard("a")[0]?.startsWith("broken") === true ? "broken" : "released";
  }
}

describe("a barrier follows its machine", () => {
  const types = eventsOf(barrierMachine);
  const paths = getSimplePaths(barrierMachine, { events: types.map((type) => ({ type }) as BarrierEvent) });
  const walked = new Set<string>();

  /** From each path's end, each event that the machine takes there. */
  const walks = paths.flatMap((path) => {
    const way = path.steps.map(({ event }) => event.type).filter((type) => types.includes(type));
    const next = Object.keys(barrierTable[path.state.value]) as BarrierEvent["type"][];
    return next.map((event) => [...way, event] as readonly BarrierEvent["type"][]);
  });

  it.each(walks.map((walk) => [walk.join(", "), walk] as const))("%s", (_, walk) => {
    const generation = new Generation();
    for (const event of walk) {
      walked.add(`${generation.state} ${event} 0`);
      generation.take(event);
      expect(generation.seen).toBe(generation.state);
    }
  });

  it("along every transition", () => {
    expect(edgesOf(barrierMachine).filter(({ id }) => !walked.has(id))).toEqual([]);
  });
});
