/** Classifies JetStream's errors: which are temporary, and what an operator can do about each. */
import { LogUnavailableError } from "../base/errors.js";
import { codeOf, propertyOf } from "../base/mishaps.js";

export interface ApiError {
  readonly code: number;
  readonly err_code: number;
  readonly description: string;
}

/** A request failed, and may succeed later without an operator. */
export class PassingFailure extends Error {
  /** The error to report if the failure persists; null to keep waiting. */
  readonly lasting: LogUnavailableError | null;

  constructor(message: string, lasting: LogUnavailableError | null = null) {
    super(message);
    this.lasting = lasting;
  }
}

export const NAME_IN_USE = 10_058;
export const NO_SUCH_STREAM = 10_059;
/** The account has limits per number of replicas, and none for this number. */
export const NO_SUCH_TIER = 10_120;
/** For the account, and for the server. */
export const NOT_ENABLED: ReadonlySet<number> = new Set([10_039, 10_076]);
/** A cluster that has just started reports this, too. */
const TOO_FEW_SERVERS = 10_005;
/** Older servers report too few servers this way. */
const TOO_FEW_RESOURCES = 10_023;
const NOT_CLUSTERED = 10_074;
const TOO_LITTLE_STORAGE = 10_047;

export const ENABLE_JETSTREAM = "start nats-server with -js, or with jetstream in its configuration";
const MORE_STORAGE = "give JetStream or the account more storage, or lower streamBytesMax of jetStreamLog()";

const REMEDIES: Readonly<Record<number, string>> = {
  10_002: MORE_STORAGE,
  10_005: "give the cluster more servers with JetStream, or ask for fewer replicas",
  10_023: MORE_STORAGE,
  10_026: "raise max_consumers of the account or stream: each process that reads the log needs one consumer",
  10_027: "raise max_streams of the account: each log needs one stream",
  10_039: "enable JetStream for this account",
  10_047: `${MORE_STORAGE}; each of its replicas counts against the account`,
  10_065: "another stream has subjects that overlap with this log's; narrow the subjects of that stream",
  10_074: "several replicas need a cluster: ask for one, or start more servers",
  10_076: ENABLE_JETSTREAM,
  10_077: "the stream has reached a limit; raise that limit",
  10_113: "give the stream a size with the option streamBytesMax of jetStreamLog()",
  10_120: "set the option replicas of jetStreamLog() to a number that the account offers",
  10_122: "lower the option streamBytesMax of jetStreamLog()",
};

/** What a healthy cluster answers while it elects a leader or restarts a server. */
const PASSING: ReadonlySet<number> = new Set([10_008, 10_009, 10_118]);

/** Why a consumer may be rejected for a while: no server to place it on, too many consumers, or a recreated stream. */
const PASSING_FOR_CONSUMERS: ReadonlySet<number> = new Set([10_012, 10_023, 10_026, NO_SUCH_STREAM]);

/**
 * Whether the server is no part of a cluster, or the account has no tier for several copies. A single server counts each
 * copy against the account's storage before it says that it has no cluster.
 */
export function offersNoCopies({ err_code: code }: ApiError, isSingleServer: boolean): boolean {
  return code === NOT_CLUSTERED || code === NO_SUCH_TIER || (code === TOO_LITTLE_STORAGE && isSingleServer);
}

/** A cluster that lacks servers for the copies may still be starting. */
export function creationFailureOf(log: string, error: ApiError, replicas: number): Error {
  const { err_code: code, description } = error;
  if (replicas === 1 || (code !== TOO_FEW_SERVERS && code !== TOO_FEW_RESOURCES)) return failureOf(log, error);
  const options = "parts.jetStream.replicas of startApp, replicas of jetStreamLog, or --replicas";
  const remedy = `its ${replicas} copies need ${replicas} servers with JetStream and free storage; start them, or ask for fewer replicas (${options})`;
  return new PassingFailure(description, new LogUnavailableError(log, description, remedy));
}

export function failureOf(log: string, { err_code: code, description }: ApiError): Error {
  if (PASSING.has(code)) return new PassingFailure(description);
  const error = new LogUnavailableError(log, description, remedyOf(code));
  return code === TOO_FEW_SERVERS ? new PassingFailure(description, error) : error;
}

export function consumerFailureOf(log: string, error: ApiError): Error {
  if (!PASSING_FOR_CONSUMERS.has(error.err_code)) return failureOf(log, error);
  return new PassingFailure(`${error.description}; ${remedyOf(error.err_code)}`);
}

function remedyOf(code: number): string {
  return REMEDIES[code] ?? "see the server's log";
}

/** Finds a permission error. Version 3 of the client has it as the cause, version 2 as a code. */
export function permissionErrorIn(error: unknown): unknown {
  return [error, propertyOf(error, "cause")].find(
    (each) => propertyOf(each, "name") === "PermissionViolationError" || codeOf(each) === "PERMISSIONS_VIOLATION",
  );
}

/** Version 3 of the client has it as the cause, under either name; version 2 as a code. */
export function isNoResponders(error: unknown): boolean {
  const name = propertyOf(propertyOf(error, "cause"), "name");
  return name === "NoResponders" || name === "NoRespondersError" || codeOf(error) === "503";
}
