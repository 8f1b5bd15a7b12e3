/** The process of the node `club.west` and of the live actor `fan/1`. Its clock is five seconds behind. */
import { liveKind } from "../../../src/actors/live/declare-kind.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { createNode } from "../../../src/index.js";
import { connectNats } from "../../../src/nats.js";
import { playerMachine, skewedClock } from "./club.js";

const [servers = "", file = ""] = process.argv.slice(2);
const transport = await connectNats({ servers, tree: "club" });
const machine = playerMachine("w", file);
const west = createNode({ path: "club.west", transport, machine, clock: skewedClock(-5_000), logger: "silent" });
await west.start();
await west.until("SYNCHRONIZED");
await liveActors(west)
  .of(liveKind("fan", playerMachine("f", file), { restart: "transient" }))
  .start("1");
process.on("disconnect", () => process.exit());
process.send?.("ready");
