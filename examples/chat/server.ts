/**
 * A chat whose conversations are durable actors, with streamed answers, tools and a React page.
 *
 *     npm run example:chat
 *
 * It needs no server, and stores everything in ./.chat-data. To run several replicas, give each its own PORT and the
 * same DATABASE_URL of PostgreSQL, with or without NATS_URL. docs/guides/browser.md explains the code.
 */
import { startApp, stopOnSignals } from "fractal-tree/app";
import { actorGateway, expose } from "fractal-tree/gateway";
import { chat, events, inbox } from "./actors.js";
import { authenticate, createSite, listen, type User, userOf } from "./site.js";
import { toolHandler } from "./tools.js";

const { DATABASE_URL: storage = "file:./.chat-data", NATS_URL: nats } = process.env;
const app = await startApp({ name: "chat", storage, nats, logger: "warn", actors: [chat, inbox], tasks: toolHandler });

const owns = ({ user, id }: { user: User; id: string }): boolean => id.split("/")[0] === user.id;
const chats = expose(chat, {
  allow: owns,
  input: ({ user, id }) => ({ id, owner: user.id }),
  events,
  context: ({ context: { messages, next, queue, call } }) => ({ messages, next, queue, call }),
  emits: ["token"],
});
const inboxes = expose(inbox, { allow: owns, input: () => ({}), context: ({ context }) => context });
export const gateway = actorGateway(app, { authenticate, kinds: [chats, inboxes] });

const site = createSite().use(gateway.node);
site.get("/history/:id/:after", async ({ headers, params: { id, after } }, response) => {
  const user = userOf(headers.cookie);
  if (user === null || !owns({ user, id })) response.sendStatus(403);
  else response.json(await app.actors.of(chat).history(id, { after: Number(after), limit: 50 }));
});
const server = await listen(site);
stopOnSignals(app, { server });
