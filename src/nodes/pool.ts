/** Declares pools: children whose node the parent makes itself. */
import { InvalidOptionError } from "../base/errors.js";
import { assertToken } from "../tree/protocol/path.js";
import { exitOfEnd } from "../tree/supervision/exit.js";
import type { StartContext, StartedChild } from "../tree/supervision/starter.js";
import { RunningNode } from "./create-node.js";
import { TicketIssuer } from "../pools/direct/tickets.js";
import type { OwnedChildSpec } from "../tree/node/options/child-options.js";
import { type PoolOptions, resolvePoolOptions } from "../pools/pool-options.js";
import { PoolRuntime } from "../pools/pool-runtime.js";
import { Balancer } from "../pools/balancer.js";
import type { InnerStarter, NodeRuntime } from "../tree/node/runtime.js";
import { FEATURES } from "./features.js";

/**
 * A child that stands for the replicas of a service. They join it under ids of their own (`memberPath`), and are forgotten when
 * they are gone. A call to the pool's path goes to the ready member with the fewest calls, or by its `key`; what has certainly
 * not started there goes to another one at once. With `direct: true`, callers reach the members without passing the tree.
 *
 * The pool is a node in its parent's process, and uses the parent's transport, limits, logger and `authorize` rule. At
 * most `linkQueueMax` calls wait in it.
 *
 * @throws InvalidOptionError, InvalidPathError
 *
 * @example
 * ```ts
 * const transport = await connectNats({ servers: "nats://localhost:4222", tree: "prod" });
 * const shop = createNode({ path: "shop", transport, children: [pool("orders", { membersMin: 2 })] });
 * const replica = createNode({ path: memberPath("shop.orders"), transport, commands }); // in any number of processes
 * ```
 */
export function pool(id: string, options: PoolOptions = {}): OwnedChildSpec {
  assertToken("id", id);
  const resolved = resolvePoolOptions(options);
  const start: InnerStarter = {
    start: () =>
      Promise.reject(new InvalidOptionError("start", id, "left as pool() made it, not called by another starter")),
    within: (parent, link) => {
      const balancer = new Balancer(parent, link.path, resolved);
      link.pool = balancer;
      // Tickets outlast a restart of the pool's node.
      const issuer = resolved.direct ? new TicketIssuer(parent.core, link.path) : null;
      return { start: (context) => run(new PoolRuntime(parent, balancer, issuer, FEATURES), context) };
    },
  };
  // The parent's own deadline limits its end.
  return { id, start, shutdown: "infinity" };
}

async function run(node: NodeRuntime, context: StartContext): Promise<StartedChild> {
  context.booted([node.core.boot]);
  node.core.options.telemetry?.attach(new RunningNode(node));
  await node.start();
  return {
    exited: node.ending.ended.then((reason) => exitOfEnd(reason, { failure: node.coordinator.failure })),
    stop: (timeoutMs) => node.shutDown(Math.max(1, timeoutMs), "supervisor"),
    kill: () => node.shutDown(1, "killed"),
  };
}
