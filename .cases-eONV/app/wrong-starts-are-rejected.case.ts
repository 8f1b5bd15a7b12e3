// A missing or misspelled `storage`, another application's schema and a folder that another process uses are each rejected with a message that names the cause, and harm nothing.
import { readdirSync } from "node:fs";
import { startApp } from "fractal-tree/app";
import { fleet } from "./fleet.js";
import { scratchFolder, verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";

const wrong: Record<string, string> = {};
async function expectRejection(what: string, options: object, cause: RegExp): Promise<void> {
  const starting = (async () => await startApp(options as never))();
  const outcome = await within(
    40_000,
    starting.then(
      () => "started",
      (error: Error) => error,
    ),
  );
  if (typeof outcome === "string") wrong[what] = outcome;
  else if (!cause.test(outcome.message)) wrong[what] = outcome.message;
}

const [home, workingFolder] = [process.cwd(), scratchFolder()];
process.chdir(workingFolder);
await expectRejection("no storage", { name: "shop" }, /storage/);
for (const storage of [undefined, "", "memroy", "./data", "file:", "flie:./data", "postgersql://127.0.0.1/shop"]) {
  await expectRejection(`storage ${storage}`, { name: "shop", storage }, /storage/);
}
await expectRejection("jetstream without nats", { name: "shop", storage: "jetstream" }, /nats/i);
if (readdirSync(workingFolder).length > 0) wrong["files left behind"] = String(readdirSync(workingFolder));
process.chdir(home);

// The schema remembers its application, also while that is not running. Another schema of the same database is free.
const { connectionString: storage } = await postgresServer();
const bakery = await startApp({ name: "bakery", storage });
await bakery.tasks.create({ type: "bake", id: "loaf-1", input: "rye" });
await expectRejection("second name, while the first runs", { name: "florist", storage }, /bakery/);
await bakery.stop();
await expectRejection("second name, after the first has stopped", { name: "florist", storage }, /bakery/);
const [florist, bakeryAgain] = [
  await startApp({ name: "florist", storage, schema: "florist" }),
  await startApp({ name: "bakery", storage }),
];
if ((await florist.tasks.get("loaf-1")) !== null) wrong["another schema"] = "it has the first application's task";
if ((await bakeryAgain.tasks.get("loaf-1"))?.input !== "rye") wrong["the first application"] = "it lost its task";
await Promise.all([florist.stop(), bakeryAgain.stop()]);

const folder = `${scratchFolder()}/till`;
const { start, traffic } = fleet({ storage: `file:${folder}` });
await start();
const { flows, audit } = await traffic();
await expectRejection(
  "second process on a folder",
  { name: "shop", storage: `file:${folder}` },
  /^(?=.*till)(?=.*(process|in use|lock))/is,
);
if (Object.keys(wrong).length > 0) verdict(false, wrong);
await flows(); // the folder's first process goes on
await audit();
