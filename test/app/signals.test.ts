import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { type AddressInfo, connect } from "node:net";
import type { Duplex } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { createMachine } from "xstate";
import { liveKind, startApp, stopOnSignals } from "../../src/app.js";
import { dashboard } from "../../src/dashboard.js";
import { prometheusMetrics } from "../../src/prometheus.js";
import { PATIENCE_MS } from "../support/patience.js";
import { SPARE_SIGNAL } from "../support/platform.js";

const signals = [SPARE_SIGNAL] as const;

it("stops the application after before, which can still use it", async () => {
  await using app = await startApp({ name: "shop", storage: "memory" });
  let wasReady = false;
  const before = async (): Promise<void> => {
    await app.store.put("last", 1);
    wasReady = app.health.ready;
  };
  stopOnSignals(app, { signals, before });
  process.emit(SPARE_SIGNAL);
  expect([await app.ended, wasReady]).toEqual(["stopped", true]);
});

it("stops after beforeTimeoutMs if before hangs, and warns", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  await using app = await startApp({ name: "shop", storage: "memory" });
  stopOnSignals(app, { signals, before: () => new Promise(() => {}), beforeTimeoutMs: 10 });
  process.emit(SPARE_SIGNAL);
  expect(await app.ended).toBe("stopped");
  expect(warn.mock.calls).toMatchObject([[{ code: "WAIT_TIMED_OUT" }]]);
});

/** A server that never closes a connection by itself. */
async function listening(listener: RequestListener) {
  const server = createServer({ keepAliveTimeout: 0 }, listener).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return { server, port, url: `http://127.0.0.1:${port}` };
}

it("names the server, and not before, if a request outlasts beforeTimeoutMs", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  await using app = await startApp({ name: "shop", storage: "memory" });
  const { server, url } = await listening(() => {});
  stopOnSignals(app, { signals, server, beforeTimeoutMs: 10 });
  fetch(url).catch(() => {});
  await once(server, "request");
  process.emit(SPARE_SIGNAL);
  await app.ended;
  const message = expect.stringMatching(/^the server of stopOnSignals has not closed: a request is still open/);
  expect(warn.mock.calls).toMatchObject([[{ code: "WAIT_TIMED_OUT", message }]]);
});

it("answers a request in flight, and waits for no kept-alive or unused connection", async () => {
  await using app = await startApp({ name: "shop", storage: "memory" });
  const { server, port } = await listening(() => {});
  stopOnSignals(app, { signals, server, beforeTimeoutMs: 10 * PATIENCE_MS });
  const unused = connect(port, "127.0.0.1").resume();
  await once(server, "connection");
  const busy = connect(port, "127.0.0.1");
  busy.write("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
  const [, response] = (await once(server, "request")) as Parameters<RequestListener>;
  process.emit(SPARE_SIGNAL);
  await once(unused, "close");
  response.end(`ready: ${app.health.ready}`);
  expect((await busy.toArray()).join("")).toMatch(/ready: true$/);
  expect(await app.ended).toBe("stopped");
});

it.each(["before", "after"])(
  "leaves a WebSocket to its live actor, with its listener added %s the call",
  async (when) => {
    await using app = await startApp({ name: "shop", storage: "memory" });
    const devices = app.live.of(liveKind("device", createMachine({})));
    const { server, port } = await listening(() => {});
    const serve = async (socket: Duplex) => socket.end(await (await devices.start("a")).ended);
    const listen = () => server.on("upgrade", (_, socket) => void serve(socket));
    if (when === "before") listen();
    stopOnSignals(app, { signals, server, beforeTimeoutMs: 10 * PATIENCE_MS });
    if (when === "after") listen();
    const device = connect(port, "127.0.0.1");
    device.write("GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
    await expect.poll(() => devices.get("a")).not.toBeNull();
    process.emit(SPARE_SIGNAL);
    expect((await device.toArray()).join("")).toBe("stopped");
  },
);

it("mounts metrics and the dashboard by path, and ends the dashboard's streams", async () => {
  await using app = await startApp({ name: "shop", storage: "memory" });
  const [metrics, board] = [prometheusMetrics(), dashboard(app.node, { authorize: () => ({ who: "ada" }) })];
  const { server, url } = await listening((request, response) => {
    if (!metrics.serve(request, response) && !board.serve(request, response)) response.writeHead(404).end();
  });
  stopOnSignals(app, { signals, server, beforeTimeoutMs: 10 * PATIENCE_MS });
  const answers = await Promise.all(["/metrics?a", "/ops?follow", "/opsx"].map((path) => fetch(url + path)));
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 404]);
  process.emit(SPARE_SIGNAL);
  expect(await app.ended).toBe("stopped");
});

it.each([
  { reason: "failed", exitOnFailure: true, exits: [[1]] },
  { reason: "failed", exitOnFailure: false, exits: [] },
  { reason: "stopped", exitOnFailure: true, exits: [] },
])("closes the server after the end $reason, with exitOnFailure $exitOnFailure", async ({ reason, exits, ...more }) => {
  const exit = vi.spyOn(process, "exit").mockImplementation(() => undefined as never);
  onTestFinished(() => exit.mockRestore());
  const { server } = await listening(() => {});
  stopOnSignals({ stop: async () => {}, ended: Promise.resolve(reason) } as never, { signals, server, ...more });
  await once(server, "close");
  expect(exit.mock.calls).toEqual(exits);
});

it("rejects a server that it cannot close", async () => {
  await using app = await startApp({ name: "shop", storage: "memory" });
  expect(() => stopOnSignals(app, { server: { close() {} } })).toThrow(/^server must be/);
});
