import { expect, it, onTestFinished } from "vitest";
import { elect } from "../../../src/index.js";
import { jetStreamLog } from "../../../src/nats.js";
import { describeLog } from "../../log/conformance.js";
import { IS_WHOLE } from "../../support/sample.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { ignoreStalls } from "../../support/stall-free-clock.js";
import { openDefault, openUser2 } from "../clients.js";
import type { Open } from "../nats-conformance.js";
import { get, leads, set } from "./jet-stream-kit.js";

ignoreStalls();

/** Short, so that a killed leader is replaced within a second. */
const SILENCE_MS = 600;

function describeClient(engine: string, open: Open): void {
  describeLog(engine, async () => {
    const server = await startNatsServer({ jetstream: true });
    const ends: (() => Promise<void>)[] = [];
    return {
      process: async () => {
        const { transport, close } = await open(server.url, "log", { tree: "t" });
        ends.push(close);
        return { log: jetStreamLog(transport, { silenceMs: SILENCE_MS }), kill: close };
      },
      [Symbol.asyncDispose]: async () => {
        await Promise.all(ends.map((end) => end()));
        await server.stop();
      },
    };
  });
}

describeClient("JetStream", openDefault);
if (IS_WHOLE) describeClient("JetStream, by version 2 of the client", openUser2);

it("writes and reads a log with version 2 of the client", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const { transport, close } = await openUser2(server.url, "log", { tree: "t" });
  onTestFinished(close);
  const log = jetStreamLog(transport, { silenceMs: SILENCE_MS });
  {
    await using first = elect("l", { log });
    await set(await leads(first), "key", 1);
  }
  await using second = elect("l", { log });
  expect(await get(await leads(second), "key")).toBe(1);
});
