// Long transcodes keep to their own two slots and e-mails go on beside them; a handler knows its last attempt; stats counts one type with its backlog; and an ended task, but no other, can be deleted.
import * as ft from "fractal-tree/app";
import { createMachine } from "xstate";
import { compare, need, quiet, until } from "./additions-kit.js";
import { sleep } from "./kit.js";
import { postgresServer } from "./postgres.js";

const transcode = ft.task("transcode", ft.operation<number, void>());
const email = ft.task("email", ft.operation<string, string>(), { retry: { maxAttempts: 4, initialDelayMs: 10 } });
const machine = createMachine({
  initial: "asking",
  states: { asking: { invoke: { src: ft.fromTask(email), input: "bouncing" } } },
});
const asker = ft.actorKind("asker", machine, { retry: { maxAttempts: 1 } }); // it has no onError, so a dead task pauses it

let [transcoding, finish] = [0, () => {}];
const finished = new Promise<void>((resolve) => (finish = resolve));
const attempts: string[] = [];
const createdTimes = new Set<number>();
const tasks = {
  ...transcode.handler(() => (transcoding++, finished), { slots: 2 }),
  ...email.handler(({ id, input, attempt, attemptsMax, createdAtMs }) => {
    if (id === "bounce") (attempts.push(`${attempt} of ${attemptsMax}`), createdTimes.add(createdAtMs));
    if (input === "bouncing") throw new Error("no such mailbox");
    return `sent to ${input}`;
  }),
};
const { connectionString: storage } = await postgresServer();
const parts = { tasks: { slots: 1 }, backlog: { windowSize: 10 } };
const app = await ft.startApp({ name: "studio", storage, actors: [asker], tasks, parts, logger: quiet });
need("app.tasks", app.tasks, "delete");
const stateOf = async (id: string) => (await app.tasks.get(id))?.state ?? null;
const deletion = (id: string) => app.tasks.delete(id).catch(() => "rejected");

for (let at = 0; at < 60; at++) await app.tasks.create(transcode, at, { id: `film-${at}` });
await until("two transcodes run, although there is one shared slot", () => transcoding >= 2);
const beforeMs = Date.now();
await app.tasks.create(email, "bouncing", { id: "bounce" });
const afterMs = Date.now();
await app.tasks.create(email, "ada", { id: "hello" });
await app.tasks.create(email, "bo", { id: "later", delayMs: 3_600_000 });
await until(
  "the e-mails have ended beside the transcodes",
  async () => (await stateOf("hello")) === "completed" && (await stateOf("bounce")) === "dead",
);
await sleep(500); // no third transcode may start
const isCreationTime =
  createdTimes.size === 1 && [...createdTimes].every((atMs) => atMs >= beforeMs - 50 && atMs <= afterMs + 50);

async function counts(type: string): Promise<string[]> {
  return Object.entries((await app.tasks.stats({ type })).tasks)
    .filter(([, count]) => count > 0)
    .map((entry) => entry.join(" "))
    .sort();
}
const stats = [await counts("transcode"), await counts("email"), await counts("unknown")];

await app.actors.of(asker).create("a");
await until("the actor is paused", async () => (await app.actors.of(asker).get("a"))?.status === "paused");
const awaited = (await app.tasks.list({ type: "email", state: "dead" })).find(({ id }) => id !== "bounce")!.id;
const kept = await Promise.all(["film-0", "film-59", "later", awaited].map(deletion));
const deleted = [
  await deletion("hello"),
  await deletion("hello"),
  await deletion("bounce"),
  await stateOf("hello"),
  await stateOf("bounce"),
];
const again = await app.tasks.create(email, "cy", { id: "hello" });
const saw = { transcoding, attempts, isCreationTime, stats, kept, deleted, again: [again.isNew, await again.result] };
finish();
compare(saw, {
  transcoding: 2,
  attempts: ["1 of 4", "2 of 4", "3 of 4", "4 of 4"],
  isCreationTime: true,
  stats: [["running 2", "waiting 58"], ["completed 1", "dead 1", "delayed 1"], []],
  kept: ["rejected", "rejected", "rejected", "rejected"],
  deleted: [true, false, true, null, null],
  again: [true, "sent to cy"],
});
