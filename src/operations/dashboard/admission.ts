/** Who sent a request, and what that person may do. */
import type { IncomingMessage } from "node:http";
import { surfaceOnce } from "../../base/mishaps.js";
import { known, record } from "../../base/option-checks.js";
import { text } from "../../coordination/client/request-checks.js";
import { Guard, Refusal } from "./guard.js";
import { checkOptions, type DashboardOptions, type ResolvedRights, resolveRights } from "./options.js";
import { TOKEN_HEADER } from "./wire.js";

export interface Visitor extends ResolvedRights {
  readonly who: string;
}

export class Admission {
  readonly guard: Guard;
  readonly #needsToken: boolean;
  readonly #rights: ResolvedRights;
  readonly #authorize: NonNullable<DashboardOptions["authorize"]>;
  readonly #complain = surfaceOnce("the dashboard's authorize");

  /** @throws InvalidOptionError */
  constructor(options: DashboardOptions) {
    checkOptions(options);
    this.guard = new Guard(options);
    this.#needsToken = options.authorize === undefined || options.token !== undefined;
    this.#rights = resolveRights(options);
    this.#authorize = options.authorize ?? (({ socket }) => ({ who: `token holder at ${socket.remoteAddress}` }));
  }

  /** The token goes into the fragment, which browsers send to no server and no log. */
  link(url: string): string {
    return this.#needsToken ? `${url}#/?token=${encodeURIComponent(this.guard.token)}` : url;
  }

  /** @throws Refusal */
  async admit(request: IncomingMessage): Promise<Visitor> {
    // An image or a link of another site comes with the person's cookies, and without an Origin.
    if (/^(?:cross|same)-site$/.test(String(request.headers["sec-fetch-site"])))
      throw new Refusal(403, "requests from other sites are not allowed");
    if (this.#needsToken) this.guard.checkToken(request.headers[TOKEN_HEADER]);
    const visitor = await this.#visitorOf(request).catch((error: unknown) => {
      this.#complain(error);
      throw new Refusal(500, "authorize has failed; the server's warnings say why");
    });
    if (visitor === null) throw new Refusal(403, "you are not allowed to see this dashboard; are you signed in?");
    return visitor;
  }

  async #visitorOf(request: IncomingMessage): Promise<Visitor | null> {
    const access = await this.#authorize(request);
    if (!access) return null;
    known("access", record("access", access), ["who", "allowActions", "payloads"]);
    return { who: text("access.who", access.who), ...resolveRights(access, this.#rights) };
  }
}
