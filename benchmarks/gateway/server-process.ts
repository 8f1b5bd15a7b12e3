/** A replica or a bare server in a process of its own. */
import { serveParent } from "../app/remote.js";
import { programInput } from "../harness/child-process.js";
import { openBare } from "./bare.js";
import { openReplica, type ReplicaSettings } from "./replica.js";

const { isBare, ...settings } = programInput() as ReplicaSettings & { readonly isBare: boolean };
serveParent(await (isBare ? openBare : openReplica)(settings));
