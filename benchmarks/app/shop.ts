/** The application that every replica of the benchmark runs. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { actorKind, type App, type AppOptions, operation, startApp, task } from "fractal-tree/app";
import { sequential } from "fractal-tree/workflows";
import * as xstate from "xstate";
import { sharedNowMs } from "../../test/chaos/records.js";
import { orderMachine } from "../actors/order.js";
import type { JobInput } from "../peers/job-queues.js";
import { CHAIN } from "./throughput.js";

export interface ShopSettings extends Pick<AppOptions, "name" | "nats" | "listenUrl" | "schema" | "failoverMs"> {
  /** Unlike that of any other replica. A task that `prefers` it runs here. */
  readonly id: string;
  readonly storage: string;
  /** How many actor kinds it hosts. @default 1 */
  readonly kinds?: number;
  /** @default those of `startApp` */
  readonly worker?: { readonly slots: number; readonly prefetch?: number };
}

/** One execution of the task `endless`. */
export interface Execution {
  readonly startedAtMs: number;
  readonly signal: AbortSignal;
}

export const order = actorKind("order", orderMachine(xstate));
export const job = task("job", operation<JobInput, void>());
export const endless = task("endless", operation<null, void>());
export const chain = { name: "chain", steps: sequential(...CHAIN) };

export function startShop(settings: ShopSettings, onEndless: (execution: Execution) => void): Promise<App> {
  const { id, kinds = 1, worker, ...options } = settings;
  const others = Array.from({ length: kinds - 1 }, (_, n) => actorKind(`other${n}`, order.machine));
  return startApp({
    ...options,
    actors: [order, ...others],
    tasks: {
      ...job.handler(({ input }) => (input.waitMs === undefined ? undefined : sleep(input.waitMs))),
      ...endless.handler(async ({ signal }) => {
        onEndless({ startedAtMs: sharedNowMs(), signal });
        await once(signal, "abort");
        signal.throwIfAborted();
      }),
    },
    workflows: { definitions: [chain], executors: Object.fromEntries(CHAIN.map((step) => [step, () => 1])) },
    schedules: { yearly: { cron: "0 2 1 1 *", task: job, input: { n: 0 } } },
    logger: { debug: () => {}, info: () => {}, warn: () => {}, error: (_, message) => console.error(message) },
    parts: { tasks: { ...worker, capabilities: [id] } },
  });
}
