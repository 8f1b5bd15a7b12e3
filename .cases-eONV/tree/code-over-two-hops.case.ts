// A domain error's code survives a handler that passes it on.
import { createNode, memoryTransport, type Node } from "fractal-tree";
import { verdict } from "./kit.js";
const transport = memoryTransport();
const fail = (): never => {
  throw Object.assign(new Error("no stock"), { code: "OUT_OF_STOCK" });
};
const a = createNode({ path: "a", transport, children: [{ id: "b" }] });
const b: Node = createNode({
  path: "a.b",
  transport,
  children: [{ id: "c" }],
  commands: { order: () => b.command("c", "reserve") },
});
const c = createNode({ path: "a.b.c", transport, commands: { reserve: fail } });
await Promise.all([a.start(), b.start(), c.start()]);
await a.until("SYNCHRONIZED");
const outcome = await a.tryCommand("b", "order");
const code = outcome.status === "completed" ? "" : (outcome.error as { handlerCode?: string }).handlerCode;
verdict(code === "OUT_OF_STOCK", code);
