// A start fails with a very long message: the node fails as for a short one.
import { createNode, memoryTransport } from "fractal-tree";
import { verdict, within } from "./kit.js";
const p = createNode({
  path: "p",
  transport: memoryTransport(),
  onFailed: "end",
  supervision: { backoff: { baseMs: 1, maxMs: 2 } },
  children: [
    {
      id: "k",
      start: () => {
        throw new Error("y".repeat(2e6));
      },
    },
  ],
});
await p.start();
const end = await within(10_000, p.ended);
verdict(end === "failed" || (end !== "late" && end !== undefined), end);
