/** Plays a history on real nodes in virtual time, and records what a user could observe. It judges nothing. */
import { type AnyActorRef, type AnyEventObject, assign, createMachine, enqueueActions } from "xstate";
import { createNode, memoryTransport, type Node, sendToNode, type StartContext } from "../../../src/index.js";
import { seededRandom } from "../../../src/testing/world/prng.js";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type {
  Action,
  ArgsShape,
  Call,
  ChildEnd,
  Entry,
  Happening,
  History,
  Outcome,
  Round,
  Step,
  Trace,
} from "./history.js";
import { START_MS } from "./history.js";

/** Longer than any history, so that no event expires while it waits for a start. */
const COMMAND_TIMEOUT_MS = 30_000;
/** A child crashes or finishes only after it has run for this long, so that it has got what waited for it. */
const SETTLING_MS = 300;

/** The list after a step. */
interface List {
  readonly entries: readonly Entry[] | null;
  readonly array: readonly object[] | null;
  readonly copy: number;
}

export function play(history: History): Promise<Trace> {
  return new Driver(history).play();
}

class Driver {
  readonly #history: History;
  readonly #clock = new SimulatedClock();
  readonly #happenings: Happening[] = [];
  readonly #outcomes: Outcome[] = [];
  readonly #arrivals = new Map<Outcome, number[]>();
  readonly #labels = new WeakMap<object, Entry & { readonly copy: number }>();
  readonly #startCounts = new Map<string, number>();
  /** By id: the machine of the latest incarnation, once it runs. */
  readonly #ready = new Map<string, { readonly actor: AnyActorRef; readonly sinceMs: number }>();
  /** The ids whose next start is a restart, which takes no time. */
  readonly #restarting = new Set<string>();
  readonly #parent: Node;
  #machine: AnyActorRef | null = null;
  /** The machine's context holds only an index into this, so that nothing but the node reads the arrays. */
  readonly #lists: List[] = [{ entries: [], array: [], copy: 0 }];
  #callback = newCallback();
  #counts = { listRuns: 0, listReads: 0, getterReads: 0 };
  #loggedDrops = 0;
  /** Shared, because nodes with equal random numbers would have the same `boot`. */
  readonly #random = seededRandom(1);

  constructor(history: History) {
    this.#history = history;
    const restart = history.isPermanent ? ({ restart: "permanent" } as const) : {};
    const template = { ...restart, start: (context: StartContext) => this.#startChild(context) };
    this.#parent = createNode({
      ...this.#nodeOptions(),
      path: "top",
      transport: memoryTransport({ clock: this.#clock }),
      commandTimeoutMs: COMMAND_TIMEOUT_MS,
      machine: this.#parentMachine(),
      machineOptions: { children: ({ context }) => this.#children(context.step) as never },
      supervision: { template, childIntensity: 100, backoff: { baseMs: 10, maxMs: 10 } },
    });
  }

  async play(): Promise<Trace> {
    void this.#parent.start();
    await this.#clock.advance(100);
    this.#counts = { listRuns: 0, listReads: 0, getterReads: 0 };
    for (const round of this.#history.rounds) await this.#playRound(round);
    const happenings = [...this.#happenings];
    void this.#parent.stop();
    await this.#clock.advance(COMMAND_TIMEOUT_MS);
    return { happenings, outcomes: this.#outcomes, arrivals: this.#arrivals, loggedDrops: this.#loggedDrops };
  }

  #nodeOptions() {
    const log = (fields: object): void => {
      const { event, count = 1 } = fields as { readonly event?: string; readonly count?: number };
      if (event === "machine.dropped") this.#loggedDrops += count;
    };
    return { clock: this.#clock, random: this.#random, logger: { debug: log, info: log, warn: log, error: log } };
  }

  #parentMachine() {
    const sending = (key: string) =>
      enqueueActions(({ event, enqueue }) => {
        for (const ping of (event as AnyEventObject)[key]) enqueue(sendToNode(ping.id, ping) as never);
      });
    const change = assign(({ event }: { event: AnyEventObject }) => ({ step: event["step"] }));
    const on = { step: { actions: [sending("before"), change, sending("after")] }, finish: "done" };
    const entry = ({ self }: { self: AnyActorRef }): void => void (this.#machine = self);
    const states = { on: { on }, done: { type: "final" } };
    return createMachine({ context: { step: 0 }, entry, initial: "on", states } as never);
  }

  #children(step: number): readonly object[] | null {
    const { entries, array, copy } = this.#lists[step] as List;
    this.#counts.listRuns++;
    if (!this.#history.isInline) return array;
    this.#callback = newCallback();
    return this.#newArray(entries, copy);
  }

  #newArray(entries: readonly Entry[] | null, copy: number): readonly object[] | null {
    if (entries === null) return null;
    const array = entries.map((entry) => {
      const args = ARGS[this.#history.shape](entry.version, { callback: this.#callback, onGet: this.#onGet });
      this.#labels.set(args, { ...entry, copy });
      return { id: entry.id, args };
    });
    const get = (target: object, key: string | symbol): unknown => {
      if (key === "0") this.#counts.listReads++;
      return Reflect.get(target, key);
    };
    return new Proxy<readonly object[]>(array, { get });
  }

  async #startChild({ path, transport, args, signal }: StartContext): Promise<Node> {
    const label = this.#labels.get(args as object);
    if (label === undefined) throw new Error(`${path} starts with args that were never listed`);
    const { id, version } = label;
    const count = (this.#startCounts.get(id) ?? 0) + 1;
    const name = `${id}#${count}`;
    this.#startCounts.set(id, count);
    this.#ready.delete(id);
    this.#happenings.push({ type: "start", ...label, atMs: this.#clock.now() });
    const startMs = this.#restarting.delete(id) ? 0 : (START_MS[version] ?? 0);
    if (startMs > 0) await this.#sleep(startMs, signal);
    const onReady = (actor: AnyActorRef): void => void this.#ready.set(id, { actor, sinceMs: this.#clock.now() });
    const input = { name, onReady, got: this.#got };
    const options = { path, transport, machine: CHILD, input, commands: { name: () => name } };
    return createNode({ ...this.#nodeOptions(), ...options });
  }

  readonly #onGet = (): number => ++this.#counts.getterReads;

  readonly #got = (name: Outcome, number: number): void => {
    this.#outcomes[number] = name;
    this.#arrivals.set(name, [...(this.#arrivals.get(name) ?? []), number]);
  };

  #sleep(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#clock.setTimeout(resolve, ms);
      signal.addEventListener("abort", () => reject(new Error("the start was aborted")));
    });
  }

  async #playRound({ actions, pauseMs }: Round): Promise<void> {
    const clock = this.#clock;
    const untilMs = clock.now() + pauseMs;
    for (const action of actions) this.#act(action);
    // The clock asks for the condition before the first iteration, and after each one.
    clock.defer(() => {});
    let iterations = -1;
    let steps = -1;
    const isOver = (): boolean => {
      if (clock.steps === steps) return false;
      steps = clock.steps;
      iterations++;
      if (iterations > 0) this.#endIteration(iterations === 1);
      return pauseMs === 0 && iterations === 1;
    };
    await clock.runUntil(isOver, { withinMs: pauseMs });
    if (pauseMs === 0) return;
    await clock.advance(untilMs - clock.now());
    this.#happenings.push({ type: "pauseEnd", atMs: untilMs });
  }

  #endIteration(hadActions: boolean): void {
    const childIds = hadActions ? this.#parent.children().map(({ id }) => id) : null;
    this.#happenings.push({ type: "iterationEnd", childIds, ...this.#counts, atMs: this.#clock.now() });
    this.#counts = { listRuns: 0, listReads: 0, getterReads: 0 };
  }

  #act(action: Action): void {
    if (this.#isMoot(action)) return;
    this.#happenings.push({ ...action, atMs: this.#clock.now() });
    switch (action.type) {
      case "step":
        return this.#step(action);
      case "call":
        return this.#call(action);
      case "crash":
      case "finish":
      case "terminate":
        return this.#endChild(action);
      case "finishParent":
        return this.#machine?.send({ type: "finish" });
      case "stopParent":
        return void this.#parent.stop();
    }
  }

  /** Only a child that runs is ended, or one that has never started is terminated. */
  #isMoot(action: Action): boolean {
    if (action.type !== "crash" && action.type !== "finish" && action.type !== "terminate") return false;
    if (action.type === "terminate" && !this.#startCounts.has(action.id)) return false;
    const child = this.#ready.get(action.id);
    if (child?.actor.getSnapshot().status !== "active") return true;
    return action.type !== "terminate" && this.#clock.now() < child.sinceMs + SETTLING_MS;
  }

  #step({ list, copiesFunctions, before, after }: Step): void {
    const last = this.#lists.at(-1) as List;
    const isCopy = this.#history.isInline || (list !== "same" && copiesFunctions);
    const copy = last.copy + Number(isCopy);
    if (isCopy) this.#callback = newCallback();
    const step = this.#lists.length;
    this.#lists.push(list === "same" ? { ...last, copy } : { entries: list, array: this.#newArray(list, copy), copy });
    const ping = (id: string) => ({ type: "ping", id, number: this.#outcomes.push("dropped") - 1 });
    this.#machine?.send({ type: "step", step, before: before.map(ping), after: after.map(ping) });
  }

  #call({ id, isIdempotent, timeoutMs }: Call): void {
    const number = this.#outcomes.push("pending") - 1;
    const failure = ({ code }: { code: string }): Outcome => (code === "DEADLINE_EXCEEDED" ? "expired" : "rejected");
    void this.#parent
      .call(`top.${id}`, "name", null, { idempotent: isIdempotent, timeoutMs })
      .then(String, failure)
      .then((outcome) => (this.#outcomes[number] = outcome));
  }

  #endChild({ type, id }: ChildEnd): void {
    const child = this.#ready.get(id);
    this.#ready.delete(id);
    if (type === "crash" || (type === "finish" && this.#history.isPermanent)) this.#restarting.add(id);
    if (type === "terminate") this.#parent.terminateChild(id).catch(() => {});
    else child?.actor.send({ type });
  }
}

interface ArgsParts {
  readonly callback: () => void;
  readonly onGet: () => number;
}

const ARGS: Readonly<Record<ArgsShape, (version: number, parts: ArgsParts) => object>> = {
  plain: (version) => ({ nested: { version } }),
  headers: (version) => ({ headers: new Headers({ version: String(version) }) }),
  searchParams: (version) => ({ query: new URLSearchParams({ version: String(version) }) }),
  connection: (version, { onGet }) => ({ version, connection: new Connection(onGet) }),
  callback: (version, { callback }) => ({ version, onDone: callback }),
  callbackInArray: (version, { callback }) => ({ version, hooks: [callback] }),
};

const newCallback = () => (): void => {};

/** Shows its state only through a getter. */
class Connection {
  readonly #read: () => number;

  constructor(read: () => number) {
    this.#read = read;
  }

  get socket(): number {
    return this.#read();
  }
}

interface ChildInput {
  readonly name: Outcome;
  readonly onReady: (actor: AnyActorRef) => void;
  readonly got: (name: Outcome, number: number) => void;
}

const CHILD = createMachine({
  types: {} as { context: ChildInput; input: ChildInput },
  context: ({ input }) => input,
  entry: ({ context, self }) => context.onReady(self),
  initial: "on",
  states: {
    on: {
      on: {
        ping: { actions: ({ context, event }) => context.got(context.name, event["number"]) },
        crash: {
          actions: () => {
            throw new Error("told to crash");
          },
        },
        finish: "done",
      },
    },
    done: { type: "final" },
  },
});
