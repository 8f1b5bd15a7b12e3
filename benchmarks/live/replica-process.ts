/** A replica in a process of its own. */
import { serveParent } from "../app/remote.js";
import { programInput } from "../harness/child-process.js";
import { openReplica, type ReplicaSettings } from "./replica.js";

serveParent(await openReplica(programInput() as ReplicaSettings));
