/** A root, a supervisor in a process of its own with a worker, a node that nobody supervises, and an operator's client. */
import { type ChildSpec, type Endpoint, type Node, type NodeAction, nodeOperations } from "../../src/index.js";
import { counter, forever, logbook, World, type WorldNodeOptions } from "../tree/node/kit.js";

interface Changes {
  readonly shop?: Partial<WorldNodeOptions>;
  readonly a?: Partial<WorldNodeOptions>;
  readonly b?: Partial<WorldNodeOptions>;
  readonly x?: Partial<WorldNodeOptions>;
  /** Of the declaration of `shop.a.x`. */
  readonly spec?: Partial<ChildSpec>;
}

export async function operatedTree(changes: Changes = {}) {
  const world = new World();
  const { count, ran } = counter();
  const { lines, logger } = logbook();
  const commands = { count, forever };
  const workers: Node[] = [];
  const starts = { fail: false };
  const start = ({ path }: { readonly path: string }): Node => {
    if (starts.fail) throw new Error("no database");
    workers.push(world.node({ path, commands, ...changes.x }));
    return x();
  };
  const x = (): Node => workers.at(-1) as Node;
  const shop = world.node({ path: "shop", commands, logger, ...changes.shop });
  const a = world.node({
    path: "shop.a",
    commands,
    children: [{ id: "x", start, ...changes.spec } as ChildSpec],
    ...changes.a,
  });
  const b = world.node({ path: "shop.b", commands, logger, ...changes.b });
  await world.up(shop, a, b);
  await world.run(500);
  const web = world.client();
  const act = (action: NodeAction, path: string, from: Endpoint = web) =>
    world.settle(from.call(path, nodeOperations[action], { by: "ada", reason: "test" }, { timeoutMs: 100_000 }));
  const detail = (path: string) => world.settle(web.call(path, nodeOperations.detail, undefined));
  const incidents = async (path = "shop") => {
    await world.run(10);
    return world.settle(web.call("shop", nodeOperations.incidents, { path }));
  };
  return { world, shop, a, b, x, web, workers, start, starts, commands, ran, lines, act, detail, incidents };
}
