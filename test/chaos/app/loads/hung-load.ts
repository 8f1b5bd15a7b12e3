/** Tasks and steps whose first attempts never return. Some time out soon, and the others last until a deploy or later. */
import { sharedNowMs } from "../../records.js";
import type { Caller } from "../caller.js";
import { pick } from "../plan.js";
import { createTask } from "./task-load.js";

const SHORT_TIMEOUT_MS = 1_000;
const HANGS_MS = 4_000;
/** Enough that all of them complete in the end. */
const RETRY = { maxAttempts: 20, initialDelayMs: 100, maxDelayMs: 100 };

export function startHungLoad(caller: Caller): void {
  const { failoverMs } = caller.plan;
  void caller.every(12_000, () => createHungTask(caller, SHORT_TIMEOUT_MS));
  void caller.every(8 * failoverMs, () => createHungTask(caller, 2 * failoverMs));
  void caller.every(4_000, () => startHungRun(caller, pick(caller.random, [SHORT_TIMEOUT_MS, 2 * failoverMs])));
}

function createHungTask(caller: Caller, timeoutMs: number): Promise<void> {
  const behaviour = { forMs: 20, hangsUntilMs: sharedNowMs() + HANGS_MS };
  return createTask(caller, { behaviour, timeoutMs, options: { retry: RETRY } });
}

async function startHungRun(caller: Caller, timeoutMs: number): Promise<void> {
  const work = caller.nextId("conversion");
  const input = { work, behaviour: { forMs: 20, hangsUntilMs: sharedNowMs() + HANGS_MS } };
  const steps = [{ id: "convert", input, timeoutMs, retry: RETRY }];
  await caller.repeat(() => caller.app.workflows.start(steps, { id: work }));
}
