/** Lets a command take a singleton's alias, such as `shop.feed`, in place of a path. */
import { WrongStateError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import { findAlias } from "../../operations/observe/singleton-alias.js";
import { commandText } from "./advice.js";
import type { Visit } from "./visit.js";

/** How the root rejects an alias, before any handler runs. `authorize` may allow only the real path. */
const REJECTIONS: ReadonlySet<string> = new Set(["UNKNOWN_CHILD", "FORBIDDEN"]);

/** Acts on the visit's path. If that turns out to be an alias, it acts on the node of the replica that runs the singleton. */
export async function atNodeOrAlias<Result>(here: Visit, act: (path: string) => Promise<Result>): Promise<Result> {
  try {
    return await act(here.path);
  } catch (error) {
    if (!REJECTIONS.has(codeOf(error))) throw error;
    const alias = await findAlias(here.observer.source, here.path).catch(() => null);
    if (alias === null) throw error;
    if (alias.path !== null) return await act(alias.path);
    const explain = commandText("explain", "node", here.path);
    throw new WrongStateError(`no replica runs the singleton ${here.path}; ${explain} says why`);
  }
}
