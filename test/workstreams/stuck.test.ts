/** Who is stuck: a stream without progress that somebody waits for, and no stream that waits for one at work. */
import { expect, it } from "vitest";
import { type GroupOptions, parseTemplate, type RunningWorkstream, workstreams } from "../../src/services.js";
import { failureOf, hang, type Handlers, untilEvent } from "./kit.js";
import { inVirtualTime } from "./virtual-tree.js";

type Pause = (ms: number) => Promise<void>;

const NO_HEARTBEAT = { protocols: ["negotiation"] } as const;
const BRIEF = { timeoutMs: 5_000, graceMs: 2_000 };
const hangsOnce = (stream: RunningWorkstream) => (stream.attempt > 1 ? null : hang(stream));
const listens = async ({ receive }: RunningWorkstream) => (await receive()).body;

async function polls({ receive, signal }: RunningWorkstream): Promise<void> {
  while (!signal.aborted) await receive({ timeoutMs: 700 }).catch(() => {});
}

/** Waits briefly, again and again, with longer pauses than the grace. */
async function insist(
  { signal }: RunningWorkstream,
  pause: Pause,
  wait: (options: { timeoutMs: number }) => Promise<unknown>,
) {
  while ((await wait({ timeoutMs: 100 }).catch(() => null)) === null)
    await pause(2_900).then(() => signal.throwIfAborted());
}

/** Reports each second, for many times the timeout. */
async function toil({ report }: RunningWorkstream, pause: Pause): Promise<void> {
  for (let second = 0; second < 30; second++) await pause(1_000).then(report);
}

// Each of these groups waited for ever, while the heartbeats of its hung stream went on.
it.each<[string, Handlers, GroupOptions]>([
  [
    "a dependent",
    { a: hangsOnce, b: () => 1 },
    { convergence: "progressive", streams: [{ id: "a" }, { id: "b", dependencies: ["a"] }] },
  ],
  ["the end of a progressive group", { a: hangsOnce, b: () => 1 }, { convergence: "progressive" }],
  [
    "the end of a group in which another has failed",
    { a: hangsOnce, b: () => Promise.reject(Object.assign(new Error("no"), { isFinal: true })) },
    {},
  ],
  ["a stream in receive", { a: async (stream) => stream.send("b", await hangsOnce(stream)), b: listens }, {}],
  [
    "require_progress, at the end of a pipeline",
    { a: hangsOnce, b: () => 1 },
    { streams: [{ id: "b" }, { id: "a", dependencies: ["b"] }] },
  ],
  ["require_progress", { a: hangsOnce }, {}],
])("ends a hung stream that is waited for only by %s", (who, handlers, options) =>
  inVirtualTime(async ({ run, story }) => {
    const recovery = who.startsWith("require_progress") ? "require_progress: true" : "";
    const template = await parseTemplate(`coordination: { recovery: { ${recovery} } }`);
    await run(handlers, { ...BRIEF, ...template, ...options }).then((group) =>
      group.converge({ timeoutMs: 60_000 }).catch(() => {}),
    );
    expect(await story("guardian")).toEqual(["5 guardian.soft a", "7 guardian.hard a"]);
    expect(await story("stream.arrived")).toContain("8 stream.arrived a");
  }),
);

it("ends a hung stream whose lock another group waits for, and not once that has given up", () =>
  inVirtualTime(async ({ run, story, shop, b, pause }) => {
    const group = await run({ a: (stream) => stream.lockFile("/x").then(() => hangsOnce(stream)) }, BRIEF);
    await untilEvent(group, "resource.granted", "a");
    const other = async ({ lockFile }: RunningWorkstream) => {
      await lockFile("/x", { timeoutMs: 3_000 }).catch(() => pause(17_000));
      await lockFile("/x");
    };
    await workstreams(b).work({ other });
    await (await workstreams(shop).open("other", { streams: [{ id: "other" }] })).converge({ timeoutMs: 60_000 });
    expect(await story("guardian")).toEqual(["25 guardian.soft a", "27 guardian.hard a"]);
  }));

it("leaves alone a dependency that reports, and a quiet stream that nobody waits for", () =>
  inVirtualTime(async ({ run, story, pause }) => {
    const streams = [{ id: "a" }, { id: "b", dependencies: ["a"] }, { id: "quiet" }];
    const handlers: Handlers = { a: (stream) => toil(stream, pause), b: () => 1, quiet: () => pause(30_000) };
    await (await run(handlers, { ...BRIEF, streams })).converge();
    expect(await story("guardian")).toEqual([]);
  }));

it("leaves alone a quiet stream of a progressive group that is open for more", () =>
  inVirtualTime(async ({ shop, a, story, pause }) => {
    await workstreams(a).work({ quick: () => 1, quiet: hang });
    const group = await workstreams(shop).open("g", { ...BRIEF, convergence: "progressive" });
    await group.register({ id: "quick" }, { id: "quiet" });
    expect(await pause(30_000).then(() => story("guardian"))).toEqual([]);
  }));

// It was ended after each timeout, though its sender reported progress all the time.
it.each(["only works", "listens meanwhile"])("leaves alone a stream in receive whose sender %s", (how) =>
  inVirtualTime(async ({ run, story, pause }) => {
    const c = async (stream: RunningWorkstream) => {
      if (how === "listens meanwhile") stream.receive().catch(() => {});
      await toil(stream, pause).then(() => stream.send("b", "done"));
    };
    expect(await (await run({ a: () => 1, b: listens, c }, BRIEF)).converge()).toMatchObject({ b: "done" });
    expect(await story("guardian")).toEqual([]);
  }),
);

it("leaves alone a single stream that waits for a message from outside", () =>
  inVirtualTime(async ({ run, story, pause }) => {
    const group = await run({ a: listens }, BRIEF);
    await pause(30_000).then(() => group.send("a", 1));
    expect([await group.converge(), await story("guardian")]).toEqual([{ a: 1 }, []]);
  }));

it("counts the time of a stream that hangs after its message from that message on", () =>
  inVirtualTime(async ({ run, story, pause }) => {
    const b = (stream: RunningWorkstream) => (stream.attempt > 1 ? null : listens(stream).then(() => hang(stream)));
    const c = async (stream: RunningWorkstream) => {
      await toil(stream, pause).then(() => stream.send("b", 1));
      await toil(stream, pause);
    };
    await (await run({ a: () => 1, b, c }, BRIEF)).converge();
    expect(await story("guardian")).toEqual(["35 guardian.soft b", "37 guardian.hard b"]);
  }));

it.each<[string, Handlers]>([
  ["waits for a message, too", { a: listens, b: listens }],
  // Each timeout made a sender of one for a moment, and the other's time began anew.
  ["polls for a message, too", { a: polls, b: polls }],
  ["has returned", { a: listens, b: () => 1 }],
  [
    "waits for its lock",
    {
      a: (stream) => stream.lockFile("/x").then(() => stream.send("b", 1).then(() => listens(stream))),
      b: (stream) => listens(stream).then(() => stream.lockFile("/x").then(() => 1)),
    },
  ],
])("ends a stream in receive whose only sender %s, and says so", (_, handlers) =>
  inVirtualTime(async ({ run, pause }) => {
    const group = await run(handlers, { ...BRIEF, retriesMax: 0, fallback: "fail" });
    expect(await pause(30_000).then(() => group.activeStreams())).toEqual([]);
    expect((await failureOf(group)).message).toContain(
      "a failed: the guardian ended it: no progress for 5000 ms while it waits for a message that no stream can send",
    );
  }),
);

// Each of these groups waited for ever.
it.each<[string, (pause: Pause) => Handlers]>([
  [
    "the only sender of a receiver whose lock a third one waits for",
    (pause) => ({
      r: (stream) => stream.lockFile("/x").then(() => listens(stream)),
      w: ({ lockFile }) => pause(500).then(() => lockFile("/x").then(() => 1)),
      h: async (stream) => stream.send("r", await hangsOnce(stream)),
    }),
  ],
  [
    "the holder of a lock that is asked for again and again",
    (pause) => ({
      h: (stream) => stream.lockFile("/x").then(() => hangsOnce(stream)),
      w: (stream) => pause(500).then(() => insist(stream, pause, (options) => stream.lockFile("/x", options))),
    }),
  ],
  [
    "the only sender of a poller that reports",
    (pause) => ({
      h: async (stream) => stream.send("p", await hangsOnce(stream)),
      p: (stream) => insist(stream, pause, (options) => stream.heartbeat().then(() => stream.receive(options))),
    }),
  ],
])("ends a hung stream that is %s", (_, handlers) =>
  inVirtualTime(async ({ run, story, pause }) => {
    await (await run(handlers(pause), BRIEF)).converge({ timeoutMs: 20_000 });
    expect(await story("guardian.hard")).toEqual([expect.stringMatching(/^[789] guardian.hard h$/)]);
  }),
);

// Its sender's progress counted for it only if it came during one of its short waits.
it.each([{}, NO_HEARTBEAT])("leaves alone a poller whose sender listens and reports: %o", (options) =>
  inVirtualTime(async ({ run, story, pause }) => {
    const c = async (stream: RunningWorkstream) => {
      stream.receive().catch(() => {});
      await toil(stream, pause).then(() => stream.send("p", "done"));
    };
    await (await run({ p: (stream) => insist(stream, pause, stream.receive), c }, { ...BRIEF, ...options })).converge();
    expect(await story("guardian")).toEqual([]);
  }),
);

// The sender counted as one in receive, so that nobody seemed able to send.
it.each<[string, (stream: RunningWorkstream) => unknown]>([
  ["has polled and reported", ({ receive, report }) => receive({ timeoutMs: 100 }).catch(() => report())],
  ["listens meanwhile", ({ receive }) => void receive().catch(() => {})],
])("leaves alone a receiver whose sender waits for a lock and %s", (_, before) =>
  inVirtualTime(async ({ run, story, pause, shop, b }) => {
    await workstreams(b).work({ o: ({ lockFile }) => lockFile("/x").then(() => pause(30_000)) });
    await untilEvent(await workstreams(shop).open("o", { streams: [{ id: "o" }] }), "resource.granted", "o");
    const c = async (stream: RunningWorkstream) => {
      await before(stream);
      await stream.lockFile("/x").then(() => stream.send("r", 1));
    };
    await (await run({ r: listens, c }, { ...BRIEF, ...NO_HEARTBEAT })).converge();
    expect(await story("guardian")).toEqual([]);
  }),
);

// None of these reports. They would be ended if every pause in the waiting left the time running.
it.each<[string, (pause: Pause) => Handlers]>([
  [
    "holds a seat while others take turns with the second",
    (pause) => {
      const turns = async ({ request }: RunningWorkstream) => {
        for (let turn = 0; turn < 10; turn++) {
          const grant = await request({ seats: 1 });
          await pause(1_000).then(() => grant.release());
          await pause(2_000);
        }
      };
      return { quiet: ({ request }) => request({ seats: 1 }).then(() => pause(30_000)), a: turns, b: turns };
    },
  ],
  [
    "gives its lock back between the tries of another",
    (pause) => ({
      quiet: async ({ lockFile }) => {
        for (let turn = 0; turn < 10; turn++)
          await lockFile("/x").then((lock) => pause(3_000).then(() => lock.release()));
      },
      a: async ({ lockFile }) => {
        for (let turn = 0; turn < 9; turn++)
          await pause(3_100).then(() => lockFile("/x", { timeoutMs: 10 }).catch(() => {}));
      },
    }),
  ],
  [
    "feeds a poller",
    (pause) => ({
      quiet: async ({ send }) => {
        for (let turn = 0; turn < 8; turn++) await pause(4_000).then(() => send("a", turn));
      },
      a: async (stream) => {
        for (let turn = 0; turn < 8; turn++) await insist(stream, pause, stream.receive);
      },
    }),
  ],
  [
    "tries again and again for the lock of one at work",
    (pause) => ({
      quiet: (stream) => pause(500).then(() => insist(stream, pause, (options) => stream.lockFile("/x", options))),
      a: (stream) => stream.lockFile("/x").then(() => toil(stream, pause)),
      b: () => 1,
    }),
  ],
  [
    "was polled for once",
    (pause) => ({
      quiet: () => pause(30_000),
      a: ({ receive }) => receive({ timeoutMs: 100 }).catch(() => pause(30_000)),
    }),
  ],
])("leaves alone a quiet stream that %s", (_, handlers) =>
  inVirtualTime(async ({ run, story, pause }) => {
    await (await run(handlers(pause), { ...BRIEF, resources: { seats: 2 } })).converge();
    expect(await story("guardian")).toEqual([]);
  }),
);

// It said only that one waits for its turn and the other for a message.
it("says why a failed stream waits for its turn behind one that waits for its message", () =>
  inVirtualTime(async ({ run, pause }) => {
    const group = await run({ a: () => Promise.reject(new Error("kaputt")), b: listens }, { retriesMax: 0 });
    const { explanation, streams } = await pause(5_000).then(() => group.status());
    expect(explanation).toContain("it runs one stream at a time");
    expect(streams.map((each) => each.explanation)).toEqual([
      "it waits for its turn; failed attempts: 1, the last: kaputt",
      "it waits for a message that no stream can send now: the guardian wakes after 10 min of that",
    ]);
  }));

// It was left behind for the root's silence, and cleaned up beside the next attempt.
it("lets a handler end that waits for the root when its grace is over", () =>
  inVirtualTime(async ({ run, pause, world, shop }) => {
    const steps: string[] = [];
    const a = async (stream: RunningWorkstream) => {
      steps.push(`begins ${stream.attempt}`);
      if (stream.attempt > 1) return;
      await hang(stream).catch(() => world.processOf(shop).stop());
      void pause(3_000).then(() => world.processOf(shop).continue());
      await stream.save("half").then(() => pause(1_500));
      steps.push("has cleaned up");
      stream.signal.throwIfAborted();
    };
    await (await run({ a }, { ...BRIEF, requireProgress: true, retryDelayMs: 1 })).converge();
    expect(steps).toEqual(["begins 1", "has cleaned up", "begins 2"]);
  }));
