/** Unpacks the nats-server of a newer Debian suite (`NATS_SERVER_SUITE`, default: unstable), and prints its path. */
import { join } from "node:path";
import { unpack, unpackedPrograms } from "./servers/debian-package.js";
import { NATS_SERVER_PACKAGE } from "./required-programs.js";

const suite = process.env["NATS_SERVER_SUITE"] || "unstable";
const [failure] = (await unpack([NATS_SERVER_PACKAGE], suite)).values();
if (failure === undefined) console.log(join(unpackedPrograms(NATS_SERVER_PACKAGE, suite), "nats-server"));
else {
  console.error(`cannot get a current nats-server: ${failure}. Install one and set NATS_SERVER_CURRENT to its path.`);
  process.exitCode = 1;
}
