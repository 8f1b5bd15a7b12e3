/** One actor as a process, forked by the demo: `node actor-process.js MEMBER DIR SERVERS TREE`. */
import { connectNats } from "../../../nats.js";
import { endWithDemo, tellDemo } from "../forking.js";
import { Actor, type Cues } from "./actor.js";

endWithDemo();

const [member = "", dir = "", servers = "", tree = ""] = process.argv.slice(2);
const actor = connectNats({ servers, tree }).then((transport) => new Actor({ member, dir }, transport));

process.on("message", async ({ id, cue }: { readonly id: number; readonly cue: keyof Cues }) => {
  const answer = await (await actor).perform(cue);
  tellDemo({ id, answer });
});
