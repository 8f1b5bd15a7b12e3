/** What can happen to one member of a fleet. */
import { ChildRunningError } from "../../../src/index.js";
import { lastToken } from "../../../src/tree/protocol/path.js";
import { type Fleet, isRunning, type Member } from "./fleet.js";
import { hasOwnMachine } from "./plan.js";

export type Fault = "crash" | "stop" | "fail" | "pause" | "disconnect" | "hold";

/** Long enough for peers to declare the member dead. */
const FAULT_MAX_MS = 25_000;

/** Injects a fault, and returns the function that ends it. Ending a crash or a stop boots the machine again. */
export function inject(fleet: Fleet, member: Member, fault: Fault): () => void {
  const { host, node, machine } = member;
  fleet.history.note(`FAULT ${fault} ${member.name}`);
  switch (fault) {
    case "pause":
      host.pause();
      return () => host.resume();
    case "disconnect":
      host.disconnect();
      return () => host.reconnect();
    case "hold":
      return fleet.network.hold(machine.name);
    case "fail":
      node.fail("a simulated fault");
      return () => {};
    default:
      return hasOwnMachine(member.plan) ? takeDown(fleet, member, fault) : restartSupervised(fleet, member, fault);
  }
}

/** Injects one of the faults for a random time. */
export async function suffer(fleet: Fleet, member: Member | undefined, faults: readonly Fault[]): Promise<void> {
  if (member === undefined || !isRunning(member)) return;
  const end = inject(fleet, member, fleet.dice.pick(faults));
  await fleet.clock.advance(fleet.dice.durationMs(FAULT_MAX_MS));
  fleet.history.note(`the fault of ${member.name} ends`);
  end();
  await fleet.clock.advance(1);
}

function takeDown(fleet: Fleet, member: Member, fault: "crash" | "stop"): () => void {
  member.isDismissed = true;
  if (fault === "crash") member.host.kill();
  else void member.node.stop();
  return () => {
    member.host.kill();
    fleet.boot(member.machine);
  };
}

function restartSupervised(fleet: Fleet, member: Member, fault: "crash" | "stop"): () => void {
  const id = lastToken(member.plan.path);
  const supervisor = fleet.parentOf(member);
  // A child stays stopped if `restartChild` fails, as it does while a declared grandchild is away.
  const restart = (): void => {
    supervisor?.node.restartChild(id).catch((error: unknown) => {
      if (!(error instanceof ChildRunningError)) supervisor.host.clock.setTimeout(restart, 1_000);
    });
  };
  if (fault === "crash" && member.plan.kind === "childProcess") member.host.kill();
  else void supervisor?.node.terminateChild(id).then(restart, restart);
  return () => {};
}
