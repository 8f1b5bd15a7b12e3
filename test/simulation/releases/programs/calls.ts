/** A caller loads a node or a pool with up to five times what its handlers' dependency can serve. */
import type { NodeOptions } from "../../../../src/index.js";
import type { Dice } from "../../fleet/dice.js";
import { applyConditions } from "../apply-conditions.js";
import { type Conditions, drawConditions } from "../conditions.js";
import type { Deployment } from "../deployment.js";
import { drawLoad, type Load, offer, perSecond } from "../load.js";
import { Effects, type Measure, type Measures } from "../measures.js";
import { between, wholeBetween } from "../ranges.js";
import { ConnectionPool } from "./connection-pool.js";

interface Operation {
  readonly name: string;
  readonly handlerMs: number;
  /** How far a handler's time varies, in percent of `handlerMs`. */
  readonly spreadPercent: number;
  readonly obeysSignal: boolean;
  readonly timeoutMs: number;
  readonly load: Load;
}

export interface CallsProgram {
  readonly kind: "calls";
  readonly shape: "node" | "pool" | "direct pool";
  /** Of each process that runs handlers. Its operations share them. */
  readonly connections: number;
  readonly concurrency: number | null;
  readonly inputBytes: number;
  readonly operations: readonly Operation[];
  readonly conditions: Conditions;
}

const CALLS_MAX = 1_500;
const SERVICE = "shop.service";

export function drawCalls(dice: Dice): CallsProgram {
  const shape = dice.pick(["node", "node", "pool", "direct pool"]);
  const servers = serversOf(shape);
  const connections = wholeBetween(dice, 1, 50);
  const forMs = wholeBetween(dice, 5_000, 60_000);
  const names = dice.chance(0.3) ? ["find", "save"] : ["find"];
  const operations = names.map((name) =>
    drawOperation(dice, name, forMs, (connections * servers.length) / names.length),
  );
  const inputBytes = wholeBetween(dice, 10, 10_000);
  const bytesPerSecond = operations.reduce((sum, { load }) => sum + perSecond(load) * (inputBytes + 100), 0);
  const timeoutMs = Math.min(...operations.map((operation) => operation.timeoutMs));
  const conditions = drawConditions(dice, {
    forMs,
    timeoutMs,
    bytesPerSecond,
    processes: ["root", ...servers],
    hasStorage: false,
  });
  const concurrency = dice.chance(0.2) ? wholeBetween(dice, 1, 500) : null;
  return { kind: "calls", shape, connections, concurrency, inputBytes, operations, conditions };
}

/** The number of calls sets the cost of a run, so the handler's time follows from it and from the overload. */
function drawOperation(dice: Dice, name: string, forMs: number, connections: number): Operation {
  const count = wholeBetween(dice, 100, CALLS_MAX);
  const overload = between(dice, 0.4, 5);
  const handlerMs = Math.ceil((overload * connections * forMs) / count);
  return {
    name,
    handlerMs,
    spreadPercent: wholeBetween(dice, 1, 100),
    obeysSignal: dice.chance(0.5),
    timeoutMs: Math.min(60_000, 200 + Math.round(handlerMs * between(dice, 1.2, 30))),
    load: drawLoad(dice, count, forMs),
  };
}

function serversOf(shape: CallsProgram["shape"]): string[] {
  return shape === "node" ? ["a"] : ["a", "b"];
}

export async function runCalls(deployment: Deployment, program: CallsProgram): Promise<Measures> {
  const { world } = deployment;
  const effects = new Effects();
  await start(deployment, program, effects);
  applyConditions(deployment, program.conditions);

  const padding = "x".repeat(program.inputBytes);
  const offered = program.operations.map(({ name, load, timeoutMs }) => {
    const call = (number: number) => world.node("web").call(SERVICE, name, { number, padding }, { timeoutMs });
    return { name, withinMs: load.forMs + timeoutMs, calls: offer(deployment, load, call) };
  });
  const measures: Record<string, Measure> = {};
  for (const { name, withinMs, calls } of offered) {
    const answers = await deployment.settle(calls, withinMs);
    measures[`answers to ${name}`] = { kind: "answers", count: answers.length, of: calls.length };
  }
  const of = offered.reduce((sum, { calls }) => sum + calls.length, 0);
  return { ...measures, "repeated handlers": { kind: "repeated effects", count: effects.repeated, of } };
}

function start(deployment: Deployment, program: CallsProgram, effects: Effects): Promise<void> {
  const { shape, concurrency } = program;
  const children = shape === "node" ? [] : [deployment.api.pool("service", { direct: shape === "direct pool" })];
  deployment.add("root", { node: () => ({ path: "shop", children }) });
  deployment.add("web", { node: () => ({ path: "shop.web" }) });
  for (const id of serversOf(shape)) {
    deployment.add(id, {
      node: ({ clock, random }) => ({
        path: shape === "node" ? SERVICE : `${SERVICE}.${id}`,
        commands: handlersOf(program, new ConnectionPool(clock, program.connections), random, effects),
        ...(concurrency === null ? {} : { concurrency }),
      }),
    });
  }
  return deployment.start();
}

function handlersOf(
  { operations }: CallsProgram,
  database: ConnectionPool,
  random: () => number,
  effects: Effects,
): NonNullable<NodeOptions["commands"]> {
  const handlerOf = ({ name, handlerMs, spreadPercent, obeysSignal }: Operation) => {
    return ({ number }: { readonly number: number }, { signal }: { readonly signal: AbortSignal }): Promise<void> => {
      effects.record(`${name} ${number}`);
      const ms = handlerMs * (1 + ((2 * random() - 1) * spreadPercent) / 100);
      return database.query(ms, obeysSignal ? signal : undefined);
    };
  };
  return Object.fromEntries(operations.map((operation) => [operation.name, handlerOf(operation)]));
}
