/** A crash in a step that asks, replies or takes an answer is repeated from its report, and passes after the fix. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, assign, createMachine } from "xstate";
import { actorKind, liveKind } from "../../../src/app.js";
import { ask, reply } from "../../../src/index.js";
import { replayCrash, testApp } from "../../../src/testing/index.js";
import { type Fields, WITH_REPORTS } from "./crashed.js";

function faultyPrice(isFixed: boolean): number {
  if (!isFixed) throw new RangeError("no price");
  return 1;
}

const replyTo = ({ event }: Fields) => event.replyTo;
const stock = actorKind(
  "stock",
  createMachine({ on: { count: { actions: reply(replyTo, 3) }, wait: { actions: () => {} } } }),
);
const asking = (type: string, more: object = {}) => ({
  src: ask(stock),
  input: { id: "s", create: {}, event: { type }, timeoutMs: 1_000 },
  ...more,
});
const pricing = (isFixed: boolean) => assign({ price: () => faultyPrice(isFixed) });
const inState = (busy: object) => ({ initial: "idle", states: { idle: { on: { go: "busy" } }, busy, over: {} } });

const BUGS: Record<string, readonly [config: (isFixed: boolean) => object, message: string]> = {
  "a step that invokes an ask": [
    (ok) => inState({ invoke: asking("count"), always: { guard: () => faultyPrice(ok) > 1, target: "over" } }),
    "no price",
  ],
  "the input of an ask": [
    (ok) => inState({ invoke: asking("count", { input: () => faultyPrice(ok) && asking("count").input }) }),
    "no price",
  ],
  "a step with a reply": [(ok) => ({ on: { go: { actions: [reply(replyTo, 1), pricing(ok)] } } }), "no price"],
  "the answer of a reply": [(ok) => ({ on: { go: { actions: reply(replyTo, () => faultyPrice(ok)) } } }), "no price"],
  "an onDone": [
    (ok) => inState({ invoke: asking("count", { onDone: { target: "over", actions: pricing(ok) } }) }),
    "no price",
  ],
  "a timeout without onError": [
    (ok) => inState({ invoke: asking("wait", ok ? { onError: "over" } : {}) }),
    "has not replied",
  ],
  "a refusal without onError": [
    (ok) => inState({ invoke: asking("other", ok ? { onError: "over" } : {}) }),
    "has ignored",
  ],
};

/** Another machine asks it `go`. */
async function reportOf(sort: string, machine: AnyStateMachine): Promise<object> {
  const lines: { report?: object }[] = [];
  const error = (fields: object): void => void lines.push(JSON.parse(JSON.stringify(fields)));
  const logger = { debug() {}, info() {}, warn() {}, error };
  const durable = actorKind("till", machine, { retry: { maxAttempts: 1 } });
  const live = liveKind("desk", machine);
  const target = { node: ask("shop.till"), durable: ask(durable), live: ask(live) }[sort];
  const input = { ...(sort !== "node" && { id: "a" }), event: { type: "go" } };
  const caller = actorKind("caller", createMachine({ invoke: { src: target, input, onError: {} } } as never));
  const root = { ...WITH_REPORTS, children: sort === "node" ? [{ id: "till", machine }] : [] };
  const parts = { node: WITH_REPORTS, root };
  await using app = await testApp({ name: "shop", logger, parts, actors: [stock, durable, caller] });
  await app.actors.of(durable).create("a");
  await app.live.of(live).start("a");
  await app.actors.of(caller).create("c");
  await app.pass(5_000);
  return lines.find(({ report }) => report !== undefined) ?? { lines };
}

describe.each(["node", "live", "durable"])("the crash of a %s machine", (sort) => {
  it.for(Object.entries(BUGS))("in %s repeats until it is fixed", async ([, [config, message]]) => {
    const machineOf = (isFixed: boolean): AnyStateMachine => createMachine({ id: "till", ...config(isFixed) });
    const report = await reportOf(sort, machineOf(false));
    const repeated = { message: expect.stringContaining(message), code: expect.not.stringMatching("WRONG_STATE") };
    const error: Error & { code?: string } = await replayCrash(machineOf(false), report).catch((thrown) => thrown);
    expect({ message: error.message, code: error.code ?? "" }).toEqual(repeated);
    expect(await replayCrash(machineOf(true), report)).toMatchObject({ status: "active" });
  });
});
