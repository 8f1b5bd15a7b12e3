/** A TCP proxy on 127.0.0.1 that can go silent (half-open connections) or cut what runs through it. */
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

export interface TcpProxy extends AsyncDisposable {
  readonly port: number;
  /** Forwards nothing any more in either direction, without closing anything; new connections hang as well. */
  pause(): void;
  /** Like `pause`, but new connections work: the other host has died, and another one has taken its address. */
  freeze(): void;
  resume(): void;
  /** Limits the rate towards the clients, which all connections share. The result counts their bytes from now on. */
  narrow(bytesPerSecond: number): { readonly bytes: number };
  /** Breaks the present connections; new ones are accepted. */
  cut(): void;
  /** Breaks so many of the next connections when the client first says something: in the middle of a handshake. */
  cutNext(count: number): void;
  /** New connections go to `target`, and open ones stay where they are, as after a change in DNS. */
  moveTo(target: number | string): void;
  close(): Promise<void>;
}

/** A target is a port on 127.0.0.1, or the path of a socket. */
export async function startTcpProxy(firstTarget: number | string): Promise<TcpProxy> {
  let target = firstTarget;
  const sockets = new Set<Socket>();
  const silent = new Set<Socket>();
  let paused = false;
  let toCut = 0;
  let bytesPerMs = Infinity;
  let freeAtMs = 0;
  let carried = { bytes: 0 };
  const server = createServer((client) => {
    if (toCut-- > 0) client.once("data", () => client.destroy());
    const upstream = typeof target === "string" ? connect(target) : connect(target, "127.0.0.1");
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ] as const)
      forward(from, to);
    upstream.on("data", ({ length }) => {
      carried.bytes += length;
      freeAtMs = Math.max(freeAtMs, performance.now()) + length / bytesPerMs;
      if (freeAtMs < performance.now() + 5) return;
      upstream.pause();
      setTimeout(() => upstream.resume(), freeAtMs - performance.now());
    });
  });

  function forward(from: Socket, to: Socket): void {
    sockets.add(from);
    from.setNoDelay(true);
    from.on("data", (chunk) => {
      if (!to.write(chunk)) from.pause();
    });
    to.on("drain", () => {
      if (!silent.has(from)) from.resume();
    });
    from.on("error", () => {});
    from.on("close", () => {
      sockets.delete(from);
      silent.delete(from);
      to.destroy();
    });
    if (paused) silence(from);
  }

  function silence(socket: Socket): void {
    silent.add(socket);
    socket.pause();
  }

  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  const close = async () => {
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => {
      server.close(resolve);
    });
  };
  return {
    port: (server.address() as AddressInfo).port,
    pause: () => {
      paused = true;
      for (const socket of sockets) silence(socket);
    },
    freeze: () => {
      for (const socket of sockets) silence(socket);
    },
    resume: () => {
      paused = false;
      silent.clear();
      for (const socket of sockets) socket.resume();
    },
    narrow: (bytesPerSecond) => {
      bytesPerMs = bytesPerSecond / 1_000;
      carried = { bytes: 0 };
      return carried;
    },
    cut: () => {
      for (const socket of sockets) socket.destroy();
    },
    cutNext: (count) => {
      toCut = count;
    },
    moveTo: (next) => {
      target = next;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}
