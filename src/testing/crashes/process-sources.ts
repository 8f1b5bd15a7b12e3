/**
 * Shows a replayed step the clocks of the crashed process, and tells when it reads something that differs between runs.
 * The clocks go on from their recorded times, because a step may wait for one.
 */
import type { ProcessClocks } from "../../statechart/crash/crash-report.js";
import { readClocks } from "../../statechart/crash/replay/surroundings.js";

type Method = (...args: never[]) => unknown;
type Replacement = readonly [holder: object, name: string, method: Method];

const NS_PER_MS = 1e6;
const NS_PER_S = 1_000_000_000n;

/** `onRead` gets a name such as `performance.now()`. `run` must be synchronous, as for `surrounded`. */
export function withProcessSources<Result>(
  clocks: ProcessClocks | undefined,
  onRead: (source: string) => void,
  run: () => Result,
): Result {
  const restorers = [...idSources(onRead), ...clockSources(clocks, onRead)].map(replace);
  try {
    return run();
  } finally {
    for (const restore of restorers) restore();
  }
}

function idSources(onRead: (source: string) => void): Replacement[] {
  return (["randomUUID", "getRandomValues"] as const).map((name) => {
    const real = (crypto[name] as Method).bind(crypto);
    const method: Method = (...args) => {
      onRead(`crypto.${name}()`);
      return real(...args);
    };
    return [crypto, name, method];
  });
}

function clockSources(recorded: ProcessClocks | undefined, onRead: (source: string) => void): Replacement[] {
  const present = readClocks();
  const clocks = recorded ?? present;
  const realMs = performance.now.bind(performance);
  const read = (source: string, startMs: number): number => {
    onRead(source);
    return startMs + realMs() - present.performanceMs;
  };
  const bigint = (): bigint => BigInt(Math.round(read("process.hrtime()", clocks.hrtimeMs) * NS_PER_MS));
  const hrtime = ([seconds, nanoseconds]: readonly [number, number] = [0, 0]): number[] => {
    const sinceNs = bigint() - BigInt(seconds) * NS_PER_S - BigInt(nanoseconds);
    return [Number(sinceNs / NS_PER_S), Number(sinceNs % NS_PER_S)];
  };
  return [
    [performance, "now", () => read("performance.now()", clocks.performanceMs)],
    [process, "uptime", () => read("process.uptime()", clocks.uptimeMs) / 1_000],
    [process, "hrtime", Object.assign(hrtime, { bigint })],
  ];
}

/** Returns the function that undoes it. */
function replace([holder, name, value]: Replacement): () => void {
  const own = Object.getOwnPropertyDescriptor(holder, name);
  Reflect.defineProperty(holder, name, { value, writable: true, configurable: true });
  return () => void (own ? Reflect.defineProperty(holder, name, own) : Reflect.deleteProperty(holder, name));
}
