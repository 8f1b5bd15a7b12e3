/** The reading of a live actor that has started again after a crash. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { liveKind } from "../../../src/app.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { testApp } from "../../../src/testing/index.js";

test("its recent events mark each one that has crashed it", async () => {
  const machine = createMachine({ on: { login: { actions: () => JSON.parse("") } } });
  await using app = await testApp({ name: "shop", logger: "silent" });
  const session = await app.live.of(liveKind("session", machine, { restart: "transient" })).start("a", undefined);
  for (let crash = 0; crash < 2; crash++) {
    await expect(session.send({ type: "login" })).rejects.toThrow("JSON");
    await app.pass(10_000);
  }
  const reading = await new Observer(app.node).read("liveActor", { kind: "session", id: "a" });
  expect(reading?.status).toBe("active");
  const [start, login] = [
    { event: "(start)", error: "" },
    { event: "login", error: expect.stringContaining("JSON") },
  ];
  expect(reading?.events).toMatchObject([start, login, start, login, start]);
});
