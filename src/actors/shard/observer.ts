/** Guards the observer of a shard, which may be the user's: what it throws must not interrupt a commit's answers. */
import { callUser, surfaceOnce } from "../../base/mishaps.js";
import type { ShardObserver } from "./ports.js";

const METHODS = ["step", "commit", "count", "incident", "tooNew"] as const;

export function guardObserver(observer: ShardObserver): ShardObserver {
  const complain = surfaceOnce("the observer of an actor host failed");
  const guarded = METHODS.filter((name) => observer[name] !== undefined).map((name) => {
    const call = (argument: never): unknown => observer[name]?.(argument);
    return [name, (argument: never): void => callUser(call, argument, complain)] as const;
  });
  return Object.fromEntries(guarded);
}
