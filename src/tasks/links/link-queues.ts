/** Joins the task queues of two nodes' trees, for `linkTasks`. `machines/tasks/links/requests.ts` defines the terms. */
import { copiedTerms } from "../../../machines/tasks/rows.js";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import { InvalidOptionError, WrongStateError } from "../../base/errors.js";
import { knownOptions, list, positiveInteger } from "../../base/option-checks.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Node } from "../../node-api/node.js";
import { type DeclaredTask, specOf, typeOf } from "../task-definition.js";
import { queueClientOf } from "../tasks.js";
import { LinePace } from "./line-pace.js";
import { LinkDirection } from "./link-direction.js";
import { LinkEnd } from "./link-end.js";
import { reserveForLink } from "./local-handlers.js";

type TaskType = string | DeclaredTask<never, unknown>;

export interface LinkTasksOptions {
  /** The types that are created in the application, and run in the node's tree. @default none */
  readonly up?: readonly TaskType[];
  /** The types that are created in the node's tree with `needs: { site: PATH }`, and run in the application. @default none */
  readonly down?: readonly TaskType[];
  /** How many tasks of each type can be in flight. @default 100 */
  readonly slots?: number;
}

/** Ends with its application or its node, too. */
export interface TaskLink extends AsyncDisposable {
  /** Takes no more tasks. Copies go on, and the site's next link finds them. */
  close(): Promise<void>;
}

const linkedNodes = new WeakSet<Node>();

/** `local` belongs to the site's own tree, and `node` to head office's. @throws InvalidOptionError, WrongStateError */
export function linkQueues(local: Node, node: Node, options: LinkTasksOptions): TaskLink {
  const { up, down, slots } = resolveOptions(options);
  if (linkedNodes.has(node))
    throw new WrongStateError(`${node.path} has a link already: give all types to one call of linkTasks`);
  const unreserve = reserveForLink(queueClientOf(local).crew, new Set(up.keys()));
  linkedNodes.add(node);
  const closed = new AbortController();
  const own = new LinkEnd(queueClientOf(local), node.path);
  const remote = queueClientOf(node);
  const tree = new LinkEnd(remote, null, new LinePace(node, remote.board));
  const common = { core: coreOf(local) as NodeCore, link: node.path, slots, signal: closed.signal };
  const directions = [
    new LinkDirection({ ...common, isUp: true, from: own, to: tree, types: up }),
    new LinkDirection({ ...common, isUp: false, from: tree, to: own, types: down }),
  ];
  const ended = Promise.all(directions.map((direction) => direction.run()));
  const close = async (): Promise<void> => {
    if (!closed.signal.aborted) linkedNodes.delete(node);
    unreserve();
    closed.abort();
    await ended;
  };
  void Promise.race([local.ended, node.ended]).then(close);
  return { close, [Symbol.asyncDispose]: close };
}

/** @throws InvalidOptionError */
function resolveOptions(options: LinkTasksOptions) {
  knownOptions(options, ["up", "down", "slots"]);
  const up = termsByType("up", options.up);
  const down = termsByType("down", options.down);
  const circling = [...up.keys()].find((type) => down.has(type));
  if (circling !== undefined) throw new InvalidOptionError("down", circling, "without the types of up");
  if (up.size + down.size === 0)
    throw new InvalidOptionError("options", options, "an object with a type in up or down");
  return { up, down, slots: positiveInteger("slots", options.slots ?? 100) };
}

/** Limits, delays and priorities do their work in the original's queue, so a copy gets only its timeout and retries. */
function termsByType(option: string, types: readonly TaskType[] = []): ReadonlyMap<string, Partial<TaskWish>> {
  const termsOf = (type: TaskType): Partial<TaskWish> =>
    typeof type === "string" ? {} : copiedTerms(specOf(type, undefined));
  return new Map(list(option, types).map((type) => [typeOf(type), termsOf(type)]));
}
