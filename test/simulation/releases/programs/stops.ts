/** Calls cross between a parent and its child, and the child is stopped while some may still be on their way. */
import type { Dice } from "../../fleet/dice.js";
import { applyConditions } from "../apply-conditions.js";
import { type Conditions, drawConditions } from "../conditions.js";
import type { Deployment, ProcessOptions } from "../deployment.js";
import { drawLoad, type Load, offer, perSecond, sleep } from "../load.js";
import { Effects, type Measures } from "../measures.js";
import { wholeBetween } from "../ranges.js";

export interface StopsProgram {
  readonly kind: "stops";
  /** The parent calls the first two, and the child calls `stop`. */
  readonly stop: "shutdownTree" | "terminateChild" | "stop";
  /** The time from the end of the load to the stop. */
  readonly stopAfterMs: number;
  /** Null leaves the default. */
  readonly stopTimeoutMs: number | null;
  readonly caller: "root" | "child";
  readonly handlerMs: number;
  readonly obeysSignal: boolean;
  readonly inputBytes: number;
  readonly timeoutMs: number;
  readonly load: Load;
  readonly conditions: Conditions;
}

const STOPPED_WITHIN_MS = 120_000;

export function drawStops(dice: Dice): StopsProgram {
  const load = drawLoad(dice, wholeBetween(dice, 10, 500), wholeBetween(dice, 200, 20_000));
  const inputBytes = wholeBetween(dice, 50, 20_000);
  const bytesPerSecond = perSecond(load) * (inputBytes + 100);
  const timeoutMs = wholeBetween(dice, 3_000, 120_000);
  return {
    kind: "stops",
    stop: dice.pick(["shutdownTree", "terminateChild", "stop"]),
    stopAfterMs: wholeBetween(dice, 1, 5_000),
    stopTimeoutMs: dice.chance(0.5) ? wholeBetween(dice, 1_000, 60_000) : null,
    caller: dice.pick(["root", "root", "child"]),
    handlerMs: wholeBetween(dice, 1, 3_000),
    obeysSignal: dice.chance(0.5),
    inputBytes,
    timeoutMs,
    load,
    conditions: drawConditions(dice, {
      forMs: load.forMs,
      bytesPerSecond,
      timeoutMs,
      processes: ["child"],
      hasStorage: false,
    }),
  };
}

export async function runStops(deployment: Deployment, program: StopsProgram): Promise<Measures> {
  const { world } = deployment;
  const { load, timeoutMs, caller } = program;
  const effects = new Effects();
  let hasHookRun = false;
  deployment.add("root", { node: serverOf(program, effects, { path: "shop", children: [{ id: "child" }] }) });
  deployment.add("child", {
    node: serverOf(program, effects, { path: "shop.child" }),
    main: async (node) => node.onStop("close", () => void (hasHookRun = true)),
  });
  await deployment.start();
  applyConditions(deployment, program.conditions);

  const padding = "x".repeat(program.inputBytes);
  const target = caller === "root" ? "shop.child" : "shop";
  const calls = offer(deployment, load, (number) =>
    world.node(caller).call(target, "take", { number, padding }, { timeoutMs }),
  );
  await world.run(load.forMs + program.stopAfterMs);
  deployment.restartsProcesses = false;
  hasHookRun = false;
  const stopped = await deployment.settle([stop(deployment, program)], STOPPED_WITHIN_MS);
  const hooks = Number(hasHookRun);
  const answers = await deployment.settle(calls, timeoutMs);
  return {
    answers: { kind: "answers", count: answers.length, of: load.count },
    "completed handlers": { kind: "completed work", count: effects.distinct, of: load.count },
    "completed stops": { kind: "completed work", count: stopped.length, of: 1 },
    "stop hooks in time": { kind: "completed work", count: hooks, of: 1 },
    "repeated handlers": { kind: "repeated effects", count: effects.repeated, of: load.count },
  };
}

function serverOf(
  { handlerMs, obeysSignal }: StopsProgram,
  effects: Effects,
  options: ReturnType<ProcessOptions["node"]>,
): ProcessOptions["node"] {
  return ({ clock }) => {
    const take = async ({ number }: { readonly number: number }, { signal }: { readonly signal: AbortSignal }) => {
      await sleep(clock, handlerMs, obeysSignal ? signal : undefined);
      effects.record(number);
    };
    return { ...options, commands: { take } };
  };
}

async function stop({ world }: Deployment, program: StopsProgram): Promise<void> {
  const options = program.stopTimeoutMs === null ? {} : { timeoutMs: program.stopTimeoutMs };
  switch (program.stop) {
    case "shutdownTree":
      return world.node("root").shutdownTree(options);
    case "terminateChild":
      return world.node("root").terminateChild("child", options);
    case "stop":
      return world.node("child").stop(options);
  }
}
