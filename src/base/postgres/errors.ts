/** Turns errors of `pg` and of the server into a `StateManagerError` that says what to do and contains no password. */
import { unescape } from "node:querystring";
import { inspect } from "node:util";
import { StateManagerError } from "../errors.js";
import { codeOf, propertyOf, textOf } from "../mishaps.js";

const REMEDIES: Readonly<Record<string, string>> = {
  "28000": "check the user in the connection string, and pg_hba.conf",
  "28P01": "check user and password in the connection string",
  "3D000": "create the database, or name another one",
  "42501": "grant the privilege to this user, or call migrate() as a user who has it",
  "25006": "connect to the primary, not to a standby",
  "53300": "raise max_connections or the connection limit of the role or database, or use smaller pools",
  "53100": "free disk space on the server",
  "55P03": "end the transaction that holds the lock, or raise lock_timeout for this role",
  "57014": "raise statement_timeout for this role, unless an operator has cancelled the statement",
  "42P01": "check that the schema was not dropped, or restored in part",
  "42703": "check that no table of yours in the schema has the name of one of fractal-tree's",
  ERR_INVALID_URL:
    "write the connection string as a URL, and percent-encode special characters in the password; a pool of your own takes only one host",
  ERR_MODULE_NOT_FOUND: "run npm install pg",
};

/** A pooler has one code for most of its errors, so only the message shows that it has no room for another client. */
const POOLER_LIMIT = new RegExp(
  [
    "no more connections allowed", // PgBouncer: max_client_conn
    "client connections exceeded", // PgBouncer 1.24: max_db_client_connections, max_user_client_connections
    "max clients reached", // Supavisor in session mode: EMAXCONNSESSION, formerly MaxClientsInSessionMode
    "max (client|proxy) connections reached", // Supavisor: EMAXCONN, EMAXPROXYCONN
  ].join("|"),
  "i",
);

const NO_PASSWORD = /client password must be/;

/** For errors without a code of their own. Each pattern is matched against the message. */
const TEXT_REMEDIES: readonly (readonly [RegExp, string])[] = [
  [POOLER_LIMIT, "raise the pooler's limit of clients, or use smaller pools"],
  [NO_PASSWORD, "the server asks for a password: put it in the connection string or in PGPASSWORD"],
  [
    /tenant or user not found|tenant\/user .* not found/i,
    "check the pooler's host, and the user, which names the project",
  ],
];

/** Each pattern is matched against the error's code and message. */
const SSL_REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/does not support SSL/, "enable ssl on the server, or remove sslmode from the connection string"],
  [
    /^(28000|08P01|XX000) .*(no encryption|SSL off|(SSL|TLS) (connection )?(is )?required|insecure)/i,
    "the server rejects this connection without SSL: add sslmode=verify-full to the connection string, or check pg_hba.conf",
  ],
  [/client certificate/, "set sslcert and sslkey in the connection string"],
  [/^ERR_TLS_CERT_ALTNAME_INVALID /, "connect to a host name that the server's certificate lists"],
  [/^CERT_(HAS_EXPIRED|NOT_YET_VALID) /, "renew the server's certificate, or correct this machine's clock"],
  [
    /^(\w*CERT\w*|UNABLE_TO_VERIFY\w*) /,
    "set sslrootcert to the certificate of the authority that signed the server's",
  ],
  [/^ENOENT .* open 'system'/, "a pool of your own does not know sslrootcert=system: use sslmode=verify-full alone"],
  [/^ENOENT .* open /, "check the files that sslrootcert, sslcert and sslkey name"],
  [/^(ERR_(SSL|TLS|OSSL)\w*|EPROTO) |(SSL|TLS) connection/, "check sslmode and the server's SSL settings"],
];

/** Whether a statement has failed by its `lock_timeout`. Takes an error of `pg`, or the result of `toStateError`. */
export function isLockTimeout(error: unknown): boolean {
  return codeOf(error instanceof StateManagerError ? error.cause : error) === "55P03";
}

/** Whether the server has cancelled a statement, usually by `statement_timeout`. Takes the result of `toStateError`. */
export function isCancelled(error: unknown): boolean {
  return codeOf(propertyOf(error, "cause")) === "57014";
}

/** Whether the server or a pooler has rejected a login because of a connection limit. Takes an error of `pg`. */
export function isTooManyConnections(error: unknown): boolean {
  return codeOf(error) === "53300" || POOLER_LIMIT.test(textOf(error));
}

/** Whether the password or the database's name is wrong, which holds for every host of a cluster. Takes an error of `pg`. */
export function isWrongLogin(error: unknown): boolean {
  return ["28P01", "3D000"].includes(codeOf(error)) || NO_PASSWORD.test(textOf(error));
}

/** Whether the server, or PgBouncer with its one code, has rejected the credentials. Takes an error of `pg`. */
export function isRejectedLogin(error: unknown): boolean {
  const code = codeOf(error);
  return code.startsWith("28") || (code === "08P01" && textOf(error).includes("authentication failed"));
}

/** Returns the password of a connection string, and the pieces into which a malformed URL would split it. */
export function secretsIn(connectionString: unknown): readonly string[] {
  if (typeof connectionString !== "string") return [];
  const afterScheme = connectionString.replace(/^[^/@]*?:\/\//, "");
  const inUrl = /^[^:]*:(.*)@/s.exec(afterScheme)?.[1];
  const asParameter = /password\s*=\s*('[^']*'|[^&\s]*)/i.exec(connectionString)?.[1];
  return [inUrl ?? "", asParameter ?? ""]
    .flatMap((secret) => [secret, unescape(secret), ...secret.split(/[/#?@:']/)])
    .filter((secret) => secret !== "");
}

export function toStateError(thrown: unknown, secrets: readonly string[]): StateManagerError {
  if (thrown instanceof StateManagerError) return thrown;
  const error: unknown = thrown instanceof AggregateError ? thrown.errors[0] : thrown;
  const [code, text] = [codeOf(error), textOf(error)];
  const sslRemedy = SSL_REMEDIES.find(([pattern]) => pattern.test(`${code} ${text}`))?.[1];
  const reason = sslRemedy === undefined ? "PostgreSQL cannot be used" : "the SSL connection to PostgreSQL failed";
  const textRemedy = TEXT_REMEDIES.find(([pattern]) => pattern.test(text))?.[1];
  const remedy =
    sslRemedy ?? REMEDIES[code] ?? textRemedy ?? "check that the server runs, and that the connection string is right";
  return new StateManagerError(`${reason}: ${redact(text, secrets)}`, remedy, safeCause(thrown, secrets));
}

/** Network errors, and the classes of SQLSTATE for connections, rollbacks, resources, shutdowns and a standby's writes. */
const OUTAGE_CODE = /^(E[A-Z_]+|(08|40|53|57|58)\w{3}|25006)$/;
/** The driver gives these failures no code, and neither does `Checkout`. */
const OUTAGE_TEXT = /Connection terminated|timeout|not queryable|did not answer|no connection to PostgreSQL/;
/** Supavisor reports with the code XX000 that it has no free connection, or has lost the server. */
const POOLER_OUTAGE =
  /unable to check out connection|max pools count reached|DbHandler exited|connection to database closed/i;
/** A certificate's file cannot be read, or PgBouncer, which has one code for all its errors, rejects the login. */
const LASTING_TEXT =
  /, open '|authentication failed|no such (database|user)|unsupported startup parameter|SSL required/;

/** Whether a `StateManagerError` may pass without a change of the configuration. */
export function isOutage(error: unknown): boolean {
  const cause = propertyOf(error, "cause");
  const [code, text] = [codeOf(cause instanceof AggregateError ? cause.errors[0] : cause), textOf(error)];
  if (LASTING_TEXT.test(text)) return false;
  if (POOLER_LIMIT.test(text) || POOLER_OUTAGE.test(text)) return true;
  return (OUTAGE_CODE.test(code) && !code.startsWith("ERR_")) || OUTAGE_TEXT.test(text);
}

/** A password function can throw anything, so only the place of such a failure identifies it. */
const failedLogins = new WeakSet<StateManagerError>();
const POOL_ENDED = /after calling end/;

/** Records that a pool has answered a request for a connection with this error. */
export function markFailedLogin(error: StateManagerError): void {
  if (!POOL_ENDED.test(error.message)) failedLogins.add(error);
}

/**
 * Whether a `StateManagerError` is a failed login, such as by an expired token or a password function that has thrown.
 * That is an outage for a caller that has used the database before, and may be a wrong configuration for any other.
 */
export function isFailedLogin(error: unknown): boolean {
  return error instanceof StateManagerError && failedLogins.has(error);
}

/** Loggers print a cause with all its fields. One that contains a secret is replaced by its message and code. */
function safeCause(thrown: unknown, secrets: readonly string[]): unknown {
  const printed = inspect(thrown, { depth: 4 });
  if (propertyOf(thrown, "input") === undefined && redact(printed, secrets) === printed) return thrown;
  const message = redact(textOf(thrown), secrets);
  return Object.assign(new Error(message), { code: codeOf(thrown), stack: `Error: ${message}` });
}

/** Replaces whole words only: a short password must not garble every word that contains it. */
function redact(text: string, secrets: readonly string[]): string {
  return secrets.reduce((rest, secret) => {
    const literal = secret.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`);
    return rest.replaceAll(new RegExp(`(?<![a-z\\d])${literal}(?![a-z\\d])`, "gi"), "***");
  }, text);
}
