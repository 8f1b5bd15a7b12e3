/** Adds to an actor's explanation what the task queue and the workflows know of its tasks and runs. */
import { withDeadline } from "../../../base/async/deadline.js";
import { shortened, textOf } from "../../../base/mishaps.js";
import type { ActorExplanation, ActorHandoff, HandoffStatus, PendingInvocation } from "../../kind/views.js";
import type { ShardContext } from "../context.js";
import type { Handoffs } from "./handoffs.js";

/** Each is a read at its service. */
const DESCRIBED_MAX = 20;
/** Shorter than a caller's attempt, so that an actor is explained also while the service is down. */
const DESCRIBE_MS = 1_500;

export async function withHandoffStatus(
  context: ShardContext,
  handoffs: Handoffs,
  actor: ActorExplanation,
): Promise<ActorExplanation> {
  const asked = new Set(actor.invocations.filter(({ handoff }) => handoff !== undefined).slice(0, DESCRIBED_MAX));
  const describe = async (invocation: PendingInvocation): Promise<PendingInvocation> => {
    const { handoff } = invocation;
    if (handoff === undefined || !asked.has(invocation)) return invocation;
    return { ...invocation, handoff: { ...handoff, ...(await statusOf(context, handoffs, handoff)) } };
  };
  const invocations = await Promise.all(actor.invocations.map(describe));
  const described = invocations.flatMap(({ handoff }) => handoff ?? []);
  const named = described.find(({ isBlocked }) => isBlocked) ?? described[0];
  if (named === undefined) return actor;
  const { type, name, explanation } = named;
  const summary = `${actor.summary.replace(/\.?$/, ".")} The ${type} ${name}: ${explanation}.`;
  return { ...actor, summary, invocations };
}

async function statusOf(context: ShardContext, handoffs: Handoffs, handoff: ActorHandoff): Promise<HandoffStatus> {
  const wait = { clock: context.clock, signal: context.signal, what: `an answer of the ${handoff.type} service` };
  try {
    const status = await withDeadline({ timeoutMs: DESCRIBE_MS }, wait, ({ signal }) =>
      handoffs.serviceOf(handoff.type).channel.describe(handoff.id, signal),
    );
    if (status !== null) return { ...status, explanation: shortened(status.explanation) };
    return { state: "absent", explanation: "it has not been created yet, or it was lost" };
  } catch (error) {
    return { state: "unknown", explanation: shortened(`its state cannot be read: ${textOf(error)}`) };
  }
}
