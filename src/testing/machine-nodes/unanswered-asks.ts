/** The asks whose receivers the test does not run. They can only time out, so the report asks for their stand-ins. */
import type { HeldPost } from "../../machine-nodes/machine-probes.js";
import { PARENT_TARGET } from "../../tree/protocol/machine-events.js";
import { parentPath } from "../../tree/protocol/path.js";
import { replyToOf } from "../../tree/protocol/reply.js";
import { receiverOfAsk } from "./ask-outcomes.js";
import type { MachineTestSettings } from "./options.js";
import type { Member, RunMachines } from "./runs/run-machines.js";
import { fullPathOf } from "./sendings.js";
import { nameOf } from "./tested-machine.js";

/** Returns the open ones, as the report names them. */
export function unansweredAsksOf(machines: RunMachines, settings: MachineTestSettings): readonly string[] {
  const isAbsent = (asker: string, receiver: string): boolean => {
    if (receiver.includes("/")) return !settings.actors.some(({ kind }) => receiver.startsWith(`${kind.name}/`));
    const path = receiver === PARENT_TARGET ? (parentPath(asker) ?? asker) : fullPathOf(asker, receiver);
    return isStandIn(machines, settings, path);
  };
  return machines.active.flatMap(({ machine, node, label, prefix }) => {
    const asks = machines.asks.openOf(machine).filter((ask) => isAbsent(node.path, receiverOfAsk(ask)));
    return asks.map((ask) => (prefix === "" ? nameOf(ask) : `${label}: ${nameOf(ask)}`));
  });
}

/** Lets each stand-in take this machine's questions in silence. It has no machine, so the runtime would refuse them. */
export function keepQuestionsFromStandIns(from: Member, machines: RunMachines, settings: MachineTestSettings): void {
  const { holds } = from.machine;
  from.machine.holds = (call: HeldPost): boolean => {
    if (replyToOf(call.events[0]) === undefined || !isStandIn(machines, settings, call.to)) return holds(call);
    from.node.clock.defer(() => call.lose(1));
    return true;
  };
}

function isStandIn(machines: RunMachines, { subtree }: MachineTestSettings, path: string): boolean {
  const { own } = machines;
  const leadsToIt = ({ id }: { readonly id: string }): boolean => `${path}.`.startsWith(`${own.path}.${id}.`);
  return machines.isStandIn(path) || (!subtree && own.runtime.core.options.children.some(leadsToIt));
}
