/** Compares what Stately's receiver gets with what XState's own inspection saw, in two processes whose clocks are wrong. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, inject, onTestFinished, test } from "vitest";
import { actorKind, actors, memoryActors } from "../../../../src/actors.js";
import { liveKind } from "../../../../src/actors/live/declare-kind.js";
import { liveActors } from "../../../../src/actors/live/live.js";
import { createNode, machineAt } from "../../../../src/index.js";
import { connectNats } from "../../../../src/nats.js";
import { startChromium } from "../../../support/chromium.js";
import { eventually } from "../../../support/eventually.js";
import { startNatsServer } from "../../../support/servers/nats-server.js";
import { startTcpProxy } from "../../../support/servers/tcp-proxy.js";
import { ballAfter, type Player, playerMachine, PLAYERS, skewedClock } from "../club.js";
import { receivedBy, serveReceiver, startInspectCommand } from "./inspector-page.js";

interface Received {
  readonly type: string;
  readonly sessionId: string;
  readonly sourceId?: string;
  readonly parentId?: string;
  readonly event: { readonly type: string; readonly missing?: number };
  readonly snapshot?: { readonly status: string; readonly error?: string };
}

const MISSING = "missing";
const ALL = Object.keys(PLAYERS) as Player[];

/** The events that a player is shown with, and a mark for each that is counted as missing. */
function shownSteps(received: readonly Received[], player: Player): string[] {
  return received
    .filter(({ type, sessionId }) => type === "@xstate.event" && sessionId === PLAYERS[player])
    .flatMap(({ event: { type, missing = 0 } }) =>
      type.startsWith("(") ? Array<string>(missing).fill(MISSING) : type,
    );
}

async function stage() {
  const folder = await mkdtemp(join(tmpdir(), "club-"));
  const file = join(folder, "truth");
  const [nats, browser, receiver] = await Promise.all([startNatsServer(), startChromium(), serveReceiver()]);
  const proxy = await startTcpProxy(nats.port);
  const transport = await connectNats({ servers: nats.url, tree: "club" });
  const children = [{ id: "east", machine: playerMachine("e", file) }];
  const club = createNode({ path: "club", transport, children, clock: skewedClock(3_000), logger: "silent" });
  onTestFinished(async () => {
    await Promise.all([club.stop(), browser.close()]);
    await Promise.all([transport.close(), receiver.close(), proxy.close()]);
    await Promise.all([nats.stop(), rm(folder, { recursive: true })]);
  });
  const startWest = async (): Promise<ChildProcess> => {
    const child = fork(join(inject("programs"), "test/operations/dashboard/west-process.js"), [nats.url, file]);
    onTestFinished(() => void child.kill("SIGKILL"));
    await once(child, "message");
    return child;
  };
  await club.start();
  const fans = liveActors(club).of(liveKind("fan", playerMachine("f", file)));
  await actors(club).host([actorKind("book", playerMachine("b", file))], { state: memoryActors() });
  await actors(club).of("book").create("1");
  const west = await startWest();
  const where = ["--tree", "club", "--servers", `nats://127.0.0.1:${proxy.port}`, "--inspector-url", receiver.url];
  const page = await browser.newPage();
  await page.goto((await startInspectCommand([...where, "--machines", "--actor", "book/1", "--live", "fan/1"])).url);
  const truthOf = async (player: Player): Promise<string[]> =>
    (await readFile(file, "utf8")).split("\n").flatMap((line) => (line.startsWith(player) ? line.slice(2) : []));
  const received = async () => (await receivedBy(page)) as unknown as readonly Received[];
  return { club, fans, west, startWest, proxy, truthOf, received };
}

test("through crashes, a burst, an outage and a kill, each step is shown or counted, with its true sender", async () => {
  const { club, fans, west, startWest, proxy, truthOf, received } = await stage();
  const east = machineAt(club, "club.east");
  let serial = 0;
  /** Resolves when the ball has reached the end of its route. */
  const play = async (route: string): Promise<void> => {
    const type = `ball.${++serial}.${route}.0`;
    await eventually(() => east.get().then(({ status }) => expect(status).toBe("active")));
    await east.send({ type });
    const last = ballAfter(type, route.length - 1);
    await eventually(async () => expect(await truthOf(last.player as Player)).toContain(last.type));
  };
  const agrees = (): Promise<readonly Received[]> =>
    eventually(async () => {
      const all = await received();
      for (const player of ALL) {
        const shown = shownSteps(all, player);
        // An invoked machine is recorded only from the first reading on, which comes after its start.
        const recorded = (await truthOf(player)).filter((type) => player !== "r" || type !== "xstate.init");
        const truth = recorded.map((type, place) => (shown[place] === MISSING ? MISSING : type));
        expect(shown, PLAYERS[player]).toEqual(truth);
      }
      return all;
    });
  const statusesOf = (all: readonly Received[], player: Player) =>
    all.flatMap(({ type, sessionId, snapshot }) =>
      type === "@xstate.snapshot" && sessionId === PLAYERS[player] ? (snapshot?.error ?? snapshot?.status ?? []) : [],
    );
  await agrees();

  // Each rally is shown before the next begins, because no sender links the two.
  for (const route of ["ewewew", "ewrwfbe", "efwbw"]) await play(route).then(agrees);
  const rallies = (await agrees()).filter(
    ({ type, event }) => type === "@xstate.event" && event.type.startsWith("ball"),
  );
  const order = rallies.map(({ event }) => event.type);
  expect(order).toEqual(order.toSorted());
  expect(order).toHaveLength(18);

  for (const type of ["foul.1", "foul.2"]) {
    await expect(east.send({ type })).rejects.toMatchObject({ code: "MACHINE_CRASHED" });
    await play("ew");
  }
  await expect(fans.send("1", { type: "foul.3" })).rejects.toThrow("foul.3");
  await play("ef");
  await agrees();

  await Promise.all(Array.from({ length: 30 }, () => play("efbw")));
  await agrees();

  proxy.pause();
  await eventually(async () => {
    const all = await received();
    expect(ALL.map((player) => statusesOf(all, player).at(-1))).toEqual(ALL.map(() => "unknown"));
  });
  await Promise.all(Array.from({ length: 60 }, () => play("efbewrw")));
  proxy.resume();
  await agrees();

  west.kill("SIGKILL");
  await once(west, "exit");
  await startWest();
  await agrees();
  await play("ewrwfbe");
  const all = await agrees();

  const types = (player: Player) => all.flatMap((each) => (each.sessionId === PLAYERS[player] ? each.event?.type : []));
  expect(types("w")).toContain("(steps may be missing)");
  expect(ALL.filter((player) => shownSteps(all, player).includes(MISSING))).toEqual(
    expect.arrayContaining(["e", "f", "b"]),
  );
  expect(ALL.map((player) => statusesOf(all, player).at(-1))).toEqual(ALL.map(() => "active"));
  const crashes = ALL.flatMap((player) => statusesOf(all, player).flatMap((text) => /foul\.\d/.exec(text)?.[0] ?? []));
  expect(crashes).toEqual(["foul.1", "foul.2", "foul.3"]);
  const balls = all.filter(({ type, event }) => type === "@xstate.event" && event.type.startsWith("ball"));
  const senderOf = (type: string): string => PLAYERS[ballAfter(type, -1).player as Player] ?? "club/code";
  expect(balls.map(({ event, sourceId }) => `${event.type} ${sourceId}`)).toEqual(
    balls.map(({ event }) => `${event.type} ${senderOf(event.type)}`),
  );
  expect(all).toContainEqual(expect.objectContaining({ sessionId: PLAYERS.r, parentId: PLAYERS.w }));
  expect(all.filter(({ sessionId }) => !sessionId.includes("/"))).toEqual([]);
});
