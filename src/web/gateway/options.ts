/** The options of `actorGateway`. */
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import { callable, delay, known, list, positiveInteger, record } from "../../base/option-checks.js";
import { namesOf } from "../../base/option-names.js";
import type { ExposedKind } from "./expose.js";

type Missing = null | undefined | false;

export interface ActorGatewayOptions<User, Kinds extends readonly ExposedKind[] = readonly ExposedKind[]> {
  /**
   * Returns the request's user, or null for a 401. It runs for every request, and again during long streams. It must not
   * read the body.
   *
   * During a stream it gets the request that opened the stream, and runs in that request's asynchronous context, so it
   * can read an `AsyncLocalStorage`.
   */
  readonly authenticate: (request: Request) => User | Missing | Promise<User | Missing>;
  /** What `expose` has returned for each kind that browsers may use. */
  readonly kinds: Kinds & readonly ExposedKind<NoInfer<User>>[];
  /**
   * The path that browsers pass to `connectActors`.
   *
   * It includes any prefix under which you mount the gateway.
   *
   * @default "/actors"
   */
  readonly basePath?: string;
  /** Returns what identifies a user, for idempotency keys, waiting events and limits. It must stay the same when a token is renewed. @default the user's `id`, or the user if it is a string */
  readonly userId?: (user: NoInfer<User>) => string;
  /**
   * The other origins whose pages may use the gateway, with cookies, such as `https://app.example.com`.
   *
   * The gateway recognizes its own origin by `Sec-Fetch-Site`, or else by comparing `Origin` with `Host`. A request
   * without `Origin` is accepted.
   *
   * @default none
   */
  readonly origins?: readonly string[];
  /** How often `authenticate` and `allow` run again for an open stream. @default 30_000 */
  readonly recheckMs?: number;
  /** How long a stream lasts at most. The page then connects again without a gap, with its current credentials. @default 60_000 */
  readonly streamAgeMaxMs?: number;
  /** How long reading a request's body, your functions and the commit may take together. @default 10_000 */
  readonly timeoutMs?: number;
  /** How long a browser may leave a stream unread before it is disconnected. @default 60_000 */
  readonly stallTimeoutMs?: number;
  /** The size limit of a request's body. @default 262_144, or more if eventBytesMax or actorsMax needs it */
  readonly bodyBytesMax?: number;
  /** The size limit of one event as JSON. @default 65_536 */
  readonly eventBytesMax?: number;
  /** How many actors one connection may watch. @default 100 */
  readonly actorsMax?: number;
  /** How many streams one user may have open on this replica. @default 50 */
  readonly connectionsMax?: number;
  /** How many events one user may send to this replica in a second. A request to create an actor counts as one. @default 100 */
  readonly eventsPerSecondMax?: number;
  /** How many actors one user may begin to watch on this replica in a second. @default 500 */
  readonly watchesPerSecondMax?: number;
  /** How much of one actor's emitted events this replica keeps for readers that are late or slow. @default 4_194_304 */
  readonly bufferBytesMax?: number;
  /** How many bytes of emitted events this replica keeps for all actors together. Beyond it, the largest buffers are shortened first. @default 67_108_864 */
  readonly totalBufferBytesMax?: number;
}

export interface GatewaySettings extends Required<Omit<ActorGatewayOptions<unknown>, "kinds" | "userId">> {
  readonly kinds: readonly ExposedKind<unknown>[];
  readonly userId: (user: unknown) => unknown;
}

const DELAYS = { recheckMs: 30_000, streamAgeMaxMs: 60_000, timeoutMs: 10_000, stallTimeoutMs: 60_000 };
const LIMITS = {
  eventBytesMax: 65_536,
  actorsMax: 100,
  connectionsMax: 50,
  eventsPerSecondMax: 100,
  watchesPerSecondMax: 500,
  bufferBytesMax: 4_194_304,
  totalBufferBytesMax: 67_108_864,
};
/** Room for one actor in a request to watch. */
const TARGET_BYTES = 512;
const OTHERS = ["authenticate", "kinds", "basePath", "userId", "origins", "bodyBytesMax"] as const;

/** @throws InvalidOptionError */
export function resolveGatewayOptions(options: ActorGatewayOptions<unknown>): GatewaySettings {
  known("options", record("options", options), [...OTHERS, ...namesOf(DELAYS), ...namesOf(LIMITS)]);
  const limits = resolveNumbers(LIMITS, options, positiveInteger);
  const bodyBytesMax = Math.max(262_144, 2 * limits.eventBytesMax, TARGET_BYTES * limits.actorsMax);
  return {
    ...resolveNumbers(DELAYS, options, delay),
    ...limits,
    bodyBytesMax: positiveInteger("bodyBytesMax", options.bodyBytesMax ?? bodyBytesMax),
    authenticate: callable("authenticate", options.authenticate),
    userId: callable("userId", options.userId ?? defaultUserId),
    kinds: checkKinds(options.kinds),
    basePath: checkBasePath(options.basePath ?? "/actors"),
    origins: list("origins", options.origins ?? []).map(checkOrigin),
  };
}

function resolveNumbers<Name extends string>(
  defaults: Readonly<Record<Name, number>>,
  options: Readonly<Partial<Record<NoInfer<Name>, number>>>,
  check: (option: string, value: number) => number,
): Record<Name, number> {
  const names = Object.keys(defaults) as Name[];
  const entries = names.map((name) => [name, check(name, options[name] ?? defaults[name])]);
  return Object.fromEntries(entries) as Record<Name, number>;
}

function defaultUserId(user: unknown): unknown {
  return typeof user === "object" ? propertyOf(user, "id") : user;
}

function checkKinds(kinds: readonly ExposedKind<unknown>[]): readonly ExposedKind<unknown>[] {
  return list("kinds", kinds).map((exposed, place) => {
    const option = `kinds[${place}]`;
    if (propertyOf(exposed, "exposure") === undefined) {
      throw new InvalidOptionError(option, exposed, "the result of expose(kind, options)");
    }
    const { name } = exposed.kind;
    if (kinds.findIndex(({ kind }) => kind.name === name) === place) return exposed;
    throw new InvalidOptionError(option, name, "a kind that is exposed only once");
  });
}

function checkBasePath(path: string): string {
  if (typeof path === "string" && /^(?:\/[\w.~-]+)*\/?$/.test(path)) return path.replace(/\/$/, "");
  throw new InvalidOptionError("basePath", path, 'a path such as "/actors"');
}

function checkOrigin(origin: string, place: number): string {
  if (typeof origin === "string" && /^[a-z][a-z\d+.-]*:\/\/[^/*?#@\sA-Z]+$/.test(origin)) return origin;
  const rule = "an origin in lower case, without a path or a wildcard, such as https://app.example.com";
  throw new InvalidOptionError(`origins[${place}]`, origin, rule);
}
