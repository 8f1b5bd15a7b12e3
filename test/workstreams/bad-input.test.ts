/** Wrong options, wrong templates, and every limit. */
import { expect, it } from "vitest";
import { wholeStore } from "../../src/coordination/store/store.js";
import { parseTemplate, workstreams } from "../../src/services.js";
import { inMemory } from "../coordination/engines.js";
import { failureOf, pair } from "./kit.js";
import { inVirtualTime } from "./virtual-tree.js";

const TEMPLATE = `coordination:
  convergence_type: "barrier"

  isolation:
    workspace: "isolated"
    file_access: "exclusive_write"

  state_management:
    type: "immutable"
    sync_interval: 300

  protocols:
    - "registration"
    - "heartbeat"
    - "negotiation"

  recovery:
    max_retries: 2
    timeout: 600
    fallback: "sequential"
    require_progress: true
`;

it("reads every field of a template", async () => {
  expect(await parseTemplate(`agent: reviewer\n${TEMPLATE}`)).toEqual({
    convergence: "barrier",
    workspace: "isolated",
    fileAccess: "exclusive_write",
    state: "immutable",
    syncIntervalMs: 300_000,
    protocols: ["registration", "heartbeat", "negotiation"],
    retriesMax: 2,
    timeoutMs: 600_000,
    fallback: "sequential",
    requireProgress: true,
  });
});

it.each([
  [
    "barrier",
    "fence",
    'line 2: coordination.convergence_type must be one of barrier, progressive, checkpoint, got "fence"',
  ],
  ["file_access", "access", "line 6: coordination.isolation.access must be one of the options workspace, file_access"],
  ["300", "5m", "line 10: coordination.state_management.sync_interval must be a number of seconds"],
  ["heartbeat", "pulse", "line 14: coordination.protocols.1 must be one of"],
  [": 2", ": -1", "line 18: coordination.recovery.max_retries must be an integer >= 0"],
  ["true", "1", "line 21: coordination.recovery.require_progress must be"],
  ["timeout", "max_retries", "line 19: template must be well-formed YAML"],
  ["coordination", "other", "line 1: coordination must be an object"],
])("names line and rule of a template with %s as %s", async (good, bad, message) => {
  await expect(parseTemplate(TEMPLATE.replace(good, bad))).rejects.toMatchObject({
    code: "INVALID_TEMPLATE",
    message: expect.stringContaining(message),
  });
});

it("names the option that is wrong", () =>
  inVirtualTime(async ({ run, shop }) => {
    const { a } = await pair(run);
    const open = (options: object) => () => workstreams(shop).open("x", options);
    const calls = {
      convergance: open({ convergance: "barrier" }),
      timeoutMs: open({ timeoutMs: 1_000, heartbeatIntervalMs: 900 }),
      "ignore[0]": open({ ignore: [""] }),
      "resources.gpu": open({ resources: { gpu: 0.5 } }),
      "streams[0].id": open({ streams: [{}] }),
      "streams[0].dependencies": open({ streams: [{ id: "a", dependencies: "b" }] }),
      handlers: () => workstreams(shop).work({}),
      "amounts.gpu": () => a.request({ gpu: 1 }, { atLeast: { gpu: 2 } }),
      path: () => a.lockFile("x".repeat(2_000)),
      name: () => workstreams(shop).open("a\nb"),
      mode: () => a.lockFile("x", { mode: "append" as never }),
      status: () => a.heartbeat("x".repeat(2_000)),
      value: () => a.state.set("x", undefined),
    };
    for (const [option, call] of Object.entries(calls))
      await expect(call()).rejects.toMatchObject({ code: "INVALID_OPTION", option });
    expect(() => a.report(() => {})).toThrow("status");
    expect(() => a.workspace).toThrow("open its group with a target");
  }));

it("keeps every limit, and fails a stream whose result cannot travel", () =>
  inVirtualTime(
    async ({ run, shop }) => {
      const { a, group, finishA, finishB } = await pair(run);
      await Promise.all([a.send("b", 1), a.lockFile("x")]);
      const calls = {
        TOO_MANY_GROUPS: () => workstreams(shop).open("x"),
        GROUP_EXISTS: () => workstreams(shop).open("g", { retriesMax: 9 }),
        UNKNOWN_GROUP: () => workstreams(shop).get("x"),
        TOO_MANY_STREAMS: () => group.register({ id: "c" }),
        MAILBOX_FULL: () => a.broadcast(2),
        TOO_MANY_GRANTS: () => a.lockFile("y"),
        TOO_LARGE: () => a.save("x".repeat(200)),
      };
      for (const [reason, call] of Object.entries(calls)) await expect(call()).rejects.toMatchObject({ reason });
      finishA("x".repeat(200));
      finishB(new Map());
      expect((await failureOf(group)).message).toMatch(
        /a failed: the handler has run, but its result cannot be stored: the result has 201 bytes.*b failed: .*Map/,
      );
      expect(await (await workstreams(shop).open("x")).converge()).toEqual({});
    },
    { workstreams: { groupsMax: 1, streamsMax: 2, messagesMax: 1, grantsMax: 1, valueBytesMax: 100 } },
  ));

it("waits for a worker and for a full board, stays open for more streams, and is forgotten with its state", () =>
  inVirtualTime(
    async ({ shop, a, pause }) => {
      const group = await workstreams(shop).open("g");
      await group.register({ id: "s" }, { id: "__proto__", type: "s" });
      expect((await group.activeStreams())[0]?.explanation).toContain("no node works on workstreams");
      await workstreams(a).work({ s: ({ state, id }) => state.set(id, 1) });
      await pause(3_000);
      expect((await group.status()).explanation).toContain("open for more streams");
      void group.register({ id: "late", type: "s" });
      expect(Object.keys(await group.converge())).toEqual(["s", "__proto__", "late"]);
      await pause(6_000);
      expect([await workstreams(shop).list(), (await wholeStore(shop).list()).entries]).toEqual([[], []]);
    },
    { tasks: { tasksMax: 1 }, workstreams: { endedMs: 5_000 } },
  ));

// Values were read when their turn came; spreading a stream threw; an error with half a character got no retry.
it("takes values as they are at the call, and bears odd handlers", () =>
  inVirtualTime(async ({ run }) => {
    const group = await run({
      a: async ({ partial, ...stream }) => {
        if (partial !== undefined) return [partial, (await stream.receive()).body, await stream.state.get("x")];
        const value = [1];
        const calls = [stream.save(value), stream.send("a", value, { isDurable: true }), stream.state.set("x", value)];
        value.push(2);
        await Promise.all(calls);
        throw new Error("\ud800");
      },
    });
    expect(await group.converge()).toEqual({ a: [[1], [1], [1]] });
  }));

// A message of 124 levels was accepted and could never be received, nor could any after it.
it("carries values of 100 levels everywhere, and refuses deeper ones at the call", () =>
  inVirtualTime(async ({ run }) => {
    const deepest = Array.from({ length: 100 }).reduce((inner) => [inner], Uint8Array.of(1));
    const { a, b, group, finishA, finishB } = await pair(run);
    const calls = {
      body: (value: unknown) => a.send("b", value),
      partial: a.save,
      status: a.heartbeat,
      value: (value: unknown) => a.state.set("x", value),
      "streams[0].input": (input: unknown) => group.register({ id: "c", type: "a", input }),
    };
    for (const [field, call] of Object.entries(calls)) {
      await expect(call({ deepest })).rejects.toMatchObject({ code: "UNSUPPORTED_PAYLOAD", field });
      await call(deepest);
    }
    const [{ body }, [change], [active]] = [await b.receive(), await b.state.changeLog(), await group.activeStreams()];
    expect([body, change?.value, active?.status]).toEqual([deepest, deepest, deepest]);
    finishA(deepest);
    finishB({ deepest });
    const { message, results, status } = await failureOf(group);
    expect(message).toContain(
      "b failed: the handler has run, but its result cannot be stored: result is nested deeper than 100 levels",
    );
    expect([results, status.streams[1]?.failures]).toEqual([{ a: deepest, c: deepest }, 1]);
  }));

// With many streams the last result was discarded; at a worker of many resources the group hung, and so did its cancellation.
it.each([
  { count: 100, resourceCount: 0 },
  { count: 8, resourceCount: 300 },
])("converges though a decision takes more than a record of the log: %o", ({ count, resourceCount }) =>
  inVirtualTime(
    async ({ shop, a, pause }) => {
      const resources = Object.fromEntries(Array.from({ length: resourceCount }, (_, place) => [`device-${place}`, 1]));
      await workstreams(a).work({ s: () => pause(1_000) }, { resources });
      const group = await workstreams(shop).open("g");
      for (let place = 0; place < count; place++)
        await group.register({ id: String(place).padEnd(100, "."), type: "s" });
      expect(Object.keys(await group.converge({ timeoutMs: 60_000 }))).toHaveLength(count);
    },
    { engine: { ...inMemory, open: async (world) => ({ ...(await inMemory.open(world)), recordBytesMax: 16_384 }) } },
  ),
);

it("refuses a template's field that lacks its indentation, and a file's name", async () => {
  const unindented = "coordination:\n  convergence_type: barrier\nrecovery:\n  max_retries: 0";
  await expect(parseTemplate(unindented)).rejects.toMatchObject({ line: 3, field: "recovery" });
  await expect(parseTemplate("review.yaml")).rejects.toThrow("the text of a YAML file, not its name");
});
