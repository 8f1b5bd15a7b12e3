// When 200 members reconnect and each asks who is online, all get an answer if the link can carry the answers in a third of their time.
import { liveKind, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";
import { linkTo } from "./link.js";
import { postgresServer } from "./postgres.js";

const database = await postgresServer();
const link = await linkTo(database.port);
const member = liveKind("member", createMachine({ initial: "online", states: { online: {} } }));
const first = (await startApp({ name: "chat", storage: database.connectionString })).live.of(member);
const second = (await startApp({ name: "chat", storage: link.url })).live.of(member);
await Promise.all(Array.from({ length: 200 }, (_, place) => first.start(`lobby/member-${place}`, undefined)));
await second.list();

link.bytes = 0;
link.bytesPerSecond = 500_000; // 200 answers take about 5 MB
const AT_ONCE = 200;
const answers: Record<string, number> = {};
const sinceMs = Date.now();
async function ask(): Promise<void> {
  for (let turn = 0; turn < 200 / AT_ONCE; turn++) {
    const answer = await second.list().then(
      (rows) => `${rows.length} rows`,
      (error) => error.code,
    );
    answers[answer] = (answers[answer] ?? 0) + 1;
  }
}
await Promise.all(Array.from({ length: AT_ONCE }, ask));
verdict(answers["200 rows"] === 200, { answers, megabytes: link.bytes / 1e6, tookMs: Date.now() - sinceMs });
