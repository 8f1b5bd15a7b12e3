/** An HTTP server refuses what a former holder of a lock sends. */
import { callable, known, positiveInteger } from "../../base/option-checks.js";
import { LinkedMap } from "../../base/linked-map.js";

/** The header in which a caller sends its fencing token. */
export const TOKEN_HEADER = "fencing-token";

/** What is needed of a request: node:http, Express and Fastify's raw ones fit. */
export interface RequestLike {
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
}

export interface ResponseLike {
  statusCode: number;
  end(text: string): unknown;
}

export interface GuardRequestsOptions<Request> {
  /** Names what the request writes; undefined for one that needs no token. */
  readonly nameOf: (request: Request) => string | undefined;
  /** Names that are remembered; beyond that the one that was written longest ago is forgotten. @default 100_000 */
  readonly namesMax?: number;
}

/**
 * Calls the handler only if no request with a later token came for the same name; others are answered 412, those without a token 428.
 * A handler that waits, as for the body, asks its third argument `isLatest()` again just before it writes.
 *
 * The tokens are remembered by this process: where several answer, or after a restart, let the database decide, see `guardTransaction`.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const nameOf = ({ method, url }: IncomingMessage) => (method === "GET" ? undefined : url);
 * const server = createServer(guardRequests({ nameOf }, (_, response: ServerResponse) => response.end("done")));
 * ```
 */
export function guardRequests<Request extends RequestLike, Response extends ResponseLike>(
  options: GuardRequestsOptions<Request>,
  handler: (request: Request, response: Response, isLatest: () => boolean) => unknown,
): (request: Request, response: Response) => unknown {
  known("options", options, ["nameOf", "namesMax"]);
  const { nameOf, namesMax = 100_000 } = options;
  callable("options.nameOf", nameOf);
  positiveInteger("options.namesMax", namesMax);
  const latest = new LinkedMap<string, { readonly name: string; readonly token: number }>();
  const pass = (name: string, token: number): boolean => {
    if (!Number.isSafeInteger(token) || token < (latest.get(name)?.token ?? 0)) return false;
    latest.delete(name);
    latest.set(name, { name, token });
    const oldest = latest.first;
    if (oldest !== undefined && latest.size > namesMax) latest.delete(oldest.name);
    return true;
  };
  return (request, response) => {
    const name = nameOf(request);
    const token = Number(String(request.headers[TOKEN_HEADER]) || Number.NaN);
    const isLatest = (): boolean => name === undefined || pass(name, token);
    if (isLatest()) return handler(request, response, isLatest);
    const isMissing = !Number.isSafeInteger(token);
    response.statusCode = isMissing ? 428 : 412;
    return response.end(isMissing ? `the header ${TOKEN_HEADER} is missing` : `a later holder has written ${name}`);
  };
}
