/** `backup --all` of an application on JetStream that is at work. */
import { expect, it } from "vitest";
import { assign, setup } from "xstate";
import { actorKind, sendToActor, startApp } from "../../../src/app.js";
import { realClock } from "../../../src/base/time/real-clock.js";
import { elect } from "../../../src/index.js";
import { HOLD, RELEASE, WriteHold } from "../../../src/log/jet-stream-hold.js";
import { decodeRecord } from "../../../src/log/record-codec.js";
import { jetStreamLog } from "../../../src/nats.js";
import { temporaryFolder } from "../../app/storages.js";
import { runCli } from "../../cli/run-cli.js";
import { eventually } from "../../support/eventually.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { ask, connect, get, leads, set } from "./jet-stream-kit.js";

const IDS = Array.from({ length: 12 }, (_, place) => `a-${place}`);
const TYPES: { context?: { coins: number }; events?: { type: "give"; to: string } | { type: "get" } } = {};
const account = actorKind(
  "account",
  setup({ types: TYPES }).createMachine({
    context: { coins: 0 },
    on: {
      give: {
        actions: [
          assign({ coins: ({ context }) => context.coins - 1 }),
          sendToActor("account", ({ event }) => event.to, { type: "get" }),
        ],
      },
      get: { actions: assign({ coins: ({ context }) => context.coins + 1 }) },
    },
  }),
);
const BANK = { name: "bank", logger: "silent", actors: [account] } as const;

it("saves every message between actors once, and rejects a backup without the actors", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const folder = temporaryFolder();
  const source = ["--tree", "bank", "--servers", server.url];
  {
    await using app = await startApp({ ...BANK, storage: "jetstream", nats: server.url });
    const accounts = app.actors.of(account);
    await Promise.all(IDS.map((id) => accounts.create(id)));
    const done = new AbortController();
    const load = IDS.map(async (id, place) => {
      const to = IDS[place % 2] ?? "";
      while (!done.signal.aborted) await accounts.send(id, { type: "give", to });
    });
    await runCli(["backup", `${folder}/saved`, "--all", ...source]).finally(() => done.abort());
    await Promise.all(load);
  }
  await runCli(["restore", `${folder}/saved`, "--dir", `${folder}/data`]);
  await using copy = await startApp({ ...BANK, storage: `file:${folder}/data` });
  await eventually(async () => {
    const states = await Promise.all(IDS.map((id) => copy.actors.of(account).get(id)));
    const coins = states.map((state) => state?.context.coins ?? NaN);
    expect(coins[0]).toBeGreaterThan(0);
    expect(coins.reduce((sum, each) => sum + each)).toBe(0);
  });

  for (const from of [source, ["--dir", `${folder}/data`, "--tree", "bank"]]) {
    expect((await runCli(["backup", `${folder}/one`, ...from], { code: 2 })).stderr).toContain("give --all");
    await runCli(["backup", `${folder}/one`, ...from, "--log", "bank", "--overwrite"]);
  }
});

it("goes on writing after a hold that nothing releases", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const transport = await connect(server.url);
  const log = jetStreamLog(transport);
  await using election = elect("l", { log });
  const term = await leads(election);
  let isHeld = false;
  const backup = log.open("l", {
    record: (bytes) => void (isHeld ||= Buffer.compare(bytes, HOLD) === 0),
    caughtUp: () => backup.append(HOLD),
    reset: () => {},
    failed: () => {},
  });
  await eventually(() => expect(isHeld).toBe(true));
  await backup.close();
  await set(term, "key", 1);
  expect(await get(term, "key")).toBe(1);
  expect((await ask(transport, "STREAM.INFO.ft-t-log-l")).config.num_replicas).toBe(1);
});

it("holds and releases at the frozen marks, which are no log records", () => {
  const [hold, release] = [Buffer.from("fractal-tree hold 1"), Buffer.from("fractal-tree release 1")];
  expect([HOLD, RELEASE]).toEqual([hold, release]);
  expect([hold, release].map(decodeRecord)).toEqual([null, null]);
  const written: Uint8Array[] = [];
  const records = [Buffer.from("one"), Buffer.from("two")];
  const gate = new WriteHold(realClock, 3_000, (record) => written.push(record));
  gate.read(hold);
  expect(records.map((record) => gate.keeps(record))).toEqual([true, true]);
  gate.read(release);
  expect(written).toEqual(records);
  expect(gate.keeps(Buffer.from("three"))).toBe(false);
});
