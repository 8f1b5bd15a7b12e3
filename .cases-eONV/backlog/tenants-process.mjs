// The only replica of an application, in which one tenant enqueues 300,000 tasks and another then enqueues 20.
import { randomBytes } from "node:crypto";
import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { operation, startApp, task } from "fractal-tree/app";

const email = task("email", operation());
const app = await startApp({ name: "mailer", storage: process.argv[2] });
const enqueue = (tenant, count) => {
  return Promise.all(
    Array.from({ length: count }, () =>
      app.tasks.create(email, { tenant, text: randomBytes(150).toString("base64") }, { fairKey: tenant }),
    ),
  );
};
const samples = [];
for (let thousands = 0; thousands < 300; thousands++) samples.push((await enqueue("large", 1_000)).at(-1).id);
let samplesWaiting = 0;
for (const id of samples) if ((await app.tasks.get(id))?.state === "waiting") samplesWaiting++;

// Handlers beyond `allowed` wait, so the count of starts does not depend on how fast anything is.
const starts = [];
let allowed = 500;
const send = async ({ input }) => {
  const place = starts.push(input.tenant);
  while (place > allowed) await sleep(20);
};
await app.tasks.work(email.handler(send), { slots: 20 });
while (starts.length <= allowed) await sleep(20);
await enqueue("small", 20);
await sleep(2_000);

const before = starts.length;
allowed = before + 2_000;
while (starts.length < allowed) await sleep(20);
const next = starts.slice(before, allowed);
const saw = {
  samplesWaiting,
  smallAmongNext: starts.slice(0, allowed).filter((tenant) => tenant === "small").length,
  lastAt: next.lastIndexOf("small") + 1,
};
writeSync(1, `saw ${JSON.stringify(saw)}\n`);
process.exit(0);
