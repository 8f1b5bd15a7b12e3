/** One host of a `FailoverPool`. It supplies its pool's sockets, because `pg` cannot give up an attempt to connect. */
import { Socket } from "node:net";
import { whenAborted } from "../async/abort.js";
import { queryJson, type SqlConnection, type SqlPool } from "./session.js";
import { within } from "./within.js";

/** The part of a `Pool` of `pg` that `Checkout` and `ServerLimit` look for. */
export interface HostPool extends SqlPool {
  readonly totalCount: number;
  readonly idleCount: number;
  on(event: "error" | "acquire", listener: (subject: unknown) => void): unknown;
}

export const READ_ONLY = "25006";

export class DatabaseHost {
  readonly pool: HostPool;
  readonly #checkMs: number;
  readonly #writable = new WeakSet<SqlConnection>();
  readonly #sockets = new Set<Socket>();
  #newest: Socket | undefined;

  /** `checkMs` limits the statement that asks a new connection whether it can write. */
  constructor(createPool: (stream: () => Socket) => HostPool, checkMs: number) {
    this.pool = createPool(() => this.#createSocket());
    this.#checkMs = checkMs;
  }

  /** Of all open connections. */
  get bytesRead(): number {
    return Array.from(this.#sockets).reduce((sum, socket) => sum + socket.bytesRead, 0);
  }

  /** Lends a connection that accepts writes. If `signal` aborts before that, the attempt's socket is closed. */
  async connect(signal: AbortSignal): Promise<SqlConnection> {
    const connection = await this.#checkOut(signal);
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
  #checkOut(signal: AbortSignal): Promise<SqlConnection> {
    const previous = this.#newest;
    const connecting = this.pool.connect();
    const socket = this.#newest;
    if (socket === previous) return connecting;
    return connecting.finally(whenAborted(signal, () => socket?.destroy()));
  }

  #createSocket(): Socket {
    const socket = new Socket();
    this.#newest = socket;
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    return socket;
  }

  async #checkWritable(connection: SqlConnection, signal: AbortSignal): Promise<void> {
    const statement = "select to_json(current_setting('transaction_read_only') = 'off')::text as json";
    const late = (): Error => new Error(`the server did not answer within ${this.#checkMs} ms`);
    const [isWritable] = await within(queryJson<boolean>(connection, statement), this.#checkMs, signal, late);
    if (isWritable !== true) throw Object.assign(new Error("no host of the URL accepts writes"), { code: READ_ONLY });
  }
}
