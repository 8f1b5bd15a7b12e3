/** Parses the `servers` option into addresses and credentials, so that only addresses reach messages and logs. */
import { InvalidOptionError } from "../../base/errors.js";
import { connectionPlaceholder } from "./transport.js";

export interface Server {
  /** Scheme, host and port. */
  readonly address: string;
  readonly credentials: { readonly user: string; readonly pass: string } | { readonly token: string } | null;
}

const RULE = "an address such as nats://127.0.0.1:4222, or several";

/** The credentials reach to the last `@`: people paste passwords without percent-encoding them. */
const PARTS = /^(?<scheme>[a-z]+:\/\/)?(?:(?<userInfo>.*)@)?(?<host>[^/?#]*)/is;

/** A name or an IPv6 address in brackets, each with an optional port; or a bare IPv6 address. */
const HOST = /^(?:(?:[^\s:[\]]+|\[[^\s\]]+\])(?::\d*)?|[\da-f]*:[\da-f]*:[\da-f:.]*)$/i;

/** Accepts one address, an array, or addresses separated by commas. @throws InvalidOptionError */
export function parseServers(servers: unknown): readonly Server[] {
  const texts: unknown[] = Array.isArray(servers) ? servers : [servers];
  const parsed = texts.every((text) => typeof text === "string") ? texts.flatMap(split).map(parseServer) : [];
  if (parsed.length === 0) throw new InvalidOptionError("servers", connectionPlaceholder(servers), RULE);
  return parsed;
}

/** Returns the addresses without their credentials. @throws InvalidOptionError */
export function addressesOf(servers: string | readonly string[]): string[] {
  return parseServers(servers).map(({ address }) => address);
}

function split(text: string): readonly string[] {
  return text
    .split(/[,\s](?=[a-z]+:\/\/)/i)
    .flatMap(splitAtCommas)
    .map((each) => each.trim())
    .filter((each) => each !== "");
}

/** A comma before an `@` is part of a password, unless it follows a port. */
function splitAtCommas(text: string): readonly string[] {
  const credentialsEnd = text.lastIndexOf("@");
  const comma = [...text.matchAll(/,/g)].find(
    ({ index }) => index > credentialsEnd || /:\d+\s*$/.test(text.slice(0, index)),
  );
  return comma === undefined ? [text] : [text.slice(0, comma.index), ...splitAtCommas(text.slice(comma.index + 1))];
}

function parseServer(text: string): Server {
  const { scheme = "", userInfo, host = "" } = PARTS.exec(text)?.groups ?? {};
  // What follows the colon may be a password whose "@host" is missing.
  if (!HOST.test(host)) throw new InvalidOptionError("servers", scheme + host.replace(/[:\s].*/s, ":…"), RULE);
  return { address: scheme + host, credentials: userInfo === undefined ? null : credentialsOf(userInfo) };
}

function credentialsOf(userInfo: string): Server["credentials"] {
  const colon = userInfo.indexOf(":");
  if (colon === -1) return { token: decoded(userInfo) };
  return { user: decoded(userInfo.slice(0, colon)), pass: decoded(userInfo.slice(colon + 1)) };
}

/** Text that is not valid percent-encoding, such as "100%", is taken as it is. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
