/**
 * Remembers the former servers of a connection: those that the cluster once announced, and announces no longer. A server
 * whose routes have closed announces only itself, so the client forgets the very servers that it could move to.
 *
 * A former server may also be gone for good. So it is on the client's list only from the loss of a connection until the
 * next server's announcement, when the client drops it again.
 */
import { dialledServers, type PooledServer } from "./nats-client.js";

/** Servers may get a new address at each restart, and each silent address delays a move by half a second. */
const FORMER_SERVERS_MAX = 8;

export class FormerServers {
  readonly #connection: object;
  #announced: readonly PooledServer[] = [];
  /** The one that has been missing the longest comes first. */
  #former: readonly PooledServer[] = [];

  constructor(connection: object) {
    this.#connection = connection;
    this.update();
  }

  /** Call it after each announcement. */
  update(): void {
    this.#former = this.#notDialled([...this.#former, ...this.#announced]).slice(-FORMER_SERVERS_MAX);
    this.#announced = dialledServers(this.#connection).filter(({ gossiped }) => gossiped);
  }

  /** For leaving a split server: those that it still announces may be split off with it. */
  dialFirst(): void {
    dialledServers(this.#connection).unshift(...this.#notDialled(this.#former));
  }

  /** For a lost server: those that it announced are more likely to run. */
  dialLast(): void {
    dialledServers(this.#connection).push(...this.#notDialled(this.#former));
  }

  #notDialled(servers: readonly PooledServer[]): readonly PooledServer[] {
    const dialled = new Set(dialledServers(this.#connection).map(({ listen }) => listen));
    return servers.filter(({ listen }) => !dialled.has(listen));
  }
}
