/**
 * Attaches the inputs and results that the log leaves out to one outgoing message, which saves its client a read.
 *
 * AT1. A message gets at most as many bytes as its client has offered, which is the size of its flow window. Answers in
 *      flight share that offer. The client reads the values that did not fit.
 * AT2. A message that has failed is repeated without attachments, so they never keep a task from its worker.
 */
import type { Told } from "../../machines/leases/lease-tables.js";
import type { Outcome, Proposal } from "../coordination/host/host-contract.js";
import type { ServiceAdapters } from "./service-adapter.js";

export function attachToNotices(
  adapters: ServiceAdapters,
  notices: readonly Told[],
  bytesMax: number,
): readonly Told[] {
  const budget = { freeBytes: bytesMax };
  return notices.map((told) => {
    const content = adapters.get(told.service)?.attachToNotice?.(told.content, budget);
    return content === undefined ? told : { ...told, content };
  });
}

/** `outcomes` has one for each proposal. */
export function attachToOutcomes(
  adapters: ServiceAdapters,
  outcomes: readonly Outcome[],
  proposals: readonly Proposal[],
  bytesMax: number,
): readonly Outcome[] {
  const budget = { freeBytes: bytesMax };
  return outcomes.map((outcome, place) => {
    if (outcome.status !== "answered") return outcome;
    const [, service, request] = proposals[place] as Proposal;
    const answer = adapters.get(service)?.attachToAnswer?.(outcome.answer, request, budget);
    return answer === undefined ? outcome : { ...outcome, answer };
  });
}
