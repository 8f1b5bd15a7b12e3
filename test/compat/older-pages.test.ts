/** Open tabs outlive a deploy, so a client must work with the gateway of another release. */
import { expect, onTestFinished, test } from "vitest";
import { assign, emit, fromPromise, setup } from "xstate";
import { eventually } from "../support/eventually.js";
import { loadRelease, PREVIOUS } from "./releases.js";

const machine = setup({
  actors: {
    answer: fromPromise<void, unknown, { type: "token"; text: string }>(async ({ emit: say }) =>
      ["a", "b"].forEach((text) => say({ type: "token", text })),
    ),
  },
}).createMachine({
  context: { count: 0 },
  initial: "idle",
  on: { add: { actions: [assign({ count: ({ context }) => context.count + 1 }), emit({ type: "added" })] } },
  states: { idle: { on: { ask: "answering" } }, answering: { invoke: { src: "answer", onDone: "idle" } } },
});

const PAIRS = [
  PREVIOUS,
  "b4eaf577",
  "e6e273f1",
  "cc7d8752",
  "e67a37e7",
  "60b15800",
  "d39edd44",
  "ca6f2a5a",
  "14d962d3",
  "ffb50437",
  "9c5d8c58",
].flatMap((older): [string, string, boolean][] => [
  [older, "current", false],
  [older, "current", true],
  ["current", older, false],
  ["current", older, true],
]);

test.each(PAIRS)(
  "a client of %s works with a gateway of %s (polling: %s)",
  async (clientRelease, gatewayRelease, isPolling) => {
    const [{ connectActors }, server] = await Promise.all([loadRelease(clientRelease), loadRelease(gatewayRelease)]);
    const kind = server.actorKind("chat", machine);
    await using app = await server.startApp({ name: "helpdesk", storage: "memory", actors: [kind] });
    const exposed = server.expose(kind, {
      allow: () => true,
      input: () => ({}),
      events: { add: true, ask: true },
      context: ({ context }) => context,
      emits: ["added", "token"],
    });
    using gateway = server.actorGateway(app, { authenticate: () => "ann", kinds: [exposed] });
    if (isPolling) {
      Object.assign(globalThis, { document: Object.assign(new EventTarget(), { hidden: true }) });
      onTestFinished(() => void Reflect.deleteProperty(globalThis, "document"));
    }
    const client = connectActors("http://localhost/actors", {
      fetch: (url, init) => gateway.fetch(new Request(url, init)),
    });
    onTestFinished(client.close);

    const ref = client.ref("chat", "a", { create: true });
    const heard: unknown[] = [];
    ref.on("*", ({ type, text }) => heard.push(text ?? type));
    await ref.ready;
    await app.actors.of(kind).send("a", { type: "add" });
    await client.ref("chat", "b", { create: true }).ready;
    await eventually(() => expect([heard, ref.getSnapshot().context]).toEqual([["added"], { count: 1 }]));
    await client.ref("chat", "c", { create: true }).ready;
    await eventually(() => expect(client.status).toBe("connected"));
    if (isPolling) return;
    await ref.request({ type: "ask" });
    await eventually(() => expect(heard).toEqual(["added", "a", "b"]));
  },
);
