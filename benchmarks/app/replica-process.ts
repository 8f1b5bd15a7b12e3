/** A replica in a process of its own. */
import { programInput } from "../harness/child-process.js";
import { serveParent } from "./remote.js";
import { openReplica } from "./replica.js";
import type { ShopSettings } from "./shop.js";

serveParent(await openReplica(programInput() as ShopSettings));
