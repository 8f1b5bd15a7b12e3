/** The tree that the dashboard's tests look at: a shop with all services, whose nodes are supervised. */
import { once } from "node:events";
import { z } from "zod";
import {
  contract,
  createNode,
  type HandlerContext,
  memoryLog,
  type Node,
  operation,
  type Transport,
} from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import { PATIENCE_MS } from "../../support/patience.js";

const CHILDREN: Readonly<Record<string, readonly string[]>> = {
  shop: ["billing", "catalog", "orders", "shipping"],
  "shop.billing": ["cards", "invoices", "refunds"],
  "shop.catalog": ["images", "prices", "search"],
  "shop.orders": ["eu-1", "eu-2", "us-1", "us-2"],
  "shop.shipping": ["labels", "tracking"],
};

const order = z.object({
  sku: z.string().startsWith("A").describe("The article"),
  quantity: z.int().min(1).default(1),
  delivery: z.enum(["standard", "express"]),
  gift: z.boolean().optional(),
  address: z.object({ city: z.string() }).optional(),
});

const orders = contract("orders", 1, { reserve: operation({ input: order, output: z.unknown() }) });

const commands = {
  echo: (input: unknown) => input,
  /** Runs until it is cancelled. */
  export: (_: unknown, { signal }: HandlerContext) => once(signal, "abort").then(() => null),
};

/** No node is suspected because the machine is slow. */
export const PATIENT = {
  heartbeat: { minMs: 200, maxMs: 400 },
  failureDetector: { pauseMs: PATIENCE_MS, deadMs: 2 * PATIENCE_MS },
  commandTimeoutMs: PATIENCE_MS,
  shutdownTimeoutMs: 200,
};

/** A worker keeps its tasks through a stall of the test's process, and a test can still wait for a lease to expire. */
const LEASE_MS = PATIENCE_MS / 2;

/** Resolves to a function that gives the present incarnation of a node. Stopping the root stops them all. */
export async function startShop(transport: Transport): Promise<(path: string) => Node> {
  const nodes = new Map<string, Node>();
  const start = ({ path }: { readonly path: string }): Node => {
    const node = createNode({
      ...PATIENT,
      path,
      transport,
      version: "2.4.1",
      initTimeoutMs: PATIENCE_MS,
      children: (CHILDREN[path] ?? []).map((id) => ({ id, start })),
      supervision: { backoff: { baseMs: 20 } },
      ...(path === "shop" ? hosting(memoryLog(), { leaseMs: LEASE_MS }) : { commands, concurrency: 4 }),
    });
    if (path.startsWith("shop.orders")) node.serve(orders, { reserve: (input) => ({ ...input, password: "hunter2" }) });
    nodes.set(path, node);
    return node;
  };
  const root = start({ path: "shop" });
  await root.start();
  await root.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  return (path) => nodes.get(path) as Node;
}
