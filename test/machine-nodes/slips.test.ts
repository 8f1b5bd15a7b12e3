/**
 * A machine's slip has the outcome that it has in plain XState, and reaches no other machine. Where plain XState would end
 * the process, the table gives the outcome. Vitest fails the run for any uncaught error.
 */
import { describe, expect, it, vi } from "vitest";
import { type AnyStateMachine, createActor, createMachine, fromPromise, SimulatedClock } from "xstate";
import { actorKind, actors, memoryActors } from "../../src/actors.js";
import { liveActors } from "../../src/actors/live/live.js";
import { liveKind } from "../../src/app.js";
import { machineAt } from "../../src/index.js";
import { tree } from "../actors/sending/kit.js";
import { IS_WHOLE } from "../support/sample.js";
import { parentOf, type Slip, SLIPS } from "./slips/table.js";

type Tree = Awaited<ReturnType<typeof tree>> & { readonly tools: object };

/** One running machine. `state` is `failed` after its crash, or after a step that a durable actor has taken back. */
interface Running {
  send(type: string): Promise<unknown>;
  state(): Promise<unknown>;
}

const PAUSE_MS = 50;
/** What reads each step and each crash. */
const TOOLS = { inspect: () => {}, revealPayloads: true };

/** Returns the states after `go` and after `leave`. A machine that has failed or has left `working` gets no more. */
async function outcomeOf(running: Running, wait: () => Promise<void>): Promise<string> {
  const states = [];
  for (const type of ["begin", "go", "leave"]) {
    await running.send(type);
    await wait();
    const state = await running.state();
    if (type !== "begin" || state !== "working") states.push(state);
    if (state !== "working") break;
  }
  return states.join(", ");
}

function kitOf() {
  const due: (() => void)[] = [];
  const cleanup = vi.fn();
  return {
    cleanup,
    later: (run: () => void) => void due.push(run),
    runDue: () => due.splice(0).forEach((run) => run()),
  };
}

async function inPlainXState(slip: Slip): Promise<string> {
  const [kit, clock] = [kitOf(), new SimulatedClock()];
  const actor = createActor(parentOf(slip, kit), { clock });
  actor.subscribe({ error: () => {} });
  actor.start();
  const state = async () => (actor.getSnapshot().status === "error" ? "failed" : actor.getSnapshot().value);
  return await outcomeOf({ send: async (type) => actor.send({ type }), state }, async () => {
    kit.runDue();
    clock.increment(PAUSE_MS);
    await new Promise((resolve) => setImmediate(resolve));
  });
}

/** Each starts the machine and its sibling side by side. */
const KINDS = {
  supervised: async ({ add, cluster, logged, tools }: Tree, machine: AnyStateMachine, sibling: AnyStateMachine) => {
    const children = Object.entries({ machine, sibling }).map(([id, each]) => ({ id, machine: each }));
    const site = await add("site", { children, ...tools });
    return children.map(({ id }): Running => {
      const handle = machineAt(site, `shop.site.${id}`);
      const hasCrashed = () => logged("machine.crashed").some(({ path }) => path === `shop.site.${id}`);
      return {
        send: (type) => cluster.settle(handle.send({ type }).catch(() => {})),
        state: async () => (hasCrashed() ? "failed" : (await cluster.settle(handle.get())).value),
      };
    });
  },
  live: async ({ host, cluster }: Tree, machine: AnyStateMachine, sibling: AnyStateMachine) => {
    const starts = Object.entries({ machine, sibling }).map(async ([name, each]): Promise<Running> => {
      const handle = liveActors(host).of(liveKind(name, each));
      const actor = await handle.start("a");
      const state = async () => (await handle.get("a"))?.value ?? "failed";
      return {
        send: (type) => cluster.settle(actor.send({ type }).catch(() => {})),
        state: () => cluster.settle(state()),
      };
    });
    return await cluster.settle(Promise.all(starts));
  },
  durable: async ({ add, cluster, logged, tools }: Tree, machine: AnyStateMachine, sibling: AnyStateMachine) => {
    // Actors of one kind share a shard, so the machine's first event decides which of the two it is.
    const states = { ...machine.config.states, ...sibling.config.states };
    const both = createMachine({ ...machine.config, on: sibling.config.on, states } as never);
    const kind = actorKind(
      "both",
      both.provide(machine.implementations as never).provide(sibling.implementations as never),
      tools === TOOLS ? { history: { keepMs: 60_000 } } : {},
    );
    const site = await add("site", tools);
    await cluster.settle(actors(site).host([kind], { state: memoryActors({ shards: 1 }) }));
    const handle = actors(site).of(kind);
    const starts = ["machine", "sibling"].map(async (id): Promise<Running> => {
      await handle.create(id);
      let hasFailed = false;
      const isRetrying = () => logged("actor.retrying").some((line) => line["id"] === id);
      const state = async () => {
        const view = await handle.get(id);
        return hasFailed || isRetrying() ? "failed" : view?.value;
      };
      const send = (type: string) => handle.send(id, { type }).catch(() => (hasFailed = true));
      return { send: (type) => cluster.settle(send(type)), state: () => cluster.settle(state()) };
    });
    return await cluster.settle(Promise.all(starts));
  },
};

function siblingOf(onStart: () => void): AnyStateMachine {
  const upload = fromPromise(() => new Promise(onStart));
  const states = { waiting: {}, uploading: { invoke: { src: "upload" }, on: { finish: "finished" } }, finished: {} };
  return createMachine({ initial: "waiting", on: { upload: ".uploading" }, states }).provide({ actors: { upload } });
}

const rows = SLIPS.flatMap((slip) => {
  const row = [slip.name, slip, {}] as const;
  return /null|without a type|proxy/.test(slip.name)
    ? [row, [`${slip.name}, beside its tools`, slip, TOOLS] as const]
    : [row];
});

const KIND_NAMES = ["supervised", "live", "durable"] as const;

/**
 * The sample gives each row to one kind, and also to durable actors if they differ. The turn shifts after each round,
 * so that rows which repeat for each thrown value meet every kind.
 */
function rowsOf(kind: (typeof KIND_NAMES)[number]): typeof rows {
  const { length } = KIND_NAMES;
  const hasTurn = (place: number): boolean => KIND_NAMES[(place + Math.floor(place / length)) % length] === kind;
  return rows.filter(([, slip], place) => IS_WHOLE || hasTurn(place) || (kind === "durable" && "durable" in slip));
}

describe.each(KIND_NAMES)("in a %s machine", (kind) => {
  it.each(rowsOf(kind))("%s", async (_, slip, tools) => {
    const expected =
      (kind === "durable" ? slip.durable : undefined) ?? slip.insteadOfExit ?? (await inPlainXState(slip));
    const [made, kit, onUpload] = [await tree({ host: tools }), kitOf(), vi.fn()];
    const [machine, sibling] = (await KINDS[kind]({ ...made, tools }, parentOf(slip, kit), siblingOf(onUpload))) as [
      Running,
      Running,
    ];
    await sibling.send("upload");

    const outcome = await outcomeOf(machine, async () => {
      kit.runDue();
      await made.world.run(PAUSE_MS);
    });
    await sibling.send("finish");

    expect(outcome).toBe(expected);
    expect([await sibling.state(), onUpload.mock.calls.length]).toEqual(["finished", 1]);
    const hasCleanup = String(slip.child).includes("kit.cleanup");
    if (hasCleanup && outcome !== "failed") expect(kit.cleanup).toHaveBeenCalledOnce();
  });
});
