// Tasks that share a limit of 1 run in the order of their creation, whatever their type, also when the queue is long.
import { operation, startApp, task } from "fractal-tree/app";
import { verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";

const post = task("post", operation<number, void>());
const close = task("close", operation<void, void>());
const POSTS = 80;

const { connectionString: storage } = await postgresServer();
// A small window stands for the default one with more than 1,000 tasks.
const app = await startApp({ name: "bank", storage, failoverMs: 30_000, parts: { backlog: { windowSize: 20 } } });

const limit = { key: "account-7", max: 1 };
const created = [];
for (let entry = 0; entry < POSTS; entry++) created.push(await app.tasks.create(post, entry, { limit }));
created.push(await app.tasks.create(close, undefined, { limit }));

const ran: (number | "close")[] = [];
const handlers = {
  ...post.handler(({ input }) => void ran.push(input)),
  ...close.handler(() => void ran.push("close")),
};
await app.tasks.work(handlers, { slots: 10 });
await within(100_000, Promise.all(created.map(({ result }) => result)));

verdict(ran.indexOf("close") === POSTS, { postsBeforeTheClose: ran.indexOf("close"), postsCreatedBeforeIt: POSTS });
