// After kill -9 of a replica, joins, broadcasts and presence go on without a wait. Then its member leaves, and the others are told of a possible gap.
import { startApp } from "fractal-tree/app";
import { verdict, within } from "./kit.js";
import { enter, idsIn, member, say } from "./member.mjs";
import { postgresServer } from "./postgres.js";
import { logger, replicaProcess, until } from "./replicas.js";

const options = { name: "chat", storage: (await postgresServer()).connectionString, failoverMs: 15_000 };
const [one, two] = [await startApp({ ...options, logger }), await startApp({ ...options, logger })];
const [ada, bob] = [await enter(one, "ada", "lobby"), await enter(two, "bob", "hall")];
const doomed = await replicaProcess("./replica.mjs", { ...options, id: "cy" });
const lobby = one.live.of(member).room("lobby");
const gone: string[] = [];
let watched = "";
void (async () => {
  for await (const { members, left } of lobby.watch()) {
    watched = members.map(({ id }) => id).join();
    gone.push(...left.map(({ id }) => id));
  }
})();
await until("cy is present", () => watched === "ada,cy");

doomed.kill("SIGKILL");
const meanwhile = await within(
  options.failoverMs / 2,
  (async () => {
    for (const room of ["a", "b", "c", "lobby"]) await bob.here.join(room);
    await lobby.broadcast(say("still here"));
    await until(
      "bob hears it, and is present",
      async () => bob.heard.includes("still here") && (await idsIn(lobby)).includes("bob"),
    );
    return "went on";
  })(),
);
await until("cy has left", () => watched === "ada,bob");
await until("the gap is told", () => [ada, bob].every(({ heard }) => heard.includes("gap in lobby")), 10_000);
verdict(meanwhile === "went on" && gone.join() === "cy", { meanwhile, gone });
