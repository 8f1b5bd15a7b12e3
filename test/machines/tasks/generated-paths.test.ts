/** Every path that xstate/graph derives from the drawn task, driven by real causes at a board. */
import { getSimplePaths } from "xstate/graph";
import { expect, it } from "vitest";
import { type TaskEvent, taskMachine, type TaskState, taskTable } from "../../../machines/tasks/task.js";
import { edgesOf, eventsOf } from "../definition.js";
import { judge } from "./judge.js";
import { TaskBoard } from "./kit.js";

type Event = TaskEvent["type"];

const limit = { key: "k", max: 1 };

/** `x` has a worker that pulls, and a rival for its key. */
class Life {
  readonly board = new TaskBoard();
  #rival = "rival";

  constructor({ isLink }: { readonly isLink: boolean }) {
    this.board.register("a", { isPulling: true, ...(isLink && { link: "a" }) });
    this.board.create("x", { delayMs: 10, waitMs: 100, limit });
  }

  get state(): TaskState {
    return this.board.describe("x").state;
  }

  readonly cause: Readonly<Record<Event, () => unknown>> = {
    "task.limited": () => {
      if (this.state === "delayed") return [this.#createRival(), this.#goOn()];
      this.board.pause("t");
      this.#createRival();
      return this.board.resume("t");
    },
    "task.queued": () => this.#goOn(),
    "task.claimed": () => [this.board.ask("a", { type: "worker.ask", worker: "a", count: 1 }), this.#goOn()],
    "task.completed": () =>
      this.state === "running"
        ? this.board.complete("a", this.#token)
        : this.board.ask("boss", { type: "task.resolve", id: "x" }),
    "task.returned": () => this.board.fail("a", this.#token),
    "task.died": () => this.board.fail("a", this.#token, true),
    "task.cancelled": () => this.#cancel("x"),
    "task.expired": () => (this.state === "running" ? this.#expireAtLink() : this.board.pass(100)),
    "task.redriven": () => {
      this.#cancel(this.#rival);
      this.board.complete("a", this.#token);
      // A retry keeps the first due time, so that must have passed.
      this.board.pass(10);
      this.board.ask("boss", { type: "task.redrive", id: "x" });
    },
  };

  get #token(): number {
    return this.board.claims[0]?.token ?? 0;
  }

  #expireAtLink(): unknown {
    this.board.pass(10_000);
    return this.board.ask("a", { type: "link.expire", token: this.#token, linkAgeMs: 60_000 });
  }

  #createRival(): unknown {
    return this.board.create((this.#rival += "+"), { type: "other", limit });
  }

  #goOn(): unknown {
    return this.state === "limited" ? this.#cancel(this.#rival) : this.board.pass(10);
  }

  #cancel(id: string): unknown {
    return this.board.ask("boss", { type: "task.cancel", id, reason: "" });
  }
}

it("a task follows its machine along every path and every transition", () => {
  const types = eventsOf(taskMachine);
  const walked = new Set<string>();
  for (const { steps, state } of getSimplePaths(taskMachine, {
    events: types.map((type) => ({ type }) as TaskEvent),
  })) {
    const way = steps.map(({ event }) => event.type).filter((type) => types.includes(type));
    for (const last of Object.keys(taskTable[state.value]) as Event[]) walk([...way, last], walked);
  }
  expect(edgesOf(taskMachine).filter(({ id }) => !walked.has(id))).toEqual([]);
});

function walk(events: readonly Event[], walked: Set<string>): void {
  // Only a link lets a claimed task expire.
  const life = new Life({ isLink: events.join().includes("task.claimed,task.expired") });
  for (const event of events) {
    const next = taskTable[life.state][event] as TaskState;
    walked.add(`${life.state} ${event} 0`);
    life.cause[event]();
    // What is redriven is due in the same decision.
    expect(life.state, events.join(", ")).toBe(event === "task.redriven" ? taskTable[next]["task.queued"] : next);
    judge(life.board);
  }
}
