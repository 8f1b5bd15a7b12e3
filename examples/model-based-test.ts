/**
 * Teaches: tests for your own service, generated instead of written. `nodePaths` finds paths through the five states of
 * the coordination machine, and drives your node along each, with stand-ins for its children and in virtual time.
 *
 *   npm run build && npx tsx examples/model-based-test.ts
 */
import assert from "node:assert/strict";
import { createNode, type Node } from "fractal-tree";
import { type Here, nodePaths } from "fractal-tree/testing";

/** The service: `shop` is of no use without `stock`, but takes orders without `mail`. */
const children = [{ id: "stock", critical: true }, { id: "mail" }];

function createShop(here: Here): Node {
  return createNode({ path: "shop", children, ...here });
}

async function order(shop: Node): Promise<string> {
  if (shop.child("stock")?.link !== "alive") return "sold out";
  await shop.command("stock", "reserve");
  if (shop.child("mail")?.link !== "alive") return "reserved";
  await shop.command("mail", "send");
  return "confirmed";
}

const reached = new Set<string>();

function assertNotReady(shop: Node): void {
  reached.add(shop.state);
  assert.equal(shop.health.ready, false);
}

async function assertOrder(shop: Node, expected: string): Promise<void> {
  reached.add(shop.state);
  assert.equal(await order(shop), expected);
}

const paths = nodePaths(createShop, {
  children,
  standIns: { stock: { commands: { reserve: () => true } }, mail: { commands: { send: () => true } } },
  states: {
    DISCONNECTED: assertNotReady,
    CONNECTING: assertNotReady,
    SYNCHRONIZED: (shop) => assertOrder(shop, "confirmed"),
    DEGRADED: (shop, { ready }) => assertOrder(shop, ready.includes("stock") ? "reserved" : "sold out"),
    FAILED: assertNotReady,
  },
});

// With a test runner: for (const path of paths) test(path.description, path.run);
for (const path of paths) {
  console.log(path.description);
  await path.run();
}
console.log(`${paths.length} paths driven through a real node, ${reached.size} of 5 states reached, no difference`);
