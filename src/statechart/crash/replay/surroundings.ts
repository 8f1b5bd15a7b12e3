/** Runs a replayed step with the date, the random numbers and the environment that its report has. */
import { atStepTime } from "../../../base/user-context.js";
import type { ProcessClocks } from "../crash-report.js";

export interface Surroundings {
  /** Gives the next result of `Math.random()`. */
  random(draw: () => number): number;
  /** Gives the value of an environment variable. `present` is the one that it has in this process. */
  variable(name: string, present: string | undefined): unknown;
  /** Runs the step, while the globals are replaced. */
  compute<Result>(step: () => Result): Result;
}

export interface StepTime {
  readonly atMs: number;
  readonly eventMs?: number | undefined;
}

/** What Node.js and common libraries read on their own, as for each `console.log`. */
const TOOL_VARIABLES = /^(?:NODE_(?!ENV$)|TERM|DEBUG$|CI$)|COLOR/;

/** `run` must be synchronous, because the globals are replaced for the whole thread. */
export function surrounded<Result>(time: StepTime, surroundings: Surroundings, run: () => Result): Result {
  const real = { date: Date, random: Math.random, env: process.env };
  try {
    globalThis.Date = dateAt(time.atMs, real.date);
    Math.random = () => surroundings.random(real.random);
    process.env = watchedEnv(real.env, surroundings);
    return atStepTime(time.atMs, () => surroundings.compute(run), time.eventMs);
  } finally {
    globalThis.Date = real.date;
    Math.random = real.random;
    process.env = real.env;
  }
}

export function readClocks(): ProcessClocks {
  const hrtimeMs = Number(process.hrtime.bigint()) / 1e6;
  return { performanceMs: performance.now(), uptimeMs: process.uptime() * 1_000, hrtimeMs };
}

function dateAt(atMs: number, real: DateConstructor): DateConstructor {
  return new Proxy(real, {
    get: (_, name): unknown => (name === "now" ? () => atMs : Reflect.get(real, name)),
    apply: () => new real(atMs).toString(),
    construct: (_, args, subclass) => Reflect.construct(real, args.length === 0 ? [atMs] : args, subclass) as object,
  });
}

function watchedEnv(real: NodeJS.ProcessEnv, surroundings: Surroundings): NodeJS.ProcessEnv {
  return new Proxy(real, {
    get: (_, name): unknown => (isVariable(name) ? surroundings.variable(name, real[name]) : Reflect.get(real, name)),
    has: (_, name) => (isVariable(name) ? surroundings.variable(name, real[name]) !== undefined : name in real),
    set: (_, name, value) => Reflect.set(real, name, value),
  });
}

function isVariable(name: string | symbol): name is string {
  return typeof name === "string" && !(name in Object.prototype) && !TOOL_VARIABLES.test(name);
}
