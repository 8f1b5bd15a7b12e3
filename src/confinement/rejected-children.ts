/** Reports what `confine` has rejected: in the log at most once a minute for each child, and for the list of problems. */
import type { Refusal } from "../../machines/state/log-machine.js";
import { rememberLatest } from "../base/remember-latest.js";
import { sendableText } from "../tree/protocol/fields.js";
import type { NodeCore } from "../tree/node/core/core.js";

export interface RejectedChildren {
  readonly count: number;
  /** The latest rejections of the last few of them. */
  readonly latest: readonly { readonly path: string; readonly message: string }[];
}

interface Logged {
  /** Of the latest rejection, which may be later than the logged one. */
  message: string;
  readonly atMs: number;
}

const LOG_INTERVAL_MS = 60_000;
const LISTED_MS = 600_000;
const CHILDREN_MAX = 1_000;
const NAMED_MAX = 5;

/** By the child's path, oldest first. */
const loggedByCore = new WeakMap<NodeCore, Map<string, Logged>>();

export function reportRejection(core: NodeCore, child: string, { code, message }: Refusal): void {
  const logged = loggedByCore.get(core) ?? new Map<string, Logged>();
  loggedByCore.set(core, logged);
  const nowMs = core.now();
  // While the map is full, a further child takes the place of the oldest, and so waits for that one's interval.
  const [oldest] = logged.size >= CHILDREN_MAX ? logged.values() : [];
  const own = logged.get(child);
  if (own !== undefined) own.message = message;
  const previous = own ?? oldest;
  if (previous !== undefined && nowMs - previous.atMs < LOG_INTERVAL_MS) return;
  rememberLatest(logged, child, { message, atMs: nowMs }, CHILDREN_MAX);
  core.log.warn({ event: "child.rejected", path: core.path, child, code }, message);
}

/** Returns the children with a rejection in the last ten minutes, or undefined if there are none. */
export function rejectedChildrenOf(core: NodeCore): RejectedChildren | undefined {
  const sinceMs = core.now() - LISTED_MS;
  const recent = Array.from(loggedByCore.get(core) ?? []).filter(([, { atMs }]) => atMs > sinceMs);
  if (recent.length === 0) return undefined;
  const latest = recent.slice(-NAMED_MAX).map(([path, { message }]) => ({ path, message: sendableText(message) }));
  return { count: recent.length, latest };
}
