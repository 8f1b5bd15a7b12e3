/** Stands in for the clients of one worker and their sockets. It makes the load, and checks that every event arrives. */
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

export const GROUP_SIZE = 20;
const POLL_MS = 100;

export interface Connection {
  readonly id: string;
  readonly group: string;
  /** Its place in the group. */
  readonly seat: number;
}

/** Starts and stops the machines of connections. */
export interface Acceptor {
  open(connection: Connection): void;
  close(id: string): void;
}

/** So many actions, at random times within `ms`. */
export interface Pace {
  readonly count: number;
  readonly ms: number;
}

export class Clients {
  readonly #name: string;
  readonly #groups: readonly string[];
  readonly #timeoutMs: number;
  /** The open connections, oldest first. */
  readonly #ids: string[] = [];
  readonly #sockets = new Map<string, (value: number) => void>();
  /** The starts, stops and replies that the service still owes. */
  readonly #awaited = new Set<string>();
  readonly #unexpected: string[] = [];
  #connections = 0;
  #values = 0;

  constructor(name: string, groups: readonly string[], timeoutMs = 25_000) {
    this.#name = name;
    this.#groups = groups;
    this.#timeoutMs = timeoutMs;
  }

  connect(acceptor: Acceptor, pace: Pace): Promise<void> {
    return this.#spread(pace, () => this.#open(acceptor));
  }

  /** Each action sends a value on a random connection. */
  send(pace: Pace): Promise<void> {
    return this.#spread(pace, () => {
      const id = this.#ids[randomInt(this.#ids.length)] as string;
      this.#values += 1;
      this.#awaited.add(`reply ${this.#values} to ${id}`);
      this.#sockets.get(id)?.(this.#values);
    });
  }

  /** Each action closes the oldest connection, and opens a new one. */
  replace(acceptor: Acceptor, pace: Pace): Promise<void> {
    return this.#spread(pace, () => {
      const id = this.#ids.shift() as string;
      this.#awaited.add(`stop of ${id}`);
      acceptor.close(id);
      this.#open(acceptor);
    });
  }

  started(id: string, socket: (value: number) => void): void {
    this.#sockets.set(id, socket);
    this.#note(`start of ${id}`);
  }

  stopped(id: string): void {
    this.#sockets.delete(id);
    this.#note(`stop of ${id}`);
  }

  replied(id: string, value: number): void {
    this.#note(`reply ${value} to ${id}`);
  }

  #open(acceptor: Acceptor): void {
    const serial = this.#connections++;
    const id = `${this.#name}-${serial}`;
    this.#ids.push(id);
    this.#awaited.add(`start of ${id}`);
    acceptor.open({ id, group: this.#groups[serial % this.#groups.length] as string, seat: serial % GROUP_SIZE });
  }

  #note(effect: string): void {
    if (!this.#awaited.delete(effect)) this.#unexpected.push(effect);
  }

  /** Rejects unless each action has had its effects exactly once. */
  async #spread({ count, ms }: Pace, act: () => void): Promise<void> {
    const actions = Array.from({ length: count }, () => sleep(Math.random() * ms).then(act));
    await Promise.all([...actions, sleep(ms)]);
    for (let lateMs = 0; this.#awaited.size > 0 && lateMs < this.#timeoutMs; lateMs += POLL_MS) await sleep(POLL_MS);
    if (this.#unexpected.length > 0) throw new Error(`unexpected: ${this.#unexpected.join(", ")}`);
    if (this.#awaited.size > 0) throw new Error(`missing: ${[...this.#awaited].join(", ")}`);
  }
}
