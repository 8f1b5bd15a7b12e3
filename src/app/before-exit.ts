/**
 * Runs work between SIGTERM or SIGINT and the end of a process whose HTTP server belongs to a framework. Such a framework
 * answers its open requests and then calls `process.exit`, with no hook in between. So that one call is put off.
 */
import { constants } from "node:os";
import { surface } from "../base/mishaps.js";
import { afterRepeats } from "../base/repeated-signals.js";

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
  const listeners = new Map<NodeJS.Signals, () => void>();
  const stopListening = (): void => listeners.forEach((listener, signal) => process.off(signal, listener));
  let isLeaving = false;
  for (const signal of SIGNALS) {
    const receive = (): void => {
      if (isLeaving) return;
      isLeaving = true;
      afterRepeats(stopListening);
      void leave(signal, all);
    };
    listeners.set(signal, receive);
    process.prependListener(signal, receive);
  }
  return all;
}

async function leave(signal: (typeof SIGNALS)[number], all: readonly ExitSteps[]): Promise<void> {
  const exit = process.exit.bind(process);
  const hasOtherListener = process.listenerCount(signal) > 1;
  for (const steps of all) steps.begin();
  const exitArguments = await new Promise<Parameters<typeof exit>>((resolve) => {
    process.exit = ((...given) => resolve(given)) as typeof process.exit;
    setTimeout(() => resolve([128 + constants.signals[signal]]), hasOtherListener ? REQUESTS_MS : 0);
  });
  await Promise.all(all.map((steps) => steps.finish().catch(surface)));
  exit(...exitArguments);
}
