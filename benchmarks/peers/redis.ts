/** A Redis server for the peers that need one. */
import { foundOrUnpacked } from "../../test/support/servers/debian-package.js";
import { signalChild, spawnServer } from "../../test/support/servers/nats-server.js";
import { freePort } from "../../test/support/ports.js";
import { REDIS } from "../../test/support/servers/redis-package.js";

export interface Redis extends AsyncDisposable {
  readonly port: string;
  readonly pid: number;
}

/** Does not wait for the server, because its clients try until it is there. */
export async function startRedis(): Promise<Redis> {
  const howTo = "redis-server was not found: install it, or give --no-peers";
  const program = await foundOrUnpacked(REDIS, howTo);
  const port = String(await freePort());
  const redis = spawnServer(program, ["--bind", "127.0.0.1", "--port", port, "--save", ""]);
  return { port, pid: redis.pid ?? 0, [Symbol.asyncDispose]: () => signalChild(redis, "SIGKILL", true) };
}
