/**
 * What really happened in one run, as the simulation has recorded it. The checker reads nothing else.
 *
 * A _place_ is an address in the tree, and a _life_ is one node at a place, from its creation to its end. All members of
 * a pool share one place, and so do all copies of the singleton.
 */
export interface Place {
  readonly path: string;
  /** A `relay` has no machine. A `desk` is a child of each replica, and only sends. */
  readonly kind: "machine" | "relay" | "pool" | "singleton" | "desk";
  /** The processes in which its nodes can run. */
  readonly processes: readonly string[];
}

export interface Life {
  readonly place: string;
  readonly path: string;
  readonly process: string;
  /** This time and the next two are infinite until they have come. */
  readyMs: number;
  /** When it, or a node above it in its process, began to stop. For an abrupt end, that is `endMs`. */
  leavingMs: number;
  endMs: number;
  /** `deposed` is an abrupt end in a process that lives on, as when a singleton loses its lease. */
  end: "killed" | "deposed" | "stopped" | null;
}

export interface SentEvent {
  /** Its index among all sent events. */
  readonly id: number;
  readonly sender: Life;
  readonly target: string;
  readonly atMs: number;
}

export interface Application {
  readonly id: number;
  readonly receiver: Life;
  readonly atMs: number;
}

/** A fault that ends no node. */
export interface Disturbance {
  readonly kind: "stall" | "outage" | "partition" | "lossyLine" | "slowLine" | "slowReceiver";
  /** The processes that it hits, or the place of a slow receiver. Lossy and slow lines hit all processes. */
  readonly victims: readonly string[];
  readonly fromMs: number;
  untilMs: number;
}

/** The fields of a `machine.dropped` line. */
export interface DropFields {
  readonly path?: string;
  readonly target?: string;
  readonly type?: string;
  readonly count?: number;
  readonly unknownCount?: number;
  readonly isLowerBound?: boolean;
}

export interface DropLine extends DropFields {
  readonly level: string;
  readonly text: string;
  readonly process: string;
  readonly atMs: number;
}

export interface Truth {
  readonly commandTimeoutMs: number;
  readonly places: readonly Place[];
  readonly lives: Life[];
  readonly sent: SentEvent[];
  /** In the order in which they happened. */
  readonly applications: Application[];
  readonly disturbances: Disturbance[];
  readonly lines: DropLine[];
}

export function parentOf(path: string): string {
  return path.split(".").slice(0, -1).join(".");
}

export function isAtOrBelow(path: string, ancestor: string): boolean {
  return path === ancestor || path.startsWith(`${ancestor}.`);
}

export function describeEvent({ id, sender, target, atMs }: SentEvent): string {
  return `event ${id} from ${sender.path} to ${target}, sent at ${Math.round(atMs)}`;
}
