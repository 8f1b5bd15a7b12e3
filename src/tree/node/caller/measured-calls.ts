/** Calls as `telemetry` hears of them. */
import type { Outcome } from "../../calls/call.js";
import type { NodeCore } from "../core/core.js";
import type { ActivityEnd } from "../options/activity.js";
import type { CommandOutcome, FanOut } from "../options/calls.js";
import { COMPLETED, type Measured } from "../options/instruments.js";
import { fits, type PreparedCall } from "./prepared-call.js";
import type { RoutableCall } from "./shortcuts.js";

export function beginCall(
  { options, path }: NodeCore,
  kind: "call" | "fanOut",
  { name, meta, origin }: PreparedCall,
  about: string,
): Measured | undefined {
  return options.telemetry?.begin({ kind, name, path, about, meta, hops: origin?.hops ?? 0 });
}

export function endCall(measured: Measured, outcome: Outcome, route: RoutableCall["route"]): void {
  if (route === null) return measured.settle(outcome);
  const { status, code, message } = outcome;
  const end = status === "completed" ? COMPLETED : { status, code, message };
  measured.end(route === "direct" ? { ...end, route } : { ...end, route: "tree", fallback: route });
}

/** With the headers that telemetry has added, unless they would make the call too large. */
export function withHeaders(core: NodeCore, call: PreparedCall, target: string, measured?: Measured): PreparedCall {
  if (measured === undefined || measured.meta === call.meta) return call;
  const longer = { ...call, meta: measured.meta };
  return fits(core, longer, target) ? longer : call;
}

/** One activity for all targets: they may get one and the same message. */
export function measureFanOut<Output>(
  core: NodeCore,
  call: PreparedCall,
  run: (call: PreparedCall) => FanOut<Output>,
): FanOut<Output> {
  if (core.options.telemetry === null) return run(call);
  const measured = beginCall(core, "fanOut", call, "");
  const fanOut = run({ ...withHeaders(core, call, "", measured), isMeasured: true });
  if (measured !== undefined) {
    fanOut.outcomes.then(
      (outcomes) => measured.end(endOf(outcomes)),
      (thrown: unknown) => measured.fail(thrown),
    );
  }
  return fanOut;
}

/** That of the first call that went wrong. Those that were called off because enough had answered did not. */
function endOf(outcomes: readonly CommandOutcome[]): ActivityEnd {
  const uncompleted = outcomes.filter((outcome) => outcome.status !== "completed");
  const wrong = uncompleted.find(({ error }) => error.code !== "CANCELLED" || uncompleted.length === outcomes.length);
  return wrong === undefined
    ? COMPLETED
    : { status: wrong.status, code: wrong.error.code, message: wrong.error.message };
}
