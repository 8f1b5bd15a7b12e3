/** Connects the evidence of other replicas' deaths to this replica's storage, election and workflow runs. */
import { codeOf } from "../../base/mishaps.js";
import { DeathEvidence } from "../../tree/node/core/death-evidence.js";
import type { Node } from "../../node-api/node.js";
import { contract, operation } from "../../tree/node/options/contract.js";
import type { StateManager } from "../../workflows/state/state-manager.js";
import type { AppStorage } from "../storage/app-storage.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { replicaContract, type Succession } from "./succession.js";
import { timeoutsOf } from "../options/timeouts.js";
import { runtimeOf } from "../../node-api/runtime-of.js";

/** Served by the root. */
const suspectsContract = contract("ft-suspects", 1, { look: operation<null, void>() });

const ALERTING = { timeoutMs: 500, urgent: true } as const;

/** Rejections of a ping that come from a living replica. */
const SIGNS_OF_LIFE: ReadonlySet<string> = new Set(["DRAINING", "UNKNOWN_COMMAND", "FORBIDDEN"]);

/** Watches until the signal aborts. Returns null for a storage that names no suspects. */
export function watchDeaths(
  member: Node,
  { findSuspects, transport, workflows }: AppStorage,
  succession: Succession | null,
  { clock, failoverMs }: ResolvedAppOptions,
  signal: AbortSignal,
): DeathEvidence | null {
  if (findSuspects === undefined || succession === null) return null;
  const isSilent = async (path: string, timeoutMs: number): Promise<boolean> => {
    if (!transport.connected) return false;
    try {
      await member.call(path, replicaContract.restingForMs, null, { timeoutMs, urgent: true });
      return false;
    } catch (error) {
      return transport.connected && !SIGNS_OF_LIFE.has(codeOf(error));
    }
  };
  const alertRoot = (): void => void askRootToLook(member);
  const deaths = new DeathEvidence({ clock, signal, failoverMs, findSuspects, isSilent, alertRoot });
  deaths.attach(runtimeOf(member).core);
  deaths.listen(({ path, evidence }) => {
    succession.checkLog();
    // After a failure, the runs wait for their lease.
    if (evidence === "exited" && workflows !== undefined) releaseRuns(workflows, path).catch(() => {}); // EV3
  });
  deaths.look();
  return deaths;
}

/** Returns the `silenceMs` of the candidate with this id if it has probably died, and else null. */
export function suspicionOf(id: string, deaths: DeathEvidence | null, succession: Succession | null): number | null {
  const verdict = succession === null ? undefined : deaths?.verdictOn(succession.pathOf(id));
  return verdict === undefined ? null : timeoutsOf(verdict).silenceMs; // EV1
}

/** Lets a candidate for the root use the evidence of its replica. */
export function shareWithRoot(deaths: DeathEvidence, root: Node): void {
  deaths.attach(runtimeOf(root).core);
  root.serve(suspectsContract, { look: () => deaths.look() });
}

async function askRootToLook(member: Node): Promise<void> {
  try {
    await member.request(suspectsContract.look, null, ALERTING);
  } catch {
    // The root also looks when its own messages go unanswered.
  }
}

async function releaseRuns(state: StateManager, path: string): Promise<void> {
  for (const { id } of await state.peers()) if (id.startsWith(`${path}@`)) await state.leave(id);
}
