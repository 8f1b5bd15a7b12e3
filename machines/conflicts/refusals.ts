/** Why a replica does not take what another one sends. */
import type { Refusal } from "../state/log-machine.js";

export type ReplicaRefusalCode = "UNKNOWN_REPLICA" | "SUPERSEDED" | "GAP" | "DUPLICATE_ACTOR";

export interface ReplicaRefusal extends Refusal {
  readonly code: ReplicaRefusalCode;
}

export function refuseStranger(name: string): ReplicaRefusal {
  const message = `${name} is none of the members: name it to all of them before it starts`;
  return { code: "UNKNOWN_REPLICA", message, details: { name } };
}

export function refuseSuperseded(name: string, incarnation: number, latest: number): ReplicaRefusal {
  const message = `incarnation ${incarnation} of ${name} has ended, ${latest} has taken its place: nothing is taken from it any more`;
  return { code: "SUPERSEDED", message, details: { name, incarnation, latest } };
}

export function refuseGap(name: string): ReplicaRefusal {
  const message = `${name} left out what an earlier life of this replica knew: send it a message, and it will send all`;
  return { code: "GAP", message, details: { name } };
}

export function refuseDuplicate(actor: string, key?: string): ReplicaRefusal {
  const what = key === undefined ? "writes that it has not made" : `two values of ${key} that have the same clock`;
  const message = `there are ${what}: two processes write as ${actor}, or one has lost its memory; give each life an incarnation of its own`;
  return { code: "DUPLICATE_ACTOR", message, details: { actor, ...(key !== undefined && { key }) } };
}
