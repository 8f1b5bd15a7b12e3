/** Services wait for their host without end; people do not. */
import { WaitTimeoutError } from "../errors.js";
import type { Client } from "../node/client.js";
import { Deadline } from "../async/deadline.js";
import type { Source } from "./source.js";

/** Ends the wait, not the work. @throws WaitTimeoutError, the signal's reason */
export function inTime<Value>(source: Source, what: string, answer: Promise<Value>): Promise<Value> {
  const { endpoint, within } = source;
  const timedOut = (): Error => new WaitTimeoutError(what, within.timeoutMs, whyLate(source));
  const deadline = new Deadline({ clock: endpoint.clock, ...within, timedOut });
  return deadline.race(answer).finally(() => deadline.close());
}

export function whyLate({ endpoint, root }: Source): string {
  const isCutOff = (endpoint as Partial<Client>).connected === false;
  return isCutOff ? `the root ${root} cannot be reached` : `is the root ${root} running, and can it reach its log?`;
}
