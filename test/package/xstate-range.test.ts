/** Machines from other versions of XState, as a project with a second copy has them. */
import { describe, expect, it } from "vitest";
import * as current from "xstate";
import * as oldest from "xstate-oldest";
import * as tooNew from "xstate-too-new";
import * as tooOld from "xstate-too-old";
import manifest from "fractal-tree/package.json" with { type: "json" };
import lock from "../../package-lock.json" with { type: "json" };
import { actorKind } from "../../src/actors.js";
import { createNode, memoryTransport } from "../../src/index.js";
import { Rig } from "../actors/shard/rig.js";

const RANGE = manifest.dependencies.xstate;

function machineOf(xstate: object, config: object = {}): current.AnyStateMachine {
  return (xstate as typeof current).createMachine(config as never);
}

it("tests the version with which the range of the dependency begins", () => {
  expect(manifest.devDependencies["xstate-oldest"]).toBe(`npm:xstate@${RANGE.replace("^", "")}`);
});

// With a narrower peer range, npm installs a second XState in a project that has the oldest one.
it("pins a version of @xstate/graph that accepts every supported XState", () => {
  expect(lock.packages["node_modules/@xstate/graph"]).toMatchObject({
    version: manifest.dependencies["@xstate/graph"],
    peerDependencies: { xstate: RANGE },
  });
});

describe.for<[string, (machine: current.AnyStateMachine) => unknown]>([
  ["a kind of actor", (machine) => actorKind("order", machine)],
  ["a machine node", (machine) => createNode({ path: "order", transport: memoryTransport(), machine })],
])("%s", ([, declare]) => {
  it.for<[string, object]>([
    ["5.18", tooOld],
    ["6", tooNew],
  ])("rejects a machine of XState %s, also as a child, and names the range", ([, xstate]) => {
    const machine = machineOf(xstate);
    const invoking = machineOf(current, { id: "m", initial: "a", states: { a: { invoke: { src: machine } } } });
    const naming = machineOf(current).provide({ actors: { invoking } });
    expect(() => declare(machine)).toThrow(`(xstate@${RANGE}), but another XState made it`);
    expect(() => declare(naming)).toThrow("another XState made its child machine in m.a");
    expect(() => declare(naming.provide({ actors: { machine } }))).toThrow("its child machine machine");
  });

  it("accepts a subclass, and a machine that is its own child", () => {
    // oxlint-disable-next-line typescript/no-explicit-any -- the class has no default type arguments
    class Empty extends current.StateMachine<any, any, any, any, any, any, any, any, any, any, any, any, any, any> {
      constructor() {
        super({});
      }
    }
    const machine: current.AnyStateMachine = new Empty();
    machine.implementations.actors["again"] = machine;
    expect(() => declare(machine)).not.toThrow();
  });
});

it("rejects a machine of XState 5.18 among the actors of a kind", () => {
  const actors = { old: machineOf(tooOld) };
  expect(() => actorKind("order", machineOf(current), { actors })).toThrow(/actors\.old .*another XState made it/);
});

it("runs the actions of the oldest XState only for an event that is committed", async () => {
  const receipts: unknown[] = [];
  const actions = [() => receipts.push("sent"), oldest.assign(({ event }) => ({ cents: Number(event["amount"]) }))];
  const rig = new Rig();
  const shard = await rig.host(actorKind("order", machineOf(oldest, { on: { pay: { actions } } })));
  const pay = (amount: string): Promise<unknown> =>
    rig.run(shard.send("o", Object.assign({ type: "pay" }, { amount })));
  await rig.run(shard.create("o", undefined));
  await expect(pay("five")).rejects.toThrow("cents");
  expect(receipts).toEqual([]);
  await pay("5");
  expect(receipts).toEqual(["sent"]);
});
