/** A listener or a subscriber of a machine's actor fails. Vitest fails the run for any uncaught error. */
import { describe, expect, it } from "vitest";
import { type AnyActorRef, type AnyStateMachine, createEmptyActor, createMachine, emit, fromCallback } from "xstate";
import { actorKind, actors } from "../../src/actors.js";
import { liveActors } from "../../src/actors/live/live.js";
import { liveKind } from "../../src/app.js";
import { machineAt } from "../../src/index.js";
import { tree } from "../actors/sending/kit.js";

type Tree = Awaited<ReturnType<typeof tree>>;
type Send = (event: { type: string }) => Promise<unknown>;

const KINDS = {
  supervised: async ({ add }: Tree, machine: AnyStateMachine): Promise<Send> => {
    const site = await add("site", { children: [{ id: "m", machine }] });
    return (event) => machineAt(site, "shop.site.m").send(event);
  },
  live: async ({ host, cluster }: Tree, machine: AnyStateMachine): Promise<Send> => {
    const actor = await cluster.settle(liveActors(host).of(liveKind("door", machine)).start("a"));
    return (event) => actor.send(event);
  },
  durable: async ({ add, cluster }: Tree, machine: AnyStateMachine): Promise<Send> => {
    const [kind, site] = [actorKind("door", machine), await add("site")];
    await cluster.settle(actors(site).host([kind], { state: cluster.state }));
    await cluster.settle(actors(site).of(kind).create("a"));
    return (event) => actors(site).of(kind).send("a", event);
  },
};

const FAILURES = {
  throws: (): never => {
    throw new Error("socket closed");
  },
  rejects: (): Promise<never> => Promise.reject(new Error("socket closed")),
};

const ringing = fromCallback(({ receive, emit: ring }) => receive(() => ring({ type: "rang" })));

const door = (listen: (self: AnyActorRef) => unknown): AnyStateMachine =>
  createMachine({
    invoke: { id: "bell", src: ringing },
    initial: "shut",
    on: {
      listen: { actions: ({ self }) => void listen(self) },
      ring: { target: ".open", actions: [emit({ type: "rang" }), ({ self }) => bellOf(self).send({ type: "ring" })] },
      close: ".shut",
      leave: ".gone",
      crash: { actions: FAILURES.throws },
    },
    states: { shut: {}, open: {}, gone: { type: "final" } },
  });

const bellOf = (self: AnyActorRef): AnyActorRef => self.getSnapshot().children.bell;

async function started(kind: keyof typeof KINDS, listen: (self: AnyActorRef) => unknown) {
  const made = await tree();
  const give = await KINDS[kind](made, door(listen));
  const send = async (type: string): Promise<unknown> => {
    const view = await made.cluster.settle(give({ type }));
    await made.world.run(100);
    return view;
  };
  await send("listen");
  const errors = () => made.lines.flatMap(({ err }) => (err === undefined ? [] : [(err as Error).message]));
  return { send, errors, texts: made.texts };
}

describe.each(["supervised", "live", "durable"] as const)("a %s machine", (kind) => {
  it("logs the values of a record that a listener rejects with", async () => {
    const { send, texts } = await started(kind, (self) => self.on("rang", () => Promise.reject({ status: 429 })));
    await send("ring");
    expect(texts).toContainEqual(expect.stringContaining('{"status":429}'));
  });

  describe.each(Object.entries(FAILURES))("with a listener that %s", (_, fail) => {
    it.each<[string, (self: AnyActorRef) => unknown]>([
      ["an emitted event", (self) => self.on("rang", fail)],
      ["an invocation's emitted event", (self) => bellOf(self).on("*", fail)],
      ["a snapshot", (self) => self.subscribe(fail)],
      ["a snapshot for an observer", (self) => self.subscribe({ next: fail })],
    ])("at %s logs the error, and goes on", async (__, listen) => {
      const { send, errors } = await started(kind, listen);
      await send("ring");
      expect(errors()).toContain("socket closed");
      expect(await send("close")).toMatchObject({ value: "shut" });
    });

    it.runIf("select" in createEmptyActor())("at a selection logs the error", async () => {
      const { send, errors } = await started(kind, (self) => self.select(({ value }) => value).subscribe(fail));
      await send("ring");
      expect(errors()).toContain("socket closed");
    });

    it("at an inspection event logs the error, and goes on", async () => {
      const { send, errors } = await started(kind, (self) => self.system.inspect(fail));
      await send("ring");
      expect(await send("close")).toMatchObject({ value: "shut" });
      expect(errors()).toContain("socket closed");
    });

    it("at its end logs the error", async () => {
      const { send, errors } = await started(kind, (self) => self.subscribe({ complete: fail }));
      await send("leave");
      expect(errors()).toContain("socket closed");
    });
  });
});

it.each(["supervised", "live"] as const)("crashes only a %s machine whose subscriber takes no errors", async (kind) => {
  const { send } = await started(kind, (self) => self.subscribe(() => {}));
  await expect(send("crash")).rejects.toThrow("socket closed");
  // XState would throw from a real timer.
  await new Promise((resolve) => setTimeout(resolve, 0));
});
