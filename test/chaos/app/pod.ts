/** What a replica's surroundings do to it: they take its CPU, and give its own pool a password. */
import { Pool } from "pg";

export class Pod {
  hasPassword = true;
  #lag: NodeJS.Timeout | undefined;

  /** Makes each iteration of the event loop take this long, without using the CPU that the other replicas need. */
  lag(iterationMs: number): void {
    const neverChanged = new Int32Array(new SharedArrayBuffer(4));
    this.#lag = setTimeout(() => {
      Atomics.wait(neverChanged, 0, 0, iterationMs);
      this.lag(iterationMs);
    }, 1);
  }

  stopLag(): void {
    clearTimeout(this.#lag);
  }

  /** Returns a pool with the defaults of `pg`. A password comes from a function, as a token does. */
  poolFor(url: string): Pool {
    const { hostname, port, username, password, pathname } = new URL(url);
    if (password === "") return new Pool({ connectionString: url });
    return new Pool({
      host: hostname,
      port: Number(port),
      user: username,
      database: pathname.slice(1),
      password: () => (this.hasPassword ? Promise.resolve(password) : Promise.reject(new Error("no token"))),
    });
  }
}
