/** A connection that is silent without being closed (a dead host, a lost route, a stopped server), or breaks too early. */
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { connectNats } from "../../../src/nats.js";
import { realClock } from "../../../src/base/time/real-clock.js";
import { type NatsServer, startNatsServer } from "../../support/servers/nats-server.js";
import { PATIENTLY } from "../../support/patience.js";
import { startTcpProxy } from "../../support/servers/tcp-proxy.js";
import { settled } from "../../tree/transport/conformance.js";
import { openDefault, openUser2, openUser3 } from "../clients.js";

describe("connectNats", () => {
  let server: NatsServer;
  beforeEach(async () => {
    server = await startNatsServer();
  });
  afterEach(() => server.stop());

  // The client takes 10 s at least, as long as it takes to call a silent child dead.
  test("finds out within two seconds that the server stands still, if it is asked, and goes on with it", async () => {
    await using proxy = await startTcpProxy(server.port);
    useVirtualTime();
    const transport = await connectNats({ servers: `127.0.0.1:${proxy.port}`, tree: "test" });
    const seen: boolean[] = [];
    transport.onConnection((connected) => seen.push(connected));
    transport.check?.();
    await settled({ publisher: transport, subscriber: transport });
    await vi.advanceTimersByTimeAsync(2_000);
    expect(seen).toEqual([]);
    proxy.pause();
    transport.check?.();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(seen).toEqual([false]);
    transport.publish("test.a", new Uint8Array(1), { ttlMs: 60_000 });
    proxy.resume();
    await new Promise((resolve) => void transport.onConnection(resolve));
    expect(seen).toEqual([false, true]);
    await settled({ publisher: transport, subscriber: transport });
    await transport.close();
  });

  test("closes within two seconds although the server is silent", async () => {
    await using proxy = await startTcpProxy(server.port);
    useVirtualTime();
    const transport = await connectNats({ servers: `127.0.0.1:${proxy.port}`, tree: "test" });
    proxy.pause();
    transport.publish("test.a", new Uint8Array(1));
    const closed = Promise.all([transport.close(), transport.close()]);
    await vi.advanceTimersByTimeAsync(2_000);
    await expect(closed).resolves.toEqual([undefined, undefined]);
  });
});

/** Until the test ends, the timers of the transport and of the NATS client fire only when the test advances them. */
function useVirtualTime(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  vi.spyOn(realClock, "now").mockImplementation(() => Date.now());
  vi.spyOn(realClock, "setTimeout").mockImplementation((callback, delayMs) => setTimeout(callback, delayMs));
  vi.spyOn(realClock, "clearTimeout").mockImplementation((timer) => clearTimeout(timer as NodeJS.Timeout));
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks());
}

test.concurrent("connectNats notices a silent connection within seconds and replaces it, also when its buffers are full", async ({
  expect,
}) => {
  // Without destroySocket in nats.ts the client waits for the full buffers before it dials again.
  await using server = await startNatsServer();
  await using proxy = await startTcpProxy(server.port);
  const transport = await connectNats({ servers: `127.0.0.1:${proxy.port}`, tree: "test" });
  const seen: boolean[] = [];
  transport.onConnection((connected) => seen.push(connected));
  proxy.freeze();
  for (let i = 0; i < 30; i++) transport.publish("test.a", new Uint8Array(1_000_000));
  await vi.waitFor(() => expect(seen).toEqual([false, true]), PATIENTLY);
  await settled({ publisher: transport, subscriber: transport });
  await transport.close();
});

/** Without endDeadHandshake the client waits out its connect timeout for each. That is PATIENCE_MS, so the test fails. */
const DEAD_HANDSHAKES = 3;

test.concurrent.for([
  ["connectNats", openDefault],
  ["@nats-io/transport-node 3", openUser3],
  ["nats 2", openUser2],
] as const)("%s dials again at once when a server dies in the middle of a handshake", async ([, open], { expect }) => {
  await using server = await startNatsServer();
  await using proxy = await startTcpProxy(server.port);
  const { transport, close } = await open(`nats://127.0.0.1:${proxy.port}`, "test", { tree: "test" });
  const seen: boolean[] = [];
  transport.onConnection((connected) => seen.push(connected));
  proxy.cutNext(DEAD_HANDSHAKES);
  proxy.cut();
  await vi.waitFor(() => expect(seen).toEqual([false, true]), PATIENTLY);
  await settled({ publisher: transport, subscriber: transport });
  await close();
});
