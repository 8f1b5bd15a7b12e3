/** The subject prefix under which JetStream takes requests. The log, its permissions and `doctor` all derive it here. */
import { InvalidOptionError } from "../../base/errors.js";

export interface JetStreamAddress {
  /** The JetStream domain that stores the logs, such as that of the hub behind a leaf node. @default the server's own */
  readonly domain?: string;
  /**
   * The full prefix of JetStream's API subjects, for an API that is mapped or imported. Excludes `domain`.
   *
   * The log's own subjects (`<namespace>.<tree>.log.<log>.*`), the inbox subjects and `$JS.FC.>` must still pass
   * between the process and JetStream unchanged.
   *
   * @default "$JS.API"
   */
  readonly apiPrefix?: string;
}

export const DEFAULT_API_PREFIX = "$JS.API";

const TOKEN = /^[^\s.*>]+$/;

/** Returns the prefix without a trailing dot. @throws InvalidOptionError */
export function apiPrefixOf({ domain, apiPrefix }: JetStreamAddress): string {
  if (domain !== undefined && apiPrefix !== undefined) {
    throw new InvalidOptionError("apiPrefix", apiPrefix, "left out when domain is given");
  }
  if (domain !== undefined) {
    if (typeof domain === "string" && TOKEN.test(domain)) return `$JS.${domain}.API`;
    throw new InvalidOptionError("domain", domain, "a JetStream domain, without dots, spaces or wildcards");
  }
  if (apiPrefix === undefined) return DEFAULT_API_PREFIX;
  const prefix = typeof apiPrefix === "string" ? apiPrefix.replace(/\.$/, "") : "";
  if (prefix.split(".").every((token) => TOKEN.test(token))) return prefix;
  throw new InvalidOptionError("apiPrefix", apiPrefix, "a subject without spaces or wildcards, such as $JS.hub.API");
}
