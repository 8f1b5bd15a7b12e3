/** The calls of a run. */
import type { CommandError, CommandOptions } from "../../../src/index.js";
import type { Deployment, DeploymentPort, Process } from "./deployment.js";
import type { RecordedCall } from "./history.js";
import { type CallerName, CALLERS } from "./setup.js";
import { CALL_HEADER } from "./wire.js";

export interface CallWish {
  readonly operation?: "reserve" | "refund";
  readonly timeoutMs?: number;
  readonly mustComplete?: boolean;
  readonly options?: CommandOptions;
}

const PATIENT_MS = 20_000;

export class Workload {
  readonly #port: DeploymentPort;
  readonly #deployment: Deployment;

  constructor(port: DeploymentPort, deployment: Deployment) {
    this.#port = port;
    this.#deployment = deployment;
  }

  /** Makes one call now. The caller's process must be running. */
  call(caller: CallerName, wish: CallWish = {}, process = this.#deployment.process(caller)): RecordedCall {
    const { operation = "reserve", timeoutMs = PATIENT_MS, mustComplete = false, options = {} } = wish;
    const { history, setup } = this.#port;
    const call = history.add({
      caller,
      callerPath: process.endpoint.path,
      operation,
      idempotent: options.idempotent === true,
      hasCommandId: options.commandId !== undefined,
      timeoutMs,
      mustComplete,
      isAwaited: () => process.host.isAlive,
    });
    const meta = { [CALL_HEADER]: String(call.n) };
    process.endpoint.call<string>(setup.pool, operation, call.n, { ...options, timeoutMs, meta }).then(
      (text) => history.ended(call, { status: "completed", text }, process.resumesAtMs),
      ({ status, message }: CommandError) => history.ended(call, { status, text: message }, process.resumesAtMs),
    );
    return call;
  }

  /** Makes calls of every kind within the next 40 ms. With `isCalm`, those that are given enough time must complete. */
  burst(count: number, { isCalm }: { readonly isCalm: boolean }): void {
    for (let made = 0; made < count; made++) {
      const caller = this.#port.dice.pick(CALLERS);
      const process = this.#deployment.process(caller);
      this.#deployment.later(process, 40, () => this.call(caller, this.#draw(process, isCalm), process));
    }
  }

  #draw(process: Process, isCalm: boolean): CallWish {
    const { dice, history } = this.#port;
    const operation = dice.pick(["reserve", "reserve", "reserve", "refund"]);
    const options = {
      idempotent: dice.chance(0.2),
      ...(dice.chance(0.25) && { key: `k${history.calls.length % 5}` }),
      ...(dice.chance(0.05) && { commandId: `c${history.calls.length}` }),
    };
    if (dice.chance(0.85)) return { operation, options, mustComplete: isCalm };
    if (dice.chance(0.5)) return { operation, options, timeoutMs: dice.pick([5, 50, 500]) };
    const controller = new AbortController();
    this.#deployment.later(process, 30, () => controller.abort({ status: "cancelled", message: "by its signal" }));
    return { operation, options: { ...options, signal: controller.signal } };
  }
}
