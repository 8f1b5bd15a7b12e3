/** Addresses that only this machine reaches. */
import { BlockList, isIPv6 } from "node:net";

const LOOPBACK = new BlockList();
LOOPBACK.addSubnet("127.0.0.0", 8);
LOOPBACK.addAddress("::1", "ipv6");

export function isLoopback(host: string): boolean {
  const address = host.replace(/^\[(.*)\]$/, "$1");
  return isIPv6(address) ? LOOPBACK.check(address, "ipv6") : /^(?:127\.[\d.]+|localhost)$/i.test(address);
}
