/** Code that is accepted but is probably a mistake gets one warning. */
import { expect, it } from "vitest";
import { createMachine, sendTo, setup, spawnChild, stopChild } from "xstate";
import { actorKind, liveKind, sendToRoom, startApp } from "../../src/app.js";
import { ignoreStalls } from "../support/stall-free-clock.js";
import { recorder } from "./shop.js";
import { shopOn } from "./storages.js";

ignoreStalls();

const SHOP = { name: "shop", storage: "memory" };

it("warns of a version that its release cannot follow", async () => {
  const { logger, warnings } = recorder();
  const actors = ["2.0.0", "2.0.0-rc.1"].map((version, place) => actorKind(`k${place}`, createMachine({ version })));
  await (await startApp({ ...SHOP, logger, actors })).stop();
  expect(warnings).toMatchObject([{ event: "actors.versionUnordered", kind: "k1" }]);
});

it("warns of a misspelled kind in sendToRoom, but not of an empty room or of another replica's kind", async () => {
  const { logger, warnings } = recorder();
  const actions = ["guest", "geust", "moderator"].map((kind) => sendToRoom(kind, "lobby", { type: "said" }));
  const guest = liveKind("guest", createMachine({ on: { say: { actions: actions as never } } }));
  await using app = await startApp({ ...SHOP, logger });
  await using ann = await app.live.of(guest).start("ann");
  await ann.send({ type: "say" });
  await ann.send({ type: "say" });
  await ann.join("lobby");
  await ann.leave("lobby");
  expect(warnings).toMatchObject([{ event: "live.unknownKind", kind: "geust" }]);
});

it("warns of an event to a misspelled child, but not of one to a removed child", async () => {
  const { logger, warnings } = recorder();
  const job = createMachine({ initial: "over", states: { over: { type: "final" } } });
  const machine = setup({ actors: { job } }).createMachine({
    entry: spawnChild("job", { id: "job-1" }),
    on: {
      tell: { actions: sendTo(({ event }) => String(event["to"]), { type: "hello" }) },
      halt: { actions: stopChild("absent") },
    },
  });
  const batch = actorKind("batch", machine, { finishedChildrenMax: 0 });
  await using app = await startApp({ ...SHOP, logger, actors: [batch] });
  await app.actors.of(batch).create("b");
  await app.actors.of(batch).send("b", { type: "halt" });
  for (const to of ["job-1", "jbo-1", "jbo-1"]) await app.actors.of(batch).send("b", { type: "tell", to });
  expect(warnings).toMatchObject([{ event: "actor.unknownChild", kind: "batch", id: "b", child: "jbo-1" }]);
});

it("tells a misspelled child from one that was removed before a restart", async () => {
  const { logger, warnings } = recorder();
  const shop = await shopOn("a folder");
  const deploy = async (ids: readonly string[]): Promise<void> => {
    const actors = {
      once: createMachine({ initial: "over", states: { over: { type: "final" } } }),
      idle: createMachine({}),
    };
    const machine = setup({ actors }).createMachine({
      entry: [spawnChild("once", { id: "import" }), spawnChild("idle", { id: "mailer" })],
      on: { tell: { actions: sendTo(({ event }) => String(event["to"]), { type: "hello" }) } },
    });
    const batch = actorKind("batch", machine, { finishedChildrenMax: 0 });
    await using app = await startApp({ ...shop, logger, actors: [batch] });
    await app.actors.of(batch).create("b");
    for (const to of ids) await app.actors.of(batch).send("b", { type: "tell", to });
  };
  await deploy(["import"]);
  await deploy(["import", "mailr"]);
  expect(warnings).toMatchObject([{ event: "actor.unknownChild", child: "mailr" }]);
});
