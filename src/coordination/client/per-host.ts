/** One object of a service for each node and host. */
import type { Endpoint } from "../../node-api/node.js";
import { known } from "../../base/option-checks.js";
import { assertPath } from "../../tree/protocol/path.js";
import { clientOf, type ServiceClient } from "./client.js";

export interface ServiceOptions {
  /** The path of the node that hosts it. Each host has names, limits and tokens of its own. @default the root */
  readonly at?: string;
}

/** The returned function throws InvalidOptionError and InvalidPathError. */
export function perHost<Service>(create: (client: ServiceClient) => Service) {
  const services = new WeakMap<ServiceClient, Service>();
  return (node: Endpoint, options?: ServiceOptions): Service => {
    if (options !== undefined) known("options", options, ["at"]);
    if (options?.at !== undefined) assertPath("at", options.at);
    const client = clientOf(node, options?.at);
    let service = services.get(client);
    if (service === undefined) services.set(client, (service = create(client)));
    return service;
  };
}
