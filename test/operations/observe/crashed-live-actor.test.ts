/** The reading of a live actor after a crash. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind } from "../../../src/app.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { testApp } from "../../../src/testing/index.js";
import { Cluster } from "../../actors/cluster/kit.js";

test("its recent events mark each one that has crashed it", async () => {
  const machine = createMachine({ on: { login: { actions: () => JSON.parse("") } } });
  await using app = await testApp({ name: "shop", logger: "silent" });
  const session = await app.live.of(liveKind("session", machine, { restart: "transient" })).start("a", undefined);
  for (let crash = 0; crash < 2; crash++) {
    await expect(session.send({ type: "login" })).rejects.toThrow("JSON");
    await app.pass(10_000);
  }
  const reading = await new Observer(app.node).read("liveActor", { kind: "session", id: "a", withCrash: true });
  expect(reading?.status).toBe("active");
  const [start, login] = [
    { event: "(start)", error: "" },
    { event: "login", error: expect.stringContaining("JSON") },
  ];
  expect(reading?.events).toMatchObject([start, login, start, login, start]);
});

test("one that has ended at its crash is null, unless the reader asks for the crash", async () => {
  const machine = createMachine({ on: { login: { actions: () => JSON.parse("") } } });
  await using app = await testApp({ name: "shop", logger: "silent" });
  const session = await app.live.of(liveKind("session", machine)).start("a", undefined);
  await expect(session.send({ type: "login" })).rejects.toThrow("JSON");
  await app.pass(10_000);
  const [observer, address] = [new Observer(app.node), { kind: "session", id: "a" }];
  expect(await observer.read("liveActor", address)).toBeNull();
  expect(await observer.read("liveActor", { ...address, withCrash: true })).toMatchObject({ status: "error" });
});

test("a stalled replica does not hold up the reading of an actor that runs on another", async () => {
  const cluster = new Cluster({ isHosting: false });
  const kind = liveKind("session", createMachine({}));
  for (const name of ["a", "b"]) {
    const node = cluster.node(name);
    await cluster.world.run(2_000);
    await cluster.settle(liveActors(node).of(kind).start(name));
  }
  cluster.world.host("b").pause(5_000);
  let found: unknown;
  const asked = new Observer(cluster.root).read("liveActor", { kind: "session", id: "a", withCrash: true });
  void asked.then((reading) => (found = reading?.id));
  await cluster.world.run(500);
  expect(found).toBe("a");
});
