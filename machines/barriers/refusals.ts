/** Why the barriers refuse a request, and what to do instead. */
import type { Counts, Hall, Plan } from "./hall.js";
import type { BarrierRefusal, BarriersOptions } from "./requests.js";

export function refuseUnknown(name: string): BarrierRefusal {
  return { code: "UNKNOWN_BARRIER", message: `there is no barrier ${name}: create it first`, details: { name } };
}

export function refusePlan(name: string, { participants, threshold, timeoutMs }: Plan): BarrierRefusal | null {
  const count = typeof participants === "number" ? participants : new Set(participants).size;
  const isCounted = typeof participants === "number" || count === participants.length;
  const wrong = [
    name === "" && "its name must not be empty",
    !(Number.isInteger(count) && count > 0 && isCounted) &&
      "participants must be a whole number above 0, or different names",
    "count" in threshold &&
      !(Number.isInteger(threshold.count) && threshold.count > 0 && threshold.count <= count) &&
      `threshold.count must be a whole number from 1 to ${count}, got ${threshold.count}`,
    "fraction" in threshold &&
      !(threshold.fraction > 0 && threshold.fraction <= 1) &&
      `threshold.fraction must be above 0 and at most 1, got ${threshold.fraction}`,
    timeoutMs !== null && !(timeoutMs > 0) && `timeoutMs must be above 0, or null for no limit, got ${timeoutMs}`,
  ].find((each) => each !== false);
  return wrong === undefined ? null : { code: "INVALID_BARRIER", message: `barrier ${name}: ${wrong}` };
}

export function refuseOther(name: string, options: readonly string[]): BarrierRefusal {
  return {
    code: "OTHER_BARRIER",
    message: `barrier ${name} exists with other values of ${options.join(", ")}: create it alike, remove it first, or use another name`,
    details: { name, options },
  };
}

export function refuseSize(
  hall: Hall,
  expected: number,
  { barriersMax, participantsMax }: Required<BarriersOptions>,
): BarrierRefusal | null {
  if (expected > participantsMax) {
    const message = `a barrier has ${participantsMax} participants at most (participantsMax), not ${expected}: use barriers with a common parent`;
    return { code: "TOO_MANY_PARTICIPANTS", message, details: { participantsMax } };
  }
  if (hall.size("barriers") < barriersMax) return null;
  const message = `${barriersMax} barriers exist, as many as may (barriersMax): remove those that are done, or raise the limit at the host`;
  return { code: "TOO_MANY_BARRIERS", message, details: { barriersMax } };
}

/** A barrier above itself would wait for itself (BA7). */
export function refuseCycle(hall: Hall, name: string, { parent }: Plan): BarrierRefusal | null {
  const way = [name];
  for (let above = parent; above !== null; above = hall.plan(above)?.parent ?? null) {
    way.push(above);
    if (above !== name) continue;
    const message = `a barrier cannot wait for itself: ${way.join(" → ")}`;
    return { code: "CYCLE", message, details: { cycle: way } };
  }
  return null;
}

export function refuseSeat(name: string, participant: string, { participants }: Plan, counts: Counts): BarrierRefusal {
  const who = typeof participants === "number" ? "the first to arrive were others" : "it was created for others";
  return {
    code: "WRONG_PARTICIPANT",
    message: `${participant} is none of the ${counts.expected} participants of ${name}: ${who}; let it join first`,
    details: { name, participant, expected: counts.expected },
  };
}

export function refuseSecondArrival(name: string, participant: string): BarrierRefusal {
  return {
    code: "ALREADY_ARRIVED",
    message: `${participant} has arrived at ${name} and waits: give each participant a name of its own`,
    details: { name, participant },
  };
}

export function refuseGate(name: string, gate: string): BarrierRefusal {
  return {
    code: "WRONG_GATE",
    message: `${name} is a double barrier and its present gate is "${gate}": arrive with gate: "${gate}"`,
    details: { name, gate },
  };
}
