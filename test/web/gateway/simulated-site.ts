/** Pages, three gateways without sticky sessions and the hosts of a kind `room`, all in one virtual time. */
import { onTestFinished, vi } from "vitest";
import { assign, emit, fromPromise, setup } from "xstate";
import { actorKind, actors } from "../../../src/actors.js";
import { type ActorClientOptions, connectActors } from "../../../src/browser.js";
import { type ActorGateway, actorGateway, type ActorGatewayOptions, expose } from "../../../src/gateway.js";
import { seededRandom } from "../../../src/testing/index.js";
import { Cluster } from "../../actors/cluster/kit.js";

export interface Emission {
  readonly id: string;
  readonly text: string;
  readonly atMs: number;
}

type Hook = "authenticate" | "allow" | "context" | "input";
type Said = { type: "token" | "rang"; text: string };
type RoomEvent = { type: "ring" | "talk"; text: string } | { type: "bump" | "finish" | "crash" };

interface SiteOptions {
  readonly seed?: number;
  /** How far the pages' clock is ahead. */
  readonly skewMs?: number;
  /** Returns how long `allow` takes. */
  readonly whileAllowing?: () => number;
  readonly gateway?: Partial<ActorGatewayOptions<string>>;
}

const SILENT = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** Each page is its browser's only tab. */
class LoneChannel extends EventTarget {
  postMessage(): void {}
  close(): void {}
}

export async function simulatedSite({ seed = 1, skewMs = 0, whileAllowing, gateway: settings }: SiteOptions = {}) {
  const cluster = new Cluster({ seed });
  const { world } = cluster;
  const { clock } = world;
  const random = seededRandom(seed);
  const sleep = (ms: number) => new Promise<void>((resolve) => void clock.setTimeout(resolve, ms));
  const emissions: Emission[] = [];

  const speech = fromPromise<void, { id: string; text: string }, Said>(
    async ({ input: { id, text }, emit: say, signal }) => {
      for (const part of ["a", "b"]) {
        if (signal.aborted) return;
        emissions.push({ id, text: text + part, atMs: clock.wallNow() });
        say({ type: "token", text: text + part });
        await sleep(200);
      }
    },
  );
  const machine = setup({
    types: {
      input: {} as { id: string },
      context: {} as { id: string; count: number },
      events: {} as RoomEvent,
      emitted: {} as Said,
    },
    actors: { speech },
  }).createMachine({
    context: ({ input }) => ({ id: input.id, count: 0 }),
    on: {
      ring: { actions: emit(({ event }) => ({ type: "rang", text: event.text })) },
      bump: { actions: assign({ count: ({ context }) => context.count + 1 }) },
      finish: ".finished",
    },
    initial: "idle",
    states: {
      idle: { on: { talk: "talking", crash: "crashing" } },
      talking: {
        invoke: {
          src: "speech",
          input: ({ context, event }) => ({ id: context.id, text: (event as { text: string }).text }),
          onDone: "idle",
        },
      },
      crashing: { after: { 1: { actions: assign(() => JSON.parse("{")) } } },
      finished: { type: "final" },
    },
  });
  const kind = actorKind("room", machine, {
    retry: { maxAttempts: 1 },
    onEmit: ({ text }, { id }) => void emissions.push({ id, text, atMs: clock.wallNow() }),
  });

  let hosts = 0;
  const startHost = async () => {
    const node = cluster.node(`host${++hosts}`, { logger: SILENT });
    await cluster.settle(node.until("SYNCHRONIZED"));
    return await cluster.settle(actors(node).host([kind], { state: cluster.state }));
  };
  let host = await startHost();

  /** How many of its next calls each function fails. */
  const failures: Record<Hook, number> = { authenticate: 0, allow: 0, context: 0, input: 0 };
  const call = <Value>(hook: Hook, value: Value): Value => {
    if (failures[hook] === 0) return value;
    failures[hook]--;
    throw new Error(`${hook} has failed`);
  };
  const state = { user: "ann", isAllowed: true, downUntilMs: 0 };
  const exposed = expose(kind, {
    allow: async () => {
      if (whileAllowing !== undefined) await sleep(whileAllowing());
      return call("allow", state.isAllowed);
    },
    input: ({ id }) => call("input", { id }),
    events: {
      ring: { "~standard": { version: 1, vendor: "test", validate: (value: unknown) => ({ value }) } },
      bump: true,
      crash: true,
    },
    event: ({ event }) => event as RoomEvent,
    context: ({ context }, reader) => call("context", { count: context.count, reader }),
    emits: ["rang", "token"],
  });
  const gateways: ActorGateway[] = [];
  for (const name of ["web1", "web2", "web3"]) {
    const node = cluster.node(name, { logger: SILENT });
    await cluster.settle(node.until("SYNCHRONIZED"));
    const authenticate = ({ headers }: Request) => call("authenticate", headers.get("authorization"));
    gateways.push(actorGateway(node, { authenticate, ...settings, kinds: [exposed] }));
  }

  const cuts = new Set<() => void>();
  const traffic = { watches: [] as { actors: { id: string }[] }[], frames: [] as string[] };
  const latency = (): Promise<void> => sleep(1 + Math.floor(random() * 40));
  /** Hands over one frame at a time, so that a cut can fall between any two. */
  const carry = (body: ReadableStream<Uint8Array>): ReadableStream<Uint8Array> => {
    let cut = (): void => {};
    const line = new TransformStream<Uint8Array, Uint8Array>({
      start: (controller) => void cuts.add((cut = () => controller.error(new TypeError("the connection is cut")))),
      flush: () => void cuts.delete(cut),
      async transform(bytes, controller) {
        for (const frame of Buffer.from(bytes)
          .toString()
          .split(/(?<=\n\n)/)) {
          await sleep(1);
          traffic.frames.push(frame);
          controller.enqueue(Buffer.from(frame));
        }
      },
    });
    return body.pipeThrough(line);
  };
  const fetch = async (url: string, init: RequestInit): Promise<Response> => {
    await latency();
    if (clock.now() < state.downUntilMs) throw new TypeError("fetch failed");
    if (url.endsWith("/watch")) traffic.watches.push(JSON.parse(init.body as string));
    const request = new Request(url, { ...init, signal: null });
    const response = await (gateways[Math.floor(random() * gateways.length)] as ActorGateway).fetch(request);
    await latency();
    if (init.signal?.aborted !== true && clock.now() >= state.downUntilMs)
      return new Response(carry(response.body as never), response);
    await response.body?.cancel();
    throw new TypeError("fetch failed");
  };

  const document = Object.assign(new EventTarget(), { hidden: false });
  vi.stubGlobal("document", document);
  vi.stubGlobal("BroadcastChannel", LoneChannel);
  vi.stubGlobal("setTimeout", (callback: () => void, ms: number) => clock.setTimeout(callback, ms));
  vi.stubGlobal("clearTimeout", (timer?: object) => timer && clock.clearTimeout(timer));
  // oxlint-disable-next-line typescript/unbound-method -- they are only put back. A spy would keep each of millions of calls.
  const [{ now }, { random: realRandom }] = [Date, Math];
  Date.now = () => Math.floor(clock.wallNow() + skewMs);
  Math.random = random;
  onTestFinished(() => {
    vi.unstubAllGlobals();
    Date.now = now;
    Math.random = realRandom;
  });

  const rooms = actors(cluster.client("server")).of(kind);
  return {
    clock,
    random,
    emissions,
    failures,
    state,
    traffic,
    fetch,
    rooms,
    settle: <Value>(promise: Promise<Value>) => cluster.settle(promise),
    pass: (ms: number) => world.run(ms),
    create: (id: string) => cluster.settle(rooms.create(id, { id })),
    send: (id: string, event: RoomEvent) => cluster.settle(rooms.send(id, event)),
    connect: (options: ActorClientOptions = {}) =>
      connectActors("http://localhost/actors", { fetch, headers: () => ({ authorization: state.user }), ...options }),
    setHidden(isHidden: boolean): void {
      document.hidden = isHidden;
      document.dispatchEvent(new Event("visibilitychange"));
    },
    /** Cuts all streams, and lets no request through for a while. */
    cut(forMs = 0): void {
      state.downUntilMs = Math.max(state.downUntilMs, clock.now() + forMs);
      for (const cut of cuts) cut();
      cuts.clear();
    },
    async moveActors(): Promise<void> {
      const old = host;
      host = await startHost();
      await cluster.settle(old.stop());
    },
  };
}

export type Site = Awaited<ReturnType<typeof simulatedSite>>;
