/**
 * Sends a write once the node's earlier watches have begun. A watch's request may be lost and repeated, so the write
 * waits for it in the lease's queue, where nothing overtakes the write.
 *
 * If the lease is lost meanwhile, the write was never sent, and waits again under the next lease. That does not apply to
 * a lease with a lock, a candidacy or a claim, because the next holder would have missed the write.
 */
import type { ServiceClient } from "../client/client.js";
import type { ProposeOptions } from "../client/proposals.js";
import type { UsedLease } from "../client/used-lease.js";
import type { Asked, Outcome } from "../host/host-contract.js";

export interface HeldWrite {
  readonly asked: Asked;
  readonly options: ProposeOptions;
  /** Resolves when the earlier watches have begun or ended. */
  readonly opened: Promise<unknown>;
}

export interface DecidedWrite {
  readonly lease: UsedLease;
  readonly outcome: Outcome;
}

/** @throws what `UsedLease.propose` throws */
export async function sendHeldWrite(client: ServiceClient, write: HeldWrite): Promise<DecidedWrite> {
  const lease = await client.leaseToWrite();
  let again: Promise<DecidedWrite> | undefined;
  const mayWaitAgain = !lease.hasHolders;
  // A listener runs at the moment of the loss, so the write asks for the next lease before any later request does.
  const forget = lease.onState((state) => {
    if (state !== "lost" || !mayWaitAgain) return;
    again = sendHeldWrite(client, write);
    again.catch(() => {});
  });
  const release = lease.holdProposals();
  const send = (): void => {
    forget();
    release();
  };
  void write.opened.then(send);
  try {
    return { lease, outcome: await lease.propose(write.asked, write.options) };
  } catch (error) {
    forget();
    if (again === undefined) throw error;
    return await again;
  }
}
