/**
 * Generates machines from a seed, for the differential test. Steps always end: an event causes at once only events that
 * come later in `EVENTS`, and entry and exit actions send only with a delay.
 */
import {
  type AnyActorRef,
  type AnyStateMachine,
  assign,
  cancel,
  createMachine,
  emit,
  enqueueActions,
  fromCallback,
  fromPromise,
  fromTransition,
  raise,
  sendParent,
  sendTo,
} from "xstate";
import { seededRandom } from "../../../src/testing/world/prng.js";

export const EVENTS = ["A", "B", "C", "D", "E"];

/** What one copy of a machine has done outside itself. */
export class World {
  readonly log: string[] = [];
  /** With false, the top machine has only XState's own actions, and writes nothing to `log` itself. */
  hasActionFunctions = true;
  /** The running promises and callbacks. `act` makes one settle, or send to its parent. */
  readonly running = new Set<{ readonly name: string; act(number: number): void; look(): string }>();

  names(): string[] {
    return Array.from(this.running, ({ name }) => name).toSorted();
  }

  /** What each running invocation sees through its references. */
  sights(): string[] {
    return Array.from(this.running, (each) => `${each.name} ${each.look()}`).toSorted();
  }

  act(name: string, number: number): void {
    [...this.running].find((each) => each.name === name)?.act(number);
  }
}

interface Invoked {
  readonly input: { readonly name: string; readonly parent: AnyActorRef };
  readonly system: AnyActorRef["system"];
}

type Config = Record<string, unknown>;

export function randomMachine(seed: number, world: World): AnyStateMachine {
  return new Generator(seededRandom(seed), world, "m", 0).machine();
}

class Generator {
  readonly #random: () => number;
  readonly #world: World;
  readonly #name: string;
  readonly #level: number;
  readonly #states: { readonly id: string; readonly config: Config }[] = [];
  readonly #targets: string[] = [];
  /** For each history state, the ids of the states inside its parent. */
  readonly #insides = new Map<string, readonly string[]>();
  /** The id of the state that is being filled. */
  #source = "";
  #serial = 0;

  constructor(random: () => number, world: World, name: string, level: number) {
    this.#random = random;
    this.#world = world;
    this.#name = name;
    this.#level = level;
  }

  machine(): AnyStateMachine {
    const child =
      this.#level < 2 ? new Generator(this.#random, this.#world, `${this.#name}c`, this.#level + 1).machine() : null;
    const actors = { promise: this.#promise(), callback: this.#callback(), reducer: REDUCER, ...(child && { child }) };
    const root = this.#children(2 - Math.min(1, this.#level), true);
    for (const state of this.#states) this.#fill(state.id, state.config, actors);
    const config = {
      id: this.#name,
      context: ({ input }: { input?: { name?: string; parent?: unknown } }) => ({
        n: 1,
        name: input?.name ?? "top",
        parent: input?.parent ?? null,
        kid: null,
      }),
      output: ({ context }: { context: { n: number } }) => context.n,
      ...root,
    };
    const delays = { varying: ({ context }: { context: { n: number } }) => 10 + 10 * (context.n % 7) };
    return createMachine(config as never, { actors, delays } as never);
  }

  #chance(probability: number): boolean {
    return this.#random() < probability;
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random() * items.length)] as Item;
  }

  #next(prefix: string): string {
    return `${prefix}_${this.#name}${this.#serial++}`;
  }

  #children(depth: number, isRoot: boolean): Config {
    const isParallel = depth > 0 && this.#chance(0.3);
    const states: Record<string, Config> = {};
    const first = this.#states.length;
    for (const key of ["a", "b", "c"].slice(0, this.#pick([2, 2, 3]))) {
      const id = this.#next("s");
      const config = { id, ...(depth > 0 && (isParallel || this.#chance(0.5)) && this.#children(depth - 1, false)) };
      this.#states.push({ id, config: (states[key] = config) });
      this.#targets.push(`#${id}`);
    }
    const addTarget = (key: string, config: Config): void => {
      states[key] = { ...config, id: this.#next(key) };
      this.#targets.push(`#${String(states[key]["id"])}`);
    };
    if (!isRoot && this.#chance(0.6))
      addTarget("history", { type: "history", history: this.#pick(["deep", "shallow"]) });
    if ("history" in states)
      this.#insides.set(
        this.#targets.at(-1) ?? "",
        this.#states.slice(first).map(({ id }) => id),
      );
    if (!isParallel && this.#chance(isRoot && this.#level === 0 ? 0.1 : 0.4)) addTarget("end", { type: "final" });
    return isParallel ? { type: "parallel", states } : { initial: "a", states };
  }

  #fill(id: string, config: Config, actors: Config): void {
    this.#source = id;
    const on: Config = {};
    for (const [place, type] of EVENTS.entries()) if (this.#chance(0.4)) on[type] = this.#transition(place + 1);
    Object.assign(config, { on, entry: this.#actions(EVENTS.length), exit: this.#actions(EVENTS.length) });
    if (this.#chance(0.4)) config["after"] = { [this.#pick([20, 30, 50, "varying"])]: this.#transition(0) };
    if (this.#chance(0.1)) {
      const guard = ({ context }: { context: { n: number } }): boolean => context.n % 5 === 0;
      config["always"] = { guard, actions: assign({ n: ({ context }) => context["n"] + 1 }) };
    }
    if (!this.#chance(0.4)) return;
    const name = this.#pick(Object.keys(actors));
    const child = `in_${id}`;
    config["invoke"] = {
      id: child,
      src: this.#chance(0.5) ? name : actors[name],
      input: ({ context, self }: { context: { name: string }; self: unknown }) => ({
        name: `${context.name}/${child}`,
        parent: self,
      }),
      ...(this.#level === 0 && this.#chance(0.5) && { systemId: child }),
      ...(this.#chance(0.2) && { onSnapshot: { actions: this.#logging() } }),
      onDone: this.#transition(EVENTS.length),
      onError: [this.#transition(EVENTS.length), { actions: this.#logging() }],
    };
    // By its id, sendTo would throw if a transition of a parallel region has left this state in the same step.
    const invoked = ({ self }: { self: AnyActorRef }): AnyActorRef => self.getSnapshot().children[child];
    on[this.#pick(["A", "B"])] = { actions: sendTo(invoked, { type: "C" }, this.#chance(0.3) ? { delay: 25 } : {}) };
  }

  /** Its actions send at once only the events from `firstEvent` on. */
  #transition(firstEvent: number): Config {
    // From inside, a history target makes XState enter states that it has not left, and leak their children.
    const targets = this.#targets.filter((target) => this.#insides.get(target)?.includes(this.#source) !== true);
    const divisor = this.#pick([2, 3]);
    return {
      actions: [this.#logging(), ...this.#actions(firstEvent)],
      ...(this.#chance(0.7) && { target: this.#pick(targets), reenter: this.#chance(0.3) }),
      ...(this.#chance(0.2) && { guard: ({ context }: { context: { n: number } }) => context.n % divisor !== 0 }),
    };
  }

  #logging(): unknown {
    const label = this.#next("log");
    if (this.#level === 0 && !this.#world.hasActionFunctions) return emit({ type: label });
    return ({ context, event }: { context: { n: number; name: string }; event: { type: string; output?: unknown } }) =>
      this.#world.log.push(`${context.name} ${label} ${event.type} ${context.n} ${JSON.stringify(event.output)}`);
  }

  #actions(firstEvent: number): unknown[] {
    return Array.from({ length: this.#pick([0, 1, 1, 2]) }, () => this.#action(firstEvent)).flat();
  }

  #action(firstEvent: number): unknown {
    const later = EVENTS.slice(firstEvent);
    const [soon, any] = [{ type: this.#pick(later) }, { type: this.#pick(EVENTS) }];
    const delayed = { id: this.#pick(["t1", "t2"]), delay: this.#pick([10, 35, 60, "varying"]) } as {
      id: string;
      delay: number;
    };
    const step = this.#pick([1, 2, 3]);
    const choices: (() => unknown)[] = [
      () => this.#logging(),
      () => assign({ n: ({ context }) => (context["n"] * 3 + step) % 1_009 }),
      () => emit(({ context }) => ({ type: "note", n: context["n"] })),
      () => [cancel(delayed.id), raise(any, delayed)],
      () => cancel(delayed.id),
      () => this.#respawn(),
    ];
    if (this.#level > 0) choices.push(() => [cancel(delayed.id), sendParent(any, delayed)]);
    if (later.length > 0)
      choices.push(
        () => raise(soon),
        () => this.#sendToReference(soon),
      );
    if (later.length > 0 && this.#level > 0) choices.push(() => sendParent(soon));
    return this.#pick(choices)();
  }

  #sendToReference(event: { type: string }): unknown {
    const way = this.#pick(["kid", "parent", "system"]);
    const systemId = `in_s_m${this.#pick([0, 1, 2, 3])}`;
    return enqueueActions(({ context, system, enqueue }) => {
      const target = way === "system" ? system.get(systemId) : context[way];
      if (target) enqueue.sendTo(target, event);
    });
  }

  #respawn(): unknown {
    const src = this.#pick(["callback", "reducer", ...(this.#level < 2 ? ["child"] : [])]);
    const isSpawning = this.#chance(0.7);
    return enqueueActions(({ enqueue }) => {
      enqueue.stopChild("kid");
      if (!isSpawning) return;
      enqueue.assign(({ context, spawn, self }) => ({
        kid: spawn(src as never, { id: "kid", input: { name: `${context["name"]}/kid`, parent: self } } as never),
      }));
    });
  }

  /** Registers a running invocation, and returns the function to call when it is stopped. */
  #register({ input: { name, parent }, system }: Invoked, act: (number: number) => void, isOnce = false): () => void {
    const { log, running } = this.#world;
    let notified = parent.getSnapshot();
    const subscription = parent.subscribe({ next: (snapshot) => (notified = snapshot), error: () => {} });
    const entry = {
      name,
      look: (): string => {
        const found = [0, 1, 2, 3].map((place) => system.get(`in_s_m${place}`)?.getSnapshot());
        const seen = [parent.getSnapshot(), notified, ...found];
        return JSON.stringify(seen.map((each) => each && [each.status, each.value, each.context?.n ?? each.context]));
      },
      act: (number: number): void => {
        if (isOnce) running.delete(entry);
        act(number);
      },
    };
    log.push(`${name} starts`);
    running.add(entry);
    return () => {
      log.push(`${name} stops`);
      subscription.unsubscribe();
      running.delete(entry);
    };
  }

  #promise(): unknown {
    return fromPromise<number, Invoked["input"]>(
      ({ input, system, signal }) =>
        new Promise((resolve, reject) => {
          const settle = (number: number): void => (number % 3 === 0 ? reject(new Error("declined")) : resolve(number));
          signal.addEventListener("abort", this.#register({ input, system }, settle, true));
        }),
    );
  }

  #callback(): unknown {
    return fromCallback<{ type: string }, Invoked["input"]>(({ input, system, receive, sendBack }) => {
      receive(({ type }) => this.#world.log.push(`${input.name} receives ${type}`));
      return this.#register({ input, system }, (number) =>
        sendBack({ type: EVENTS[number % EVENTS.length] as string }),
      );
    });
  }
}

const REDUCER = fromTransition((count: number, { type }) => (type === "xstate.stop" ? count : count + 1), 0);
