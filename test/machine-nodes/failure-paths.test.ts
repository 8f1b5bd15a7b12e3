/** What follows a machine's failure, and what happens if that fails too. Vitest fails the run for any uncaught error. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { type AnyEventObject, createMachine, forwardTo, fromCallback, fromPromise, raise } from "xstate";
import { actorKind, actors, memoryActors } from "../../src/actors.js";
import { liveActors } from "../../src/actors/live/live.js";
import { LiveActor } from "../../src/actors/live/live-actor.js";
import { Stepper } from "../../src/actors/shard/steps/stepper.js";
import { Call } from "../../src/actors/shard/steps/steps.js";
import { liveKind } from "../../src/app.js";
import { machineAt } from "../../src/index.js";
import { MachineHistory } from "../../src/machine-nodes/views/history.js";
import { tree } from "../actors/sending/kit.js";
import { collectUncaught } from "../support/uncaught.js";
import { stage } from "./stage.js";

function slip(): never {
  throw new Error("it slipped");
}

function ownFault(): never {
  throw new Error("a fault of the library");
}

afterEach(() => void vi.restoreAllMocks());

describe("an invocation", () => {
  it("sends nothing after its failure, so the close of an old socket does not end the new one", async () => {
    const closes: (() => void)[] = [];
    const line = fromCallback(({ receive, sendBack }) => {
      receive(slip);
      return () => void closes.push(() => sendBack({ type: "closed" }));
    });
    const invoke = { id: "line", src: line, onError: { target: "online", reenter: true } };
    const online = { invoke, on: { write: { actions: forwardTo("line") }, closed: "offline" } };
    const { add, world, settled } = stage();
    const feed = machineAt(
      add("feed", { machine: createMachine({ initial: "online", states: { online, offline: {} } }) }),
      "feed",
    );
    await world.run(100);
    await settled(feed.send({ type: "write" }));

    expect(closes).toHaveLength(1);
    closes[0]?.();
    expect(await settled(feed.get())).toMatchObject({ value: "online" });
  });

  it("sends nothing after it has thrown in its start", async () => {
    const closes: (() => void)[] = [];
    const line = fromCallback(({ sendBack }) => {
      closes.push(() => sendBack({ type: "closed" }));
      slip();
    });
    const states = { first: { invoke: { src: line, onError: "spare" } }, spare: { on: { closed: "off" } }, off: {} };
    const { add, world, settled } = stage();
    const feed = machineAt(add("feed", { machine: createMachine({ initial: "first", states }) }), "feed");
    await world.run(100);

    closes[0]?.();
    expect(await settled(feed.get())).toMatchObject({ value: "spare" });
  });

  it("can remove an abort listener, and adds one only once", async () => {
    const [kept, removed, handleEvent] = [vi.fn(), vi.fn(), vi.fn()];
    const upload = fromPromise(({ signal }) => {
      for (const listener of [kept, kept, removed, { handleEvent }]) signal.addEventListener("abort", listener);
      signal.removeEventListener("abort", removed);
      return new Promise((resolve) => signal.addEventListener("abort", resolve));
    });
    const { add, world, settled } = stage();
    const shop = add("shop", { machine: createMachine({ invoke: { src: upload } }) });
    await world.run(100);
    await settled(shop.stop());

    expect([kept, removed, handleEvent].map(({ mock }) => mock.calls.length)).toEqual([1, 0, 1]);
    expect(kept.mock.contexts[0]).toBeInstanceOf(AbortSignal);
  });

  it("crashes its machine with the shape of a frame that has no type, and without its values", async () => {
    const socket = fromCallback(({ sendBack }) => sendBack({ iban: "DE02" } as never));
    const { add, world, logged } = stage();
    add("shop", { machine: createMachine({ invoke: { src: socket } }) });
    await world.run(100);

    const message = expect.stringMatching(/^an event must be an object with a type.* an object with the field iban$/);
    expect(logged("machine.crashed")).toMatchObject([{ err: { message } }]);
  });
});

describe("a fault in the handling of a step", () => {
  const machine = createMachine({ on: { ping: {}, crash: { actions: raise(slip) } } });

  it.each([
    ["recording a step", "ping", () => vi.spyOn(MachineHistory.prototype, "add").mockImplementationOnce(ownFault)],
    ["recording a crash", "crash", () => vi.spyOn(MachineHistory.prototype, "add").mockImplementationOnce(ownFault)],
    [
      "logging a crash",
      "crash",
      () => vi.spyOn(MachineHistory.prototype, "recordCrash").mockImplementationOnce(ownFault),
    ],
  ])("restarts a supervised machine whose %s throws", async (_, type, plant) => {
    const entry = vi.fn();
    const { add, world, settled } = stage();
    const shop = add("shop", { children: [{ id: "till", machine: createMachine({ ...machine.config, entry }) }] });
    await world.run(100);
    plant();
    await settled(
      machineAt(shop, "shop.till")
        .send({ type })
        .catch(() => {}),
    );

    expect(await settled(machineAt(shop, "shop.till").get())).toMatchObject({ status: "active" });
    expect(entry).toHaveBeenCalledTimes(2);
  });

  it("ends a live actor whose crash cannot be logged", async () => {
    const { host, cluster } = await tree();
    const plant = (): void => void vi.spyOn(LiveActor.prototype, "kind", "get").mockImplementationOnce(ownFault);
    const kind = liveKind("till", createMachine({ on: { crash: { actions: [plant, slip] } } }));
    const till = await cluster.settle(liveActors(host).of(kind).start("a"));

    await expect(cluster.settle(till.send({ type: "crash" }))).rejects.toThrow("it slipped");
    expect(await cluster.settle(till.ended)).toBe("failed");
  });
});

describe("in a shard", () => {
  /** The failure that follows cannot be added to the actor's steps. */
  function slipTwice(): never {
    vi.spyOn(Stepper.prototype, "add").mockImplementationOnce(ownFault);
    return slip();
  }

  async function shard() {
    const upload = vi.fn(() => new Promise(() => {}));
    const states = {
      idle: { on: { upload: "uploading", wait: "waiting", call: "calling" } },
      uploading: { invoke: { src: fromPromise(upload) } },
      waiting: { after: { 10: { actions: raise(slipTwice) } } },
      calling: { invoke: { src: fromPromise(async () => slipTwice()) } },
    };
    const later = { actions: raise(({ event }: { event: AnyEventObject }) => event["next"], { delay: 10 }) };
    const on = { later, crash: { actions: raise(slip) } };
    const kind = actorKind("job", createMachine({ initial: "idle", states, on } as never));
    const { add, cluster, world } = await tree();
    const site = await add("site");
    await cluster.settle(actors(site).host([kind], { state: memoryActors({ shards: 1 }) }));
    const jobs = actors(site).of(kind);
    const send = (id: string, event: object) => cluster.settle(jobs.send(id, event as never, { create: {} }));
    await send("other", { type: "upload" });
    await send("odd", { type: "nothing" });
    const expectOthersUndisturbed = async (): Promise<void> => {
      await world.run(30_000);
      expect(await send("other", { type: "nothing" })).toMatchObject({ value: "uploading" });
      expect(upload).toHaveBeenCalledOnce();
    };
    return { jobs, send, world, settle: cluster.settle.bind(cluster), expectOthersUndisturbed };
  }

  it("a step that delays an event without a type is rejected", async () => {
    const { send, expectOthersUndisturbed } = await shard();
    const sent = send("odd", { type: "later", next: { name: "ping" } });
    await expect(sent).rejects.toMatchObject({
      code: "ACTOR_NOT_STORABLE",
      message: expect.stringContaining("field name"),
    });
    await expectOthersUndisturbed();
  });

  it.each(["wait", "call"])(
    "an actor is paused if the failure after %s cannot be counted, and can be deleted",
    async (type) => {
      const { jobs, send, settle, expectOthersUndisturbed } = await shard();
      await send("odd", { type });
      await expectOthersUndisturbed();

      expect((await settle(jobs.explain("odd"))).pause?.reason).toContain("a fault of the library");
      expect(await settle(jobs.delete("odd"))).toBe(true);
    },
  );

  it("a caller is answered if the handling of its step throws", async () => {
    const { send, expectOthersUndisturbed } = await shard();
    vi.spyOn(Stepper.prototype, "attempt").mockImplementationOnce(ownFault);
    await expect(send("odd", { type: "crash" })).rejects.toThrow("a fault of the library");
    expect(await send("odd", { type: "nothing" })).toMatchObject({ value: "idle" });
    await expectOthersUndisturbed();
  });

  it("a caller is answered if its answer cannot be given", async () => {
    const { send, expectOthersUndisturbed } = await shard();
    vi.spyOn(Call.prototype, "resolve").mockImplementationOnce(ownFault);
    const surfaced = await collectUncaught(() =>
      expect(send("odd", { type: "nothing" })).rejects.toThrow("a fault of the library"),
    );
    expect(surfaced).toMatchObject([{ message: "a fault of the library" }]);
    await expectOthersUndisturbed();
  });
});
