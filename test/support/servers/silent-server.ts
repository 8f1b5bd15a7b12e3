/** A server on 127.0.0.1 that accepts connections, answers nothing, and counts those that its clients close. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";

interface SilentServer extends AsyncDisposable {
  readonly port: number;
  readonly counts: { readonly opened: number; readonly closed: number };
}

export async function startSilentServer(): Promise<SilentServer> {
  const counts = { opened: 0, closed: 0 };
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    counts.opened += 1;
    socket.on("close", () => (counts.closed += 1));
    socket.on("error", () => {}).resume();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    counts,
    [Symbol.asyncDispose]: async () => {
      for (const socket of sockets) socket.destroy();
      await once(server.close(), "close");
    },
  };
}
