/** A client of etcd's leader. */
import { answerParent, programInput } from "../child-process.js";
import { connectEtcd } from "../peers/etcd.js";
import { driveLoads, VALUE } from "./loads.js";

const { url, operations } = programInput() as { readonly url: string; readonly operations: number | null };
const client = connectEtcd([url]);
let keys = 0;

answerParent(() => driveLoads(async () => client.put(`k${keys++ % 1_000}`).value(VALUE), operations));
