import { jetStreamLog } from "../../../src/nats.js";
import { describeLog } from "../../log/conformance.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { ignoreStalls } from "../../support/stall-free-clock.js";
import { openDefault, openUser2 } from "../clients.js";
import type { Open } from "../nats-conformance.js";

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
describeClient("JetStream, by version 2 of the client", openUser2);
