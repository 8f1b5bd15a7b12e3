/** Which of the things that a node sees are incidents. A parent tells of its children; only a root tells of itself. */
import { isAvailableState } from "../../../machines/node/available.js";
import { isFailure } from "../../../machines/supervision/supervised-child.js";
import type { SupervisionDecision } from "../../../machines/supervision/supervision.js";
import type { Incident, IncidentKind } from "../incident.js";
import type { ChildLink } from "../../tree/node/children/child-link.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { StateChange } from "../../tree/node/core/events.js";
import type { OperatedNode } from "./operated-node.js";

type Subject = ChildLink | NodeCore;

/** Of a child that the node starts itself, the supervisor's decision tells more than the end of its link. */
export function witnessLink(node: OperatedNode, link: ChildLink): void {
  if (link.succession.displaced !== null) witnessFencing(node, link);
  if (link.state === "alive") return recovered(node, link);
  if (node.owned.has(link.id)) return;
  if (link.state === "dead") troubled(node, link, "loss", `lost: ${link.endedWhy}`);
  if (link.state === "failed") troubled(node, link, "failure", `failed: ${link.endedWhy}`);
}

export function witnessFencing(node: OperatedNode, { path }: ChildLink): void {
  node.needIncidents().note("fencing", path, "a newer process has taken its path, and the older one is fenced");
}

export function witnessDecision(node: OperatedNode, link: ChildLink, decided: SupervisionDecision): void {
  const { decision, reason, exit, delayMs } = decided;
  if (decision === "cooling" && node.owned.isSingleton(link.id)) {
    troubled(node, link, "restart", `restarts on a standby, or here after its cooldown: ${reason}`);
  } else if (decision === "restarting" || decision === "cooling") {
    const renewal = node.incidents?.renewals.get(link);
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

export function witnessRootState(root: OperatedNode, { state, failure }: StateChange): void {
  if (state === "FAILED") troubled(root, root.core, "failure", `failed: ${failure}`);
  if (isAvailableState(state)) recovered(root, root.core);
}

export function witnessRootConnection(root: OperatedNode, { connected }: { readonly connected: boolean }): void {
  if (connected) root.needIncidents().note("recovery", root.core.path, "its transport is connected again");
  else root.needIncidents().note("outage", root.core.path, "its transport is disconnected");
}

function troubled(
  node: OperatedNode,
  subject: Subject,
  kind: IncidentKind,
  text: string,
  who?: Pick<Incident, "by" | "caller">,
): void {
  const incidents = node.needIncidents();
  incidents.troubled.add(subject);
  incidents.note(kind, subject.path, text, who);
}

function recovered({ incidents }: OperatedNode, subject: Subject): void {
  if (incidents?.troubled.delete(subject) === true) incidents.note("recovery", subject.path, "ready again");
}
