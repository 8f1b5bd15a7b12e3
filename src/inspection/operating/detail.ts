/** One node in detail, read from its parts when somebody asks. */
import { hostname } from "node:os";
import { formatEpoch } from "../../../machines/node/epoch.js";
import { propertyOf } from "../../base/mishaps.js";
import type { CallEntry } from "../../tree/calls/call-entry.js";
import { sendableText } from "../../tree/protocol/fields.js";
import { decodePayload, encodePayload, UNDEFINED_PAYLOAD } from "../../tree/protocol/payloads/payload.js";
import type { ProcessInfo } from "../../tree/supervision/spawned.js";
import type { ChildLink } from "../../tree/node/children/child-link.js";
import { abandonedHandlersOf } from "../../tree/node/core/abandoned-handlers.js";
import { lastEventsOf } from "../../tree/node/core/last-events.js";
import { rejectedChildrenOf } from "../../confinement/rejected-children.js";
import { describeHandlers } from "../../tree/node/handlers/prepared-handlers.js";
import { isBuiltIn } from "../../tree/node/routing/built-in-lane.js";
import { whyNot } from "./actions.js";
import { fitting, fittingLast } from "./fitting.js";
import type { CallUnderWay, ChildDetail, NodeDetail } from "./node-operations.js";
import { overloadOf } from "../../tree/node/core/overload.js";
import type { NodeParts } from "../../tree/node/node-parts.js";
import { routeRefusals } from "../../tree/node/routing/ticket-requests.js";
import { concurrencyOf } from "../../tree/node/core/handler-limits.js";

const CHILDREN_MAX = 200;
const CALLS_MAX = 50;
const ABANDONED_MAX = 20;
const ARGS_MAX = 50;
const OUTPUT_LENGTH = 2_000;
const REPORTED_BYTES_MAX = 16_384;

type Lists = "children" | "calls" | "operations" | "events";

export function detailOf(node: NodeParts, input?: unknown): NodeDetail {
  const { core, children, work } = node;
  const operations = describeHandlers(work.executor.handlers);
  const totals = { children: children.size, operations: operations.length, running: 0, queued: 0, sent: 0, unsent: 0 };
  const calls = [...callsHere(node), ...callsElsewhere(node)].filter(({ state }) => ++totals[state] <= CALLS_MAX);
  const refused = routeRefusals.get(core);
  const refusals = refused && {
    routeRefusals: fittingLast([...refused.values()], core.maxBodyBytes() / 5),
  };
  const links = listedLinks(node);
  const overload = overloadOf(core);
  const rejected = rejectedChildrenOf(core);
  const bare = {
    ...conditionOf(node),
    ...refusals,
    ...abandonedOf(node),
    ...(overload && { overload }),
    ...(rejected && { rejected: { ...rejected, latest: fittingLast(rejected.latest, core.maxBodyBytes() / 5) } }),
    ...programsOf(node, links),
    ...reportedOf(node, propertyOf(input, "reportedOf")),
    totals,
    children: [],
    calls: [],
    operations: [],
    events: [],
  };
  const shareBytes = (core.maxBodyBytes() - encodePayload(bare, "result").length) / 4;
  return {
    ...bare,
    children: fitting(
      links.map((link) => childOf(node, link)),
      shareBytes,
    ),
    calls: fitting(calls, shareBytes),
    operations: fitting(operations, shareBytes),
    events: fittingLast(lastEventsOf(core), shareBytes),
  };
}

function conditionOf(node: NodeParts): Omit<NodeDetail, Lists | "totals"> {
  const { core, coordinator, work } = node;
  const { clock, version, supervision } = core.options;
  const concurrency = concurrencyOf(core);
  const { state, reasons, failure } = coordinator;
  const { machineState, trouble } = node.reporter.present;
  return {
    path: core.path,
    state,
    reasons,
    failure: failure && sendableText(failure),
    epoch: formatEpoch(core.epoch),
    version,
    atMs: Math.floor(clock.wallNow()),
    process: { hostname: sendableText(hostname()), pid: process.pid },
    enteredAtMs: Math.floor(clock.wallNow() - coordinator.inStateMs),
    draining: work.executor.isDraining,
    hold: work.executor.hold,
    concurrency: concurrency === Infinity ? null : concurrency,
    pool: node.pool !== undefined,
    strategy: supervision.strategy,
    whyNot: whyNot(node),
    ...(core.isAutonomous && { autonomous: true }),
    ...(machineState && { machineState }),
    ...(trouble && { trouble }),
  };
}

/** `id` is that of a child, or empty for the node itself. */
function reportedOf({ core, children, reporter }: NodeParts, id: unknown): Pick<NodeDetail, "reported"> {
  if (typeof id !== "string") return {};
  const own = reporter.reported?.state ?? UNDEFINED_PAYLOAD;
  const value = id === "" ? decodePayload(own, "state") : children.get(id)?.reported;
  if (value === undefined) return {};
  const bytes = encodePayload(value, "state").length;
  const isShown = core.options.revealPayloads && bytes <= Math.min(REPORTED_BYTES_MAX, core.maxBodyBytes() / 5);
  return { reported: isShown ? { bytes, value } : { bytes } };
}

function abandonedOf({ core }: NodeParts): Pick<NodeDetail, "abandoned"> {
  const handlers = abandonedHandlersOf(core);
  if (handlers.length === 0) return {};
  const listed = handlers
    .slice(0, ABANDONED_MAX)
    .map(({ kind, name, id }) => ({ kind, name: sendableText(name), id: sendableText(id) }));
  return { abandoned: { count: handlers.length, oldest: fitting(listed, core.maxBodyBytes() / 5) } };
}

function programsOf({ core, owned }: NodeParts, links: readonly ChildLink[]): Pick<NodeDetail, "programs"> {
  const programs = links.flatMap(({ id, path }) => {
    const info = owned.has(id) ? owned.supervision.processOf(id) : undefined;
    if (info === undefined) return [];
    return { path, name: sendableText(info.name), pid: info.pid, ...(core.options.revealPayloads && payloadsOf(info)) };
  });
  return programs.length === 0 ? {} : { programs: fitting(programs, core.maxBodyBytes() / 5) };
}

function payloadsOf({
  args,
  lastLines,
}: ProcessInfo): Pick<NonNullable<NodeDetail["programs"]>[number], "args" | "output"> {
  const lines = lastLines?.();
  return {
    args: args.slice(0, ARGS_MAX).map((each) => sendableText(each)),
    ...(lines && { output: { stdout: endOf(lines.stdout), stderr: endOf(lines.stderr) } }),
  };
}

/** The round trip replaces a character that was cut in half, which could not be sent. */
function endOf(text: string): string {
  return Buffer.from(text.slice(-OUTPUT_LENGTH)).toString();
}

function listedLinks(node: NodeParts): ChildLink[] {
  const links = [...node.children.all()].toSorted((a, b) => Number(a.state === "alive") - Number(b.state === "alive"));
  return links.slice(0, CHILDREN_MAX);
}

function childOf({ owned, operations }: NodeParts, link: ChildLink): ChildDetail {
  const problem = owned.singletons?.roleOf(link.id) === "standby" ? "" : sendableText(link.absence);
  const child = { path: link.path, link: link.state, critical: link.critical, problem };
  if (!owned.has(link.id)) return { ...child, supervision: null };
  const { state, restart, generation, restartsLeft } = operations.info(link.id);
  return { ...child, supervision: { state, restart, generation, restartsLeft } };
}

function callsHere({ core, work }: NodeParts): CallUnderWay[] {
  return [...work.executor.underWay, ...work.requesting.underWay].map((call) => ({
    id: call.id,
    name: call.name,
    state: call.state === "running" ? "running" : "queued",
    peer: (call.origin === null ? core.commander : call.origin.caller) ?? "",
    ...(call.remainingMs() === Infinity
      ? { remainingMs: 0, isStream: true }
      : { remainingMs: Math.round(call.remainingMs()) }),
  }));
}

function* callsElsewhere({ core, children, work }: NodeParts): Iterable<CallUnderWay> {
  const nowMs = core.now();
  for (const entry of work.requests.calls.underWay) {
    if (!isBuiltIn(entry.call.content.name)) yield outgoing(entry, entry.call.target || (core.parentPath ?? ""), nowMs);
  }
  for (const link of children.all()) {
    for (const { call } of link.pool?.waiting ?? []) yield outgoing({ call, state: "queued" }, link.path, nowMs);
    for (const entry of link.pending > 0 ? link.calls.underWay : []) {
      yield outgoing(entry, entry.call.target === "" ? link.path : `${link.path}.${entry.call.target}`, nowMs);
    }
  }
}

function outgoing({ call, state }: Pick<CallEntry, "call" | "state">, peer: string, nowMs: number): CallUnderWay {
  const { name, deadlineAtMs } = call.content;
  const remainingMs = Math.max(0, Math.round(deadlineAtMs - nowMs));
  return { id: call.id, name, state: state === "queued" ? "unsent" : "sent", peer, remainingMs };
}
