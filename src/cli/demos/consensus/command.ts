/** The demo of `fractal-tree consensus`. */
import { once } from "node:events";
import { Story } from "../agreement/story.js";
import { interruptible } from "../../interruption.js";
import { DEMO_TREE, startNatsServer, temporaryFolder } from "../nats-server.js";
import { parseOptions } from "../../usage.js";
import { inProcesses, inThisProcess } from "./cast.js";
import { Play, type PlayResult } from "./play.js";

export const USAGE = "usage: fractal-tree consensus [--processes] [--json] [--help]";

const OPTIONS = { processes: { type: "boolean", default: false }, json: { type: "boolean", default: false } } as const;

/** Resolves to the exit code. @throws UsageError, Error */
export async function consensusDemo(args: readonly string[]): Promise<number> {
  const { processes, json } = parseOptions(args, OPTIONS, USAGE);
  const { signal, exitCode, end } = interruptible();
  const story = new Story((text) => (json ? process.stderr : process.stdout).write(text));
  const result = await show(processes, story, signal).finally(end);
  if (result === null) return exitCode();
  console.log(json ? JSON.stringify(result) : toText(result));
  return result.ok ? 0 : 1;
}

/** Null if it was interrupted. */
async function show(processes: boolean, story: Story, signal: AbortSignal): Promise<PlayResult | null> {
  const interrupted = once(signal, "abort").then(() => null);
  await using folder = await temporaryFolder();
  await using server = processes ? await startNatsServer() : null;
  const cast = server === null ? inThisProcess() : inProcesses({ servers: server.url, tree: DEMO_TREE });
  await using play = new Play(cast, folder.path, story);
  return await Promise.race([play.run(), interrupted]);
}

function toText({ ok, electionMs, failoverMs, lockHandoverMs }: PlayResult): string {
  return `\n  election ${electionMs} ms, failover ${failoverMs} ms, lock handed over after ${lockHandoverMs} ms: ${ok ? "ok" : "NOT ok"}`;
}
