/** Serves a gateway behind a TCP proxy, which can lose the server's bytes, cut every connection, and tell what the server sent. */
import { once } from "node:events";
import { createServer as createHttpServer, type RequestListener } from "node:http";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

export async function behindProxy(listener: RequestListener) {
  const server = createHttpServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  const sockets = new Set<Socket>();
  const sent: Buffer[][] = [];
  let isMuted = false;

  const proxy = createServer((near) => {
    const far = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const pieces: Buffer[] = [];
    sent.push(pieces);
    for (const socket of [near, far])
      sockets.add(
        socket
          .setNoDelay()
          .on("error", () => {})
          .on("close", () => sockets.delete(socket)),
      );
    near.on("data", (bytes) => far.write(bytes)).on("close", () => far.destroy());
    far.on("data", (bytes) => (pieces.push(bytes), isMuted || near.write(bytes))).on("close", () => near.end());
  }).listen(0, "127.0.0.1");
  await once(proxy, "listening");

  return {
    url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/actors`,
    /** Requests still reach the server, but nothing comes back until the next cut. */
    mute: () => void (isMuted = true),
    cut(): void {
      for (const socket of sockets) socket.destroy();
      isMuted = false;
    },
    /** All that the server has sent, on any connection. */
    text: () => sent.map((pieces) => Buffer.concat(pieces).toString()).join("\n"),
  };
}

/** A user's headers. Compression is declined, so that the bytes on the wire can be read. */
export const signedIn = (token: () => string) => ({
  headers: async () => ({ authorization: token(), "accept-encoding": "identity" }),
});
