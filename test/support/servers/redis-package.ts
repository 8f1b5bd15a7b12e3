import type { DebianPackage } from "./debian-package.js";

/** Tests and benchmarks share one unpacked copy, so both must ask for the same programs. */
export const REDIS: DebianPackage = {
  name: "redis-server",
  companions: "redis-tools",
  programs: ["usr/bin/redis-server", "usr/bin/redis-cli"],
};
