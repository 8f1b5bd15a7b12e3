/** Asks whose receiver has a process or thread of its own. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { ask, childProcess, createNode, machineAt, memoryTransport, workerThread } from "../../src/index.js";
import { PATIENCE_MS } from "../support/patience.js";
import { programUrl } from "./program-url.js";

const PROGRAM = programUrl("renderer.mjs");
const within = { timeoutMs: PATIENCE_MS };
const long = { timeoutMs: 10 * PATIENCE_MS };

test.each([
  ["process", childProcess],
  ["thread", workerThread],
])("asks fail when their receiver's %s exits, and its successor answers new ones", async (_, starter) => {
  const input = { event: { type: "render" }, ...long };
  let fail: (error: unknown) => void;
  const failed = new Promise((resolve) => (fail = resolve));
  const onError = { target: "idle", actions: ({ event }: { event: { error: unknown } }) => fail(event.error) };
  const machine = createMachine({
    initial: "idle",
    states: { idle: { on: { go: "asking" } }, asking: { invoke: { src: ask("renderer"), input, onError } } },
  });
  const children = [{ id: "renderer", start: starter(PROGRAM), startTimeoutMs: PATIENCE_MS }];
  await using press = createNode({ path: "press", transport: memoryTransport(), logger: "silent", machine, children });
  await press.start();
  await press.until("SYNCHRONIZED", within);
  const [renderer, fonts] = [machineAt(press, "press.renderer"), machineAt(press, "press.renderer.fonts")];
  await machineAt(press, "press").send({ type: "go" });
  const plain = [renderer, fonts].map((each) => each.ask({ type: "render" }, long).catch((error: unknown) => error));
  for (const each of [renderer, fonts]) expect(await each.ask({ type: "ping" }, within)).toBe("pong");

  await renderer.send({ type: "exit" }).catch(() => {});
  for (const error of await Promise.all([failed, ...plain]))
    expect(error).toMatchObject({
      code: "ASK_FAILED",
      message: expect.stringContaining("has exited before the reply"),
    });
  await renderer.get(within);
  await press.until("SYNCHRONIZED", within);
  expect(await renderer.ask({ type: "ping" }, within)).toBe("pong");
});
