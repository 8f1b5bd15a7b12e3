/**
 * Decides which certificates a NATS server may present at an IP address. The pinned client checks such a certificate
 * against the name "localhost", so it rejects one for the address, and accepts one for localhost from any machine.
 */
import { isIP } from "node:net";
import { checkServerIdentity, type ConnectionOptions } from "node:tls";
import type { Address } from "./failed-attempts.js";

/** The addresses at which a connection stays on this machine. */
const LOCAL_ADDRESS = /^(?:127\.|::ffff:7f[\da-f]{2}:|0\.0\.0\.0$|::1?$)/;

export interface DialledAddress extends Address {
  /** The cluster has announced it. */
  readonly gossiped?: boolean;
}

type Identity = Pick<ConnectionOptions, "host" | "checkServerIdentity">;

/**
 * Returns the options to add to `tls` for one attempt. The certificate must have the address, or `localhost` if the
 * address is local. A cluster announces addresses, so an announced server may also have a name from `servers`.
 *
 * A user's own `checkServerIdentity` gets "localhost", because it may look up a pinned key by that name.
 */
export function identityOf(address: DialledAddress, servers: readonly string[], tls: ConnectionOptions): Identity {
  const { hostname, tlsName = "", gossiped = false } = address;
  const isGivenByName = isIP(hostname) === 0 || (tlsName !== "" && !gossiped);
  if (isGivenByName || Boolean(tls.servername)) return {};
  // Some versions of Node would pass the address instead.
  if (tls.checkServerIdentity !== undefined) return { host: tls.host ?? "localhost" };
  const names = [hostname];
  if (LOCAL_ADDRESS.test(hostname)) names.push("localhost");
  if (gossiped) names.push(...servers.map(hostOf).filter((host) => isIP(host) === 0));
  return {
    host: tls.host ?? hostname,
    checkServerIdentity: (first, certificate) => {
      const error = checkServerIdentity(first, certificate);
      if (!error) return undefined;
      return names.some((name) => name !== first && !checkServerIdentity(name, certificate)) ? undefined : error;
    },
  };
}

/** `nats://broker:4222` gives `broker`, and `[::1]:4222` gives `::1`. */
function hostOf(server: string): string {
  const address = server.replace(/^.*:\/\//, "");
  if (isIP(address) !== 0) return address;
  return address.replace(/(?::\d+)?(?:\/.*)?$/, "").replaceAll(/[[\]]/g, "");
}
