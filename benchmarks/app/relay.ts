/** A relay in front of a server. It counts the traffic, and can make the server distant. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type NetConnectOpts, type Socket } from "node:net";
import type { Postgres } from "../../test/support/servers/postgres.js";

/** The types of the messages that run a statement in PostgreSQL's protocol: Query and Execute. */
const STATEMENTS = "QE";

export class Relay implements AsyncDisposable {
  connections = 0;
  statements = 0;
  bytesFromServer = 0;
  bytesToServer = 0;
  /** Only raise it, or later bytes would overtake earlier ones. */
  roundTripMs = 0;
  readonly #server = createServer((client) => this.#accept(client));
  readonly #target: NetConnectOpts;
  readonly #isPostgres: boolean;

  private constructor(target: NetConnectOpts, isPostgres: boolean) {
    this.#target = target;
    this.#isPostgres = isPostgres;
  }

  static start({ folder }: Postgres): Promise<Relay> {
    return new Relay({ path: `${folder}/.s.PGSQL.5432` }, true).#listen();
  }

  static toNats(url: string): Promise<Relay> {
    const { hostname, port } = new URL(url);
    return new Relay({ host: hostname, port: Number(port), noDelay: true }, false).#listen();
  }

  get connectionString(): string {
    return `postgresql://test@127.0.0.1:${this.#port}/postgres`;
  }

  get natsUrl(): string {
    return `nats://127.0.0.1:${this.#port}`;
  }

  get #port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async #listen(): Promise<this> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return this;
  }

  /** Resolves when the clients have closed their connections. */
  async [Symbol.asyncDispose](): Promise<void> {
    await once(this.#server.close(), "close");
  }

  #accept(client: Socket): void {
    const server = connect(this.#target);
    this.connections += 1;
    this.#forward(client.setNoDelay(), server);
    this.#forward(server, client);
    if (this.#isPostgres) this.#countStatements(client);
    client.on("data", (bytes: Buffer) => (this.bytesToServer += bytes.length));
    server.on("data", (bytes: Buffer) => (this.bytesFromServer += bytes.length));
  }

  #forward(from: Socket, to: Socket): void {
    from.on("error", () => to.destroy());
    from.on("close", () => to.destroy());
    from.on("data", (bytes: Buffer) => {
      if (this.roundTripMs === 0) to.write(bytes);
      else setTimeout(() => to.write(bytes), this.roundTripMs / 2);
    });
  }

  /** A message is a byte for its type, and a length that includes itself. The first message has no type. */
  #countStatements(client: Socket): void {
    let rest = Buffer.from(" ");
    client.on("data", (bytes: Buffer) => {
      rest = Buffer.concat([rest, bytes]);
      while (rest.length >= 5 && rest.length > rest.readInt32BE(1)) {
        if (STATEMENTS.includes(rest.toString("latin1", 0, 1))) this.statements += 1;
        rest = rest.subarray(1 + rest.readInt32BE(1));
      }
    });
  }
}
