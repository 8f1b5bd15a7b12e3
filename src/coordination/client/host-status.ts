/** Which process hosts the services, and how far its log is. */
import type { Endpoint } from "../../node-api/node.js";
import type { HostStatus } from "../host/host-contract.js";
import type { HostWaitOptions } from "./client.js";
import { perHost, type ServiceOptions } from "./per-host.js";

const clientAt = perHost((client) => client);

/**
 * How the host of a tree's services stands. Unlike the services it also answers while the host cannot reach its log.
 *
 * @throws NotHostedError, WaitTimeoutError, InvalidOptionError, the signal's reason
 * @example
 * ```ts
 * const { hostname, term, index, isSure } = await hostStatus(node, { timeoutMs: 2_000 });
 * ```
 */
export async function hostStatus(
  node: Endpoint,
  { at, ...wait }: HostWaitOptions & ServiceOptions = {},
): Promise<HostStatus> {
  return await clientAt(node, at === undefined ? {} : { at }).status(wait);
}
