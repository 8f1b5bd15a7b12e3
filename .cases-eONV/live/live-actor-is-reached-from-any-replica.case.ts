// A device's connection runs as a live actor in the replica that holds its socket. Any replica can reach and list it, and a reconnect elsewhere replaces it.
import { liveKind, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { sleep, verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";

const machine = createMachine({
  context: ({ input }: any) => ({ socket: input.socket }),
  initial: "idle",
  states: {
    idle: { on: { start: { target: "charging", actions: ({ context }) => context.socket.write("start") } } },
    charging: {},
  },
});
const charger = liveKind("charger", machine, { publicContext: () => ({}) });
const written: string[] = [];
const socket = (name: string) => ({ write: (text: string) => written.push(`${name}: ${text}`) });

const options = { name: "grid", storage: (await postgresServer()).connectionString, failoverMs: 30_000 };
const [one, two] = [(await startApp(options)).live.of(charger), (await startApp(options)).live.of(charger)];
const id = "Köln/CP 7.a";

const first = await one.start(id, { socket: socket("first") });
await one.start("other", { socket: socket("other") });
const answer = (await two.send(id, { type: "start" })).value;
const charging = (await two.list({ state: "charging" })).map((row) => row.id);
const { total } = await two.count();

const second = await two.start(id, { socket: socket("second") });
const firstEnded = await within(10_000, first.ended);
await one.send(id, { type: "start" });

await second.stop();
for (let tries = 0; tries < 50 && (await one.get(id)) !== null; tries++) await sleep(100);
const afterwards = await one.send(id, { type: "start" }).then(
  () => "sent",
  (error) => error.code,
);

const saw = { answer, charging, total, firstEnded, written, afterwards };
const expected = {
  answer: "charging",
  charging: [id],
  total: 2,
  firstEnded: "replaced",
  written: ["first: start", "second: start"],
  afterwards: "ACTOR_NOT_FOUND",
};
verdict(JSON.stringify(saw) === JSON.stringify(expected), saw);
