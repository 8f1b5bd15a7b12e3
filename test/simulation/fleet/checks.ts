/** Checks that several scenarios share. */
import { lastToken } from "../../../src/tree/protocol/path.js";
import { type Fleet, isRunning, type Member } from "./fleet.js";
import { childrenOf, isWithin } from "./plan.js";

/** A node notices a silent peer within this time, so a subtree that looks whole for so long is whole. */
export const STABLE_MS = 12_000;

/** Yields what keeps a subtree from being whole. Unless `top` is the root, it is expected to be cut off. */
export function* defectsOf(fleet: Fleet, top: string): Generator<string> {
  for (const { path, kind } of fleet.plans) {
    if (kind === "pool" || !isWithin(path, top)) continue;
    const members = fleet.at(path);
    if (members.length !== 1) yield `${members.length} nodes run at ${path}`;
    const expected = path === top && top !== "hq" ? "DEGRADED" : "SYNCHRONIZED";
    for (const { node, name } of members) {
      if (node.state !== expected || !node.health.ready) yield `${name} is ${node.state} ${node.health.why}`;
      for (const child of childrenOf(fleet.plans, path))
        if (node.child(lastToken(child.path))?.link !== "alive") yield `${name} misses ${child.path}`;
    }
  }
}

/** Returns a check that the present members of the site's subtree still run, and that the site has kept its epoch. */
export function expectUntouched(fleet: Fleet, site: Member): () => void {
  const members = fleet.within(site.plan.path);
  const { epoch } = site.node;
  return () => {
    for (const member of members)
      if (!isRunning(member)) fleet.history.breaks("restarts-nothing", `${member.name} has ended`);
    if (site.node.epoch !== epoch) fleet.history.breaks("two-epochs", `${site.name} has changed its epoch`);
  };
}
