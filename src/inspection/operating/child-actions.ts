/** What a parent does for operators: it restarts a child, which may hang or be down, and holds the next process of one that was held. */
import { isCandidate } from "../../../machines/supervision/singletons.js";
import type { SupervisionDecision } from "../../../machines/supervision/supervision.js";
import type { Outcome } from "../../tree/calls/call.js";
import { randomId } from "../../base/time/clock.js";
import { prepareCall } from "../../tree/node/caller/prepared-call.js";
import type { ChildLink } from "../../tree/node/children/child-link.js";
import { type BuiltInContext, Forbidden } from "../../tree/node/routing/built-in-lane.js";
import { NOT_SUPERVISED, whyNot } from "./actions.js";
import { type NodeActionInput, type NodeActionResult, nodeOperations } from "./node-operations.js";
import { recordAction, toActionInput } from "./record.js";
import type { NodeParts } from "../../tree/node/node-parts.js";
import { incidentLog } from "./incidents.js";

/** How long a child has to object to its restart, milliseconds. */
const OBJECTION_MS = 3_000;
/** How long it has while its heartbeats arrive, which shows that it is only far away. */
const DISTANT_OBJECTION_MS = 30_000;
const SILENCE_POLL_MS = 100;
/** A hold is to arrive, however slow the way: the end of the session ends the call anyway. */
const HOLD_MS = 3_600_000;

const ASK_THE_PARENT = "only its parent restarts it: call from outside its subtree";

const NO_ANSWER_YET = "it is alive, but has not said whether it allows the restart";

/** @throws InvalidOptionError, Forbidden */
export async function restart(node: NodeParts, input: unknown, context: BuiltInContext): Promise<NodeActionResult> {
  const { caller, child, signal } = context;
  const who = toActionInput(input);
  // To a parent that asks, any answer says that the node's `authorize` has no objection.
  if (child === undefined) return { done: false, text: whyNot(node).restart || ASK_THE_PARENT };
  const answer = await askUnlessSilent(node, child, { name: nodeOperations.restart.command, who, caller });
  if (answer?.code === "FORBIDDEN") throw new Forbidden(answer.message);
  signal.throwIfAborted();
  const { id, path } = child;
  const why = whyNoRestart(node, id) || (answer?.status === "timedOut" ? NO_ANSWER_YET : "");
  const result = { done: why === "", text: why || "its supervisor restarts it" };
  recordAction(node, { action: "restart", target: path, path, ...who, ...result }, caller);
  if (!result.done) return result;
  const generation = node.owned.supervision.machine.get(id)?.generation ?? 0;
  incidentLog.need(node).renewals.set(child, { generation, who: { by: who.by, caller: caller ?? node.core.path } });
  if (node.owned.isSingleton(id) && !node.owned.leads(id)) {
    node.owned.supervision.renew(id, `asked for by ${who.by}`);
    return { done: true, text: "its replica stands by for it again" };
  }
  const started = nextStart(node, id, signal);
  node.owned.supervision.renew(id, `asked for by ${who.by}`);
  return started;
}

/**
 * Resolves with null for a child that has fallen silent: one that hangs must be restarted without its consent. Under a long
 * `pauseMs` its link stays alive, so a child also counts as silent if its next heartbeat is `OBJECTION_MS` late.
 */
function askUnlessSilent(
  node: NodeParts,
  child: ChildLink,
  question: Omit<Question, "timeoutMs">,
): Promise<Outcome | null> {
  const { core } = node;
  return new Promise((resolve) => {
    let heardAtMs = child.heardAtMs;
    // Looks are counted instead of time, because a stall of this process is not the child's silence.
    let silentMs = 0;
    const look = (waitedMs: number): void => {
      const isSilent = child.heardAtMs === heardAtMs && core.options.transport.connected;
      silentMs = isSilent ? silentMs + waitedMs : 0;
      heardAtMs = child.heardAtMs;
      const isOverdue = silentMs >= (child.report?.nextInMs ?? 0) + OBJECTION_MS;
      if (core.isOver || child.state !== "alive" || isOverdue) resolve(null);
      else cancelLook = core.wait(() => look(SILENCE_POLL_MS), SILENCE_POLL_MS);
    };
    let cancelLook = core.wait(() => look(OBJECTION_MS), OBJECTION_MS);
    void ask(node, child, { ...question, timeoutMs: DISTANT_OBJECTION_MS })
      .then(resolve)
      .finally(() => cancelLook());
  });
}

function whyNoRestart({ core, owned, isRunning }: NodeParts, id: string): string {
  if (!owned.has(id)) return NOT_SUPERVISED;
  const { machine } = owned.supervision;
  if (!isRunning || machine.isHalted) return `its supervisor ${core.path} is stopping or has failed`;
  if (owned.isSingleton(id) && isCandidate(machine.children, id) && !owned.leads(id))
    return "it stands by; restart it where it runs";
  const state = machine.get(id)?.state;
  return state === "starting" || state === "stopping" ? `it is ${state} already` : "";
}

/** What becomes of the child's next incarnation. */
function nextStart({ core, owned }: NodeParts, id: string, signal: AbortSignal): Promise<NodeActionResult> {
  const before = owned.supervision.machine.get(id)?.generation ?? 0;
  return new Promise((resolve) => {
    const off = core.emitter.on("supervision.decided", (decided) => {
      const result = decided.id === id ? resultOf(decided, before) : null;
      if (result === null) return;
      off();
      resolve(result);
    });
    signal.addEventListener("abort", off);
  });
}

/** Null while the restart is under way. */
function resultOf(
  { decision, generation, exit, reason }: SupervisionDecision,
  before: number,
): NodeActionResult | null {
  if (decision === "ready" || decision === "adopted") return { done: true, text: "it was restarted, and is ready" };
  if (exit === null || (generation === before && decision === "restarting")) return null;
  const next = decision === "restarting" || decision === "cooling" ? "; its supervisor tries again" : "";
  return { done: false, text: `it did not come up: ${reason}${next}` };
}

/** For a session that has just opened: the hold is its first command. */
export function holdAgain(node: NodeParts, child: ChildLink): void {
  if (child.heldBoot === "" || child.heldBoot === child.boot) return;
  const { path } = node.core;
  const who = { by: path, reason: "the process before this one was held" };
  void ask(node, child, { name: nodeOperations.hold.command, who, caller: path, timeoutMs: HOLD_MS });
}

export const GIVE_BACK = "ft.node.giveBack";

/** Has a held member refuse the calls that wait there, so that its pool can give them to others. */
export function takeBack(pool: NodeParts, member: ChildLink): void {
  void ask(pool, member, { name: GIVE_BACK, caller: pool.core.path, timeoutMs: HOLD_MS });
}

interface Question {
  readonly name: string;
  readonly who?: NodeActionInput;
  readonly caller: string | null;
  readonly timeoutMs: number;
}

function ask(
  { core, work }: NodeParts,
  child: ChildLink,
  { name, who, caller, timeoutMs }: Question,
): Promise<Outcome> {
  const id = randomId(core.options.random, 12);
  const prepared = prepareCall(core, "", name, who, { timeoutMs }, null);
  const content = { ...prepared, origin: { caller, correlationId: id, hops: 0 } };
  return new Promise((settle) => {
    work.needLane().askChild({ id, target: "", content, sink: { progress: () => {}, settle } }, child.id);
  });
}
