/** Work that finishes during a replica's stop still reaches the rooms. */
import { expect, it } from "vitest";
import { createMachine, fromPromise } from "xstate";
import { actorKind, type App, operation, sendToRoom, startApp, task } from "../../src/app.js";
import { quiet } from "../actors/live/kit.js";
import { enter, idsIn, member, say } from "../actors/live/rooms-kit.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { runtimeOf } from "../../src/node-api/runtime-of.js";

const report = task("report", operation<null, null>());
const lobbyOf = (app: App) => app.live.of(member).room("lobby");

it.for([true, false])("broadcasts of a stopping root arrive in order (it had members: %s)", async (hadMembers) => {
  await using server = await startPostgres(await findPostgres());
  const options = { name: "chat", storage: server.connectionString, logger: quiet };
  let running = 0;
  const untilAdaHasLeft = fromPromise(async (): Promise<void> => {
    running++;
    await eventually(async () => expect(await idsIn(lobbyOf(web))).toBe("bob"));
  });
  const onDone = { actions: sendToRoom(member, "lobby", say("sold")) };
  const sale = actorKind("sale", createMachine({ invoke: { src: untilAdaHasLeft, onDone } }));
  const tasks = report.handler(async (): Promise<null> => {
    running++;
    await eventually(() => expect(runtimeOf(worker.node).core.isLeaving).toBe(true));
    // The sale ends by itself, so only this wait orders the two senders.
    if (hadMembers) await eventually(() => expect(heard).toEqual(["sold"]));
    await lobbyOf(worker).broadcast(say(1));
    for (const n of [2, 3]) void lobbyOf(worker).broadcast(say(n));
    return null;
  });
  await using worker: App = await startApp({ ...options, tasks, actors: [sale] });
  await using web: App = await startApp(options);
  if (hadMembers) await enter(worker.live.of(member), "ada");
  const { heard } = await enter(web.live.of(member), "bob");
  if (hadMembers) await worker.actors.of(sale).create("s", {});
  await web.tasks.create(report, null);
  await eventually(() => expect(running).toBe(hadMembers ? 2 : 1));
  await worker.stop();
  expect(heard).toEqual(hadMembers ? ["sold", 1, 2, 3] : [1, 2, 3]);
});
