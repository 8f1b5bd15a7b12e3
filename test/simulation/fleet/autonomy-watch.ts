/** The rules for autonomous nodes that hold at every moment, whatever the scenario. */
import type { Fleet, Member } from "./fleet.js";
import { childrenOf } from "./plan.js";

export function watchAutonomy(fleet: Fleet): void {
  const grants = new Map<string, string>();
  fleet.observers.push((member) => {
    member.node.on("child.changed", ({ id, boot, epoch, state }) => {
      if (state !== "alive") return;
      const first = grants.get(boot) ?? epoch;
      grants.set(boot, first);
      if (epoch !== first) fleet.history.breaks("two-epochs", `the grant of ${id} went from ${first} to ${epoch}`);
    });
    if (member.plan.kind === "remote") watchDevice(fleet, member);
    if (member.plan.kind !== "autonomous") return;
    watchEpoch(fleet, member);
    watchEnd(fleet, member);
  });
}

function watchEpoch({ history }: Fleet, { node, name }: Member): void {
  let latest = "";
  const check = (): void => {
    const isGranted = node.epoch.includes(".");
    if (isGranted || node.epoch < latest) history.breaks("two-epochs", `${name} went from ${latest} to ${node.epoch}`);
    latest = node.epoch;
  };
  node.on("state.changed", check);
  node.on("child.changed", check);
}

/** No remote device has a second copy or a supervised parent, so only the scenario may end one. */
function watchDevice({ history, plans }: Fleet, member: Member): void {
  if (childrenOf(plans, member.plan.path).length > 0) return;
  member.node.on("node.ended", ({ reason }) => {
    if (!member.isDismissed) history.breaks("restarts-nothing", `${member.name} has ended (${reason})`);
  });
}

function watchEnd(fleet: Fleet, member: Member): void {
  member.node.on("node.ended", ({ reason }) => {
    if (member.isDismissed || fleet.at(member.plan.path).length > 0) return;
    const rule = reason === "fenced" || reason === "duplicatePath" ? "one-copy" : "outlives-ancestors";
    fleet.history.breaks(rule, `${member.name} has ended (${reason}), and no other copy runs`);
  });
}
