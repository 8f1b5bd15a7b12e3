/** One host of a `FailoverPool`. It supplies its pool's sockets, because `pg` cannot give up an attempt to connect. */
import { Socket } from "node:net";
import { whenAborted } from "../async/abort.js";
import { codeOf, propertyOf } from "../mishaps.js";
import { realClock } from "../time/real-clock.js";
import { whenSilent } from "../time/silence.js";
import { resetSocket } from "./reset-socket.js";
import { queryJson, type SqlConnection, type SqlPool } from "./session.js";
import { within } from "./within.js";

/** The part of a `Pool` of `pg` that `Checkout`, `ServerLimit` and `PoolBackends` look for. */
export interface HostPool extends SqlPool {
  readonly totalCount: number;
  readonly idleCount: number;
  on(event: "error" | "acquire" | "remove", listener: (subject: unknown) => void): unknown;
  off(event: "acquire" | "remove", listener: (subject: unknown) => void): unknown;
}

export const READ_ONLY = "25006";

const ignore = (): void => {};

export class DatabaseHost {
  readonly pool: HostPool;
  readonly #checkMs: number;
  readonly #createPool: () => HostPool;
  readonly #writable = new Set<unknown>();
  readonly #sockets = new Set<Socket>();
  #newest: Socket | undefined;
  #closedBytesRead = 0;

  /** `checkMs` limits the statement that asks a new connection whether it can write. */
  constructor(createPool: (stream: () => Socket) => HostPool, checkMs: number) {
    this.#createPool = () => createPool(() => this.#createSocket());
    this.pool = this.#createPool();
    this.pool.on("remove", (connection) => this.#writable.delete(connection));
    this.#checkMs = checkMs;
  }

  /** Of all connections so far. */
  get bytesRead(): number {
    return Array.from(this.#sockets).reduce((sum, socket) => sum + socket.bytesRead, this.#closedBytesRead);
  }

  /** Whether a statement is in flight. */
  get owesAnswer(): boolean {
    return Array.from(this.#writable).some((connection) => propertyOf(connection, "readyForQuery") === false);
  }

  /** Whether the host sends anything within `limitMs` of a new connection. That one bypasses the pool, which may be full. */
  async responds(limitMs: number, signal: AbortSignal): Promise<boolean> {
    const before = this.bytesRead;
    const attempt = new AbortController();
    const giveUp = (): void => attempt.abort();
    const endWatch = whenSilent(realClock, limitMs, () => this.bytesRead, giveUp);
    const forgetSignal = whenAborted(signal, giveUp);
    const pool = this.#createPool();
    pool.on("error", ignore);
    pool.on("acquire", (connection) => (connection as SqlConnection).on("error", ignore));
    try {
      const connection = await this.#checkOut(pool, attempt.signal);
      connection.release(true);
      return true;
    } catch (error) {
      // A pooler that drains rejects new connections, and still answers the open ones.
      return this.bytesRead > before || codeOf(error) === "ECONNREFUSED";
    } finally {
      endWatch();
      forgetSignal();
    }
  }

  /** Closes all connections, so that their statements fail at once. */
  disconnect(): void {
    for (const socket of this.#sockets) resetSocket(socket);
  }

  /** Lends a connection that accepts writes. If `signal` aborts before that, the attempt's socket is closed. */
  async connect(signal: AbortSignal): Promise<SqlConnection> {
    const connection = await this.#checkOut(this.pool, signal);
    if (this.#writable.has(connection)) return connection;
    try {
      await this.#checkWritable(connection, signal);
    } catch (error) {
      connection.release(true);
      throw error;
    }
    this.#writable.add(connection);
    return connection;
  }

  /** The pool asks for a socket within `connect`, unless it has an idle connection or is full. */
  #checkOut(pool: HostPool, signal: AbortSignal): Promise<SqlConnection> {
    const previous = this.#newest;
    const connecting = pool.connect();
    const socket = this.#newest;
    if (socket === previous) return connecting;
    return connecting.finally(whenAborted(signal, () => socket?.destroy()));
  }

  #createSocket(): Socket {
    const socket = new Socket();
    this.#newest = socket;
    this.#sockets.add(socket);
    socket.once("close", () => {
      this.#sockets.delete(socket);
      this.#closedBytesRead += socket.bytesRead;
    });
    return socket;
  }

  async #checkWritable(connection: SqlConnection, signal: AbortSignal): Promise<void> {
    const statement = "select to_json(current_setting('transaction_read_only') = 'off')::text as json";
    const late = (): Error => new Error(`the server did not answer within ${this.#checkMs} ms`);
    const [isWritable] = await within(queryJson<boolean>(connection, statement), this.#checkMs, signal, late);
    if (isWritable !== true) throw Object.assign(new Error("no host of the URL accepts writes"), { code: READ_ONLY });
  }
}
