// A service's only remote child was down for three minutes. Calls to it work again within three seconds of its return.
import { createNode } from "fractal-tree";
import { SimulatedWorld } from "fractal-tree/testing";
import { verdict } from "./kit.js";

const tookMs: number[] = [];
for (let seed = 0; seed < 10; seed++) {
  const world = new SimulatedWorld({ seed });
  const shop = world.process("shop", (here) =>
    createNode({ path: "shop", ...here, children: [{ id: "stock", remote: true }] }),
  );
  world.process("stock", (here) => createNode({ path: "shop.stock", ...here, commands: { count: () => 1 } }));
  await world.until(() => shop.state === "SYNCHRONIZED", { withinMs: 5_000 });
  world.kill("stock");
  await world.run(180_000 + seed * 3_100);
  world.restart("stock");
  const backMs = world.clock.now();
  let isServed = false;
  while (!isServed && world.clock.now() - backMs < 60_000) {
    shop.call("shop.stock", "count", null, { timeoutMs: 250 }).then(
      () => (isServed = true),
      () => {},
    );
    await world.run(250);
  }
  tookMs.push(Math.round(world.clock.now() - backMs));
}
verdict(Math.max(...tookMs) <= 3_000, tookMs);
