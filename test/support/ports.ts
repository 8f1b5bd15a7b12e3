/**
 * Ports for test servers. A port that is free now is not enough: a server listens some time after its port is chosen, and
 * tests stop and restart it. So a process reserves a block of ports by listening on the block's first one. The system
 * grants that to one process on the machine, whichever worker or test run it belongs to, and takes it back when it ends.
 */
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer, type Server } from "node:net";

/** The blocks lie below the ephemeral ports: a client that dials one of those in vain may end up connected to itself. */
const FIRST_PORT = 10_000;
const BLOCK_COUNT = 1_100;
const BLOCK_SIZE = 20;

const ports = reservedPorts();

/** Returns a free port on 127.0.0.1 that no other call returns, in any process, for as long as this process lives. */
export async function freePort(): Promise<number> {
  const next = await ports.next();
  if (next.done === true) throw new Error(`all ${BLOCK_COUNT} blocks of test ports from ${FIRST_PORT} on are taken`);
  return next.value;
}

export function freePorts(count: number): Promise<readonly number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

async function* reservedPorts(): AsyncGenerator<number, void> {
  // A random start keeps away from the block of a process that has just ended, whose clients may still be dialling.
  const start = randomInt(BLOCK_COUNT);
  for (let tried = 0; tried < BLOCK_COUNT; tried++) {
    const first = FIRST_PORT + ((start + tried) % BLOCK_COUNT) * BLOCK_SIZE;
    const reservation = await tryListen(first);
    if (reservation === null) continue;
    reservation.unref();
    for (let port = first + 1; port < first + BLOCK_SIZE; port++) if (await isFree(port)) yield port;
  }
}

/** Other programs know nothing of the reservations. */
async function isFree(port: number): Promise<boolean> {
  const server = await tryListen(port);
  if (server === null) return false;
  await once(server.close(), "close");
  return true;
}

async function tryListen(port: number): Promise<Server | null> {
  const server = createServer((socket) => socket.destroy()).listen({ port, host: "127.0.0.1", exclusive: true });
  try {
    await once(server, "listening");
    return server;
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "EADDRINUSE") return null;
    throw error;
  }
}
