/** What operators do to a node itself. Each action answers with its effect, or with why it has none, and is recorded either way. */
import type { BuiltInContext } from "../../tree/node/routing/built-in-lane.js";
import type { NodeAction, NodeActionInput, NodeActionResult } from "./node-operations.js";
import { recordAction, toActionInput } from "./record.js";
import type { NodeParts } from "../../tree/node/node-parts.js";

/** A restart is the parent's. */
type OwnAction = Exclude<NodeAction, "restart">;

export const NOT_SUPERVISED = "no supervisor started it: restart its process where it was started";

/** What ends a drain, as a clause. */
export function drainEnd(isSupervised: boolean): string {
  return isSupervised ? "until it is restarted" : "until its process is restarted, because no supervisor started it";
}

/** For each action, why it would do nothing now; empty if it would. */
export function whyNot(node: NodeParts): Record<NodeAction, string> {
  const { coordinator, children, uplink, work } = node;
  const { hold, isDraining } = work.executor;
  const stopping = when(node.phase !== "running", "it is stopping");
  const takesNothing =
    stopping ||
    when(node.pool !== undefined, "a pool runs no handlers: act on its members") ||
    when(isDraining, "it drains, until it is restarted");
  const isWhole =
    coordinator.state === "SYNCHRONIZED" && [...children.all()].every((link) => link.isOpen || !link.wanted);
  return {
    recover:
      stopping ||
      when(isWhole, "it is SYNCHRONIZED, and no child is missing") ||
      when(coordinator.state === "FAILED", "it is still cleaning up after its failure"),
    drain:
      takesNothing ||
      when(uplink === null, "the root would refuse the calls of the services for good: hold it instead"),
    hold: takesNothing || when(hold !== null, `${hold?.by} holds it already`),
    release: when(hold === null, takesNothing || "it is not held"),
    restart: stopping || when(uplink?.isOwned !== true, NOT_SUPERVISED),
  };
}

function when(isSo: boolean, why: string): string {
  return isSo ? why : "";
}

/** Each returns its effect, for people. */
const EFFECTS: Readonly<Record<OwnAction, (node: NodeParts, who: Required<NodeActionInput>) => string>> = {
  recover({ coordinator, children }) {
    const { state } = coordinator;
    if (state === "DISCONNECTED" || state === "DEGRADED") coordinator.send({ type: "recovery.requested" });
    else children.voice.probe();
    return state === "DISCONNECTED" ? "it tries again now" : "it has called its missing children again";
  },
  drain({ rest, work, uplink }) {
    void rest.drain();
    const until = drainEnd(uplink?.isOwned === true);
    if (!work.executor.isDraining) return `it lets its actors' promises finish, and then refuses new calls ${until}`;
    return `it refuses new calls ${until}; ${work.executor.size} left to finish`;
  },
  hold({ core, work, reporter }, who) {
    work.executor.beginHold({ ...who, atMs: Math.floor(core.options.clock.wallNow()) });
    reporter.send({ sequenced: true });
    return `it starts no command until it is released; ${work.executor.running} still running`;
  },
  release({ work, reporter }) {
    const { queued } = work.executor;
    work.executor.release();
    reporter.send({ sequenced: true });
    if (work.executor.isDraining) return "it is not held any more, but drains until it is restarted";
    return `it starts commands again; ${queued} had waited`;
  },
};

/** @throws InvalidOptionError */
export function act(action: OwnAction, node: NodeParts, input: unknown, { caller }: BuiltInContext): NodeActionResult {
  const { path } = node.core;
  const who = toActionInput(input);
  const why = whyNot(node)[action];
  const result = { done: why === "", text: why || EFFECTS[action](node, who) };
  recordAction(node, { action, target: path, path, ...who, ...result }, caller);
  return result;
}
