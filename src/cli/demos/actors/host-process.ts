/** The program of a host with `--processes`. Its arguments are the tree, the server's address and the host's name. */
import { connectNats, jetStreamLog } from "../../../nats.js";
import { endWithDemo } from "../forking.js";
import { SILENCE_MS, startHost } from "./host.js";

const [tree = "", servers = "", name = ""] = process.argv.slice(2);

endWithDemo(1);

const transport = await connectNats({ servers, tree });
await startHost(name, transport, jetStreamLog(transport, { silenceMs: SILENCE_MS })).ready;
process.send?.("ready");
