/** Which of the things that a node sees are incidents. A parent tells of its children; only a root tells of itself. */
import { isAvailableState } from "../../../machines/node/available.js";
import { isFailure } from "../../../machines/supervision/supervised-child.js";
import type { SupervisionDecision } from "../../../machines/supervision/supervision.js";
import type { Incident, IncidentKind } from "../incident.js";
import type { ChildLink } from "../../tree/node/children/child-link.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { StateChange } from "../../tree/node/core/events.js";
import type { Feature, NodeParts } from "../../tree/node/node-parts.js";
import { incidentLog } from "./incidents.js";

type Subject = ChildLink | NodeCore;

export const INCIDENTS: Feature = {
  began(node) {
    if (node.isRoot) incidentLog.need(node).note("root", node.core.path, "a process has begun as the root");
  },
  stateChanged(node, change) {
    if (node.isRoot) witnessRootState(node, change);
  },
  connectionChanged(node, change) {
    if (node.isRoot) witnessRootConnection(node, change);
    incidentLog.of(node)?.tellSoon();
  },
  parentJoined: (node) => incidentLog.of(node)?.sessionOpened(),
  childChanged(node, link) {
    if (!node.ending.hasGivenUp) witnessLink(node, link);
  },
  childReplaced(node, link) {
    if (link.state !== "left") witnessFencing(node, link);
  },
  decided: witnessDecision,
  singletonTakenOver(node, id, formerReplica) {
    const text = `restarts on this replica: ${formerReplica}, which ran the singleton, has lost its lease`;
    incidentLog.need(node).note("restart", `${node.core.path}.${id}`, text);
  },
  receive(node, link, message) {
    if (link === null || message.kind !== "status.incidents") return false;
    incidentLog.need(node).receive(link, message.data);
    return true;
  },
};

/** Of a child that the node starts itself, the supervisor's decision tells more than the end of its link. */
function witnessLink(node: NodeParts, link: ChildLink): void {
  if (link.succession.displaced !== null) witnessFencing(node, link);
  if (link.state === "alive") return recovered(node, link);
  if (node.owned.has(link.id)) return;
  if (link.state === "dead") troubled(node, link, "loss", `lost: ${link.endedWhy}`);
  if (link.state === "failed") troubled(node, link, "failure", `failed: ${link.endedWhy}`);
}

function witnessFencing(node: NodeParts, { path }: ChildLink): void {
  incidentLog.need(node).note("fencing", path, "a newer process has taken its path, and the older one is fenced");
}

function witnessDecision(node: NodeParts, link: ChildLink, decided: SupervisionDecision): void {
  const { decision, reason, exit, delayMs } = decided;
  if (decision === "cooling" && node.owned.isSingleton(link.id)) {
    troubled(node, link, "restart", `restarts on a standby, or here after its cooldown: ${reason}`);
  } else if (decision === "restarting" || decision === "cooling") {
    const renewal = incidentLog.of(node)?.renewals.get(link);
    const who = renewal?.generation === decided.generation ? renewal.who : undefined;
    troubled(node, link, "restart", `restarts${delayMs ? ` in ${Math.round(delayMs)} ms` : ""}: ${reason}`, who);
  } else if (decision === "escalated") {
    troubled(node, link, "escalation", `its supervisor gives up: ${reason}`);
  } else if (decision === "killed") {
    troubled(node, link, "failure", `killed: ${reason}`);
  } else if (decision === "finished" && exit !== null && isFailure({ kind: exit, reason })) {
    troubled(node, link, "failure", `failed, and stays down: ${reason}`);
  }
}

function witnessRootState(root: NodeParts, { state, failure }: StateChange): void {
  if (state === "FAILED") troubled(root, root.core, "failure", `failed: ${failure}`);
  if (isAvailableState(state)) recovered(root, root.core);
}

function witnessRootConnection(root: NodeParts, { connected }: { readonly connected: boolean }): void {
  if (connected) incidentLog.need(root).note("recovery", root.core.path, "its transport is connected again");
  else incidentLog.need(root).note("outage", root.core.path, "its transport is disconnected");
}

function troubled(
  node: NodeParts,
  subject: Subject,
  kind: IncidentKind,
  text: string,
  who?: Pick<Incident, "by" | "caller">,
): void {
  const known = incidentLog.need(node);
  known.troubled.add(subject);
  known.note(kind, subject.path, text, who);
}

function recovered(node: NodeParts, subject: Subject): void {
  const known = incidentLog.of(node);
  if (known?.troubled.delete(subject) === true) known.note("recovery", subject.path, "ready again");
}
