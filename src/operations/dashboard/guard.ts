/** Keeps other web pages, and other users of the machine, away from a page that shows a tree. */
import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { isIP } from "node:net";
import { InvalidOptionError } from "../../base/errors.js";
import { list } from "../../base/option-checks.js";
import type { DashboardOptions } from "./options.js";

/** A request that is not served, with its HTTP status. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/**
 * Matches the address of one of the page's files, which hold no secret. A browser asks for the script with an `Origin`. If that
 * were rejected, the page would stay blank and could not name the missing entry of `origins`.
 */
const FILE_URL = /^[^?]*\?file=[\w.-]+&v=\w+$/;

export class Guard {
  readonly token: string;
  readonly #origins: readonly URL[];

  /** @throws InvalidOptionError */
  constructor({ token = randomBytes(24).toString("base64url"), origins = [] }: DashboardOptions = {}) {
    if (typeof token !== "string" || !/^[!-~]{16,}$/.test(token))
      throw new InvalidOptionError("token", "(not shown)", "16 or more ASCII characters without spaces");
    this.token = token;
    this.#origins = list("origins", origins).map(toOrigin);
  }

  /** Checks `Host` and `Origin`. @throws Refusal */
  checkSite({ headers, url = "" }: Pick<IncomingMessage, "headers" | "url">): void {
    const { origin, host = String(headers[":authority"] ?? "") } = headers;
    const cure = "if it is yours, add its address to the dashboard's origins";
    if (!this.#isOurs(urlOf(`http://${host}`)?.hostname ?? ""))
      throw new Refusal(403, `the host '${host}' is not allowed; ${cure}`);
    if (FILE_URL.test(url)) return;
    if (origin !== undefined && urlOf(origin)?.host !== host && !this.#origins.some((each) => each.origin === origin))
      throw new Refusal(403, `the origin '${origin}' is not allowed; ${cure}`);
  }

  /** @throws Refusal */
  checkToken(given: unknown): void {
    if (typeof given !== "string" || !timingSafeEqual(digest(given), digest(this.token)))
      throw new Refusal(401, "the token is missing or wrong; open the link that was printed at the start");
  }

  /** An attacker can point a name of his at this server (DNS rebinding), but not an IP address. */
  #isOurs(name: string): boolean {
    if (name === "localhost" || isIP(name.replaceAll(/^\[|\]$/g, "")) !== 0) return true;
    return this.#origins.some(({ hostname }) => hostname === name);
  }
}

function toOrigin(text: string, place: number): URL {
  const url = urlOf(text);
  if (url !== null && url.href === `${url.origin}/`) return url;
  throw new InvalidOptionError(`origins[${place}]`, text, "an address without a path, such as https://ops.example.com");
}

function urlOf(text: string): URL | null {
  return URL.canParse(text) ? new URL(text) : null;
}

function digest(text: string): Buffer {
  return createHash("sha256").update(text).digest();
}
