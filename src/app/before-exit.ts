/**
 * Runs work between SIGTERM or SIGINT and the end of a process whose HTTP server belongs to a framework. Such a framework
 * answers its open requests and then calls `process.exit`, with no hook in between. So that one call is put off.
 */
import { constants } from "node:os";
import { surface } from "../base/mishaps.js";

interface ExitSteps {
  /** Called at the signal. */
  begin(): void;
  /** Called when the framework has answered its requests. The process exits when it has settled. */
  finish(): Promise<void>;
}

const SIGNALS = ["SIGTERM", "SIGINT"] as const;
/** With the default `shutdownTimeoutMs`, a stop then fits into the 30 seconds that Kubernetes gives a pod. */
const REQUESTS_MS = 10_000;
const REGISTRY = Symbol.for("fractal-tree.beforeExit");

export function beforeExit(steps: ExitSteps): void {
  const all = ((globalThis as { [REGISTRY]?: ExitSteps[] })[REGISTRY] ??= listen());
  all.push(steps);
}

function listen(): ExitSteps[] {
  const all: ExitSteps[] = [];
  let isLeaving = false;
  // The listeners stay, because a terminal and a package manager may both pass on one signal.
  for (const signal of SIGNALS) {
    process.prependListener(signal, () => {
      if (!isLeaving) void leave(signal, all);
      isLeaving = true;
    });
  }
  return all;
}

async function leave(signal: (typeof SIGNALS)[number], all: readonly ExitSteps[]): Promise<void> {
  const exit = process.exit.bind(process);
  const hasOtherListener = process.listenerCount(signal) > 1;
  for (const steps of all) steps.begin();
  const code = await new Promise<Parameters<typeof exit>[0]>((resolve) => {
    process.exit = resolve as typeof process.exit;
    setTimeout(() => resolve(undefined), hasOtherListener ? REQUESTS_MS : 0);
  });
  await Promise.all(all.map((steps) => steps.finish().catch(surface)));
  exit(code ?? 128 + constants.signals[signal]);
}
