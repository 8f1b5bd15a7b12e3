/** What the invocations of one kind share on a host, across its shards. */
import type { Marker } from "../../../../machines/actors/interruptions.js";
import type { Clock } from "../../../base/time/clock.js";
import type { WorkGate } from "../../../node-api/replica-life.js";
import type { ActorKind } from "../../kind/actor-kind.js";
import { Isolation } from "./isolation.js";
import { PromiseSlots } from "./promise-slots.js";
import { TrustedInvocations } from "./trusted-invocations.js";
import type { ReplicaContext } from "../../../node-api/replica-context.js";

/** The node of a host. */
export interface HostLife {
  /** Differs between processes. */
  readonly boot: string;
  /** True once an orderly stop has begun. Calls through the node may then fail. */
  readonly isLeaving: boolean;
  readonly isOver: boolean;
  readonly replica?: ReplicaContext | null;
}

export interface InvocationHost extends Marker {
  readonly life: HostLife;
  /** Shared by all kinds of the node. */
  readonly isolation: Isolation;
  readonly trusted: TrustedInvocations;
  /** Null without `promisesMax`. */
  readonly slots: PromiseSlots | null;
  /** Holds invocations back while a replica starts. Other nodes have none. */
  readonly gate?: WorkGate | undefined;
  /** Whether no other host of the kind serves. */
  readonly isAlone?: () => boolean;
  /** The date at which the host began to run users' work. */
  readonly servingSinceMs?: () => number;
}

const isolations = new WeakMap<HostLife, Isolation>();

export function invocationHost({ settings }: ActorKind, clock: Clock, life: HostLife): InvocationHost {
  const { interruptionsMax, promisesMax } = settings;
  const isolation = isolations.get(life) ?? new Isolation(clock);
  isolations.set(life, isolation);
  const slots = promisesMax === Infinity ? null : new PromiseSlots(clock, promisesMax);
  const trusted = new TrustedInvocations();
  const isOnFolder = life.replica?.isOnFolder ?? false;
  return { host: life.boot, interruptionsMax, isOnFolder, life, isolation, trusted, slots };
}
