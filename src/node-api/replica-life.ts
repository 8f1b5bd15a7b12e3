/** What the layers below an application know about the life of the replica that a node is. `app/replica/lifecycle.ts` leads it. */

export const REPLICA_PHASES = ["joining", "starting", "serving", "draining", "stopping", "ended"] as const;

export type ReplicaPhase = (typeof REPLICA_PHASES)[number];

/** Holds back one kind of users' work while the replica starts. */
export interface WorkGate {
  readonly isOpen: boolean;
  /** Calls the listener when the gate opens. Returns a function that unregisters. */
  onOpen(listener: () => void): () => void;
  /** As `onOpen`, for work that waits at the gate. */
  wait(resume: () => void): () => void;
  /** Runs work that has passed the gate. */
  run<Result>(work: () => Result): Result;
}

export interface ReplicaLife {
  readonly phase: ReplicaPhase;
  /** Whether the replica drains or stops, and so takes nothing new that another replica can take. */
  readonly isLeaving: boolean;
  readonly invocations: WorkGate;
  /** Of task handlers and step executors. */
  readonly handlers: WorkGate;
  /** Calls the listener in each new phase. Returns a function that unregisters. */
  onPhase(listener: () => void): () => void;
  /** Reports that the process has had the signal to end. */
  signalled(): void;
}
