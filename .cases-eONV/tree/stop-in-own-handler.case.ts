// A handler ends its own node and awaits it, as a "quit" command would: answered and over at once.
import { type Node } from "fractal-tree";
import { pair, verdict } from "./kit.js";
let child: Node;
const [p, c] = await pair(
  {},
  {
    commands: {
      quit: async () => {
        await child.stop();
        return "bye";
      },
    },
  },
);
child = c;
const beganMs = performance.now();
const outcome = await p.tryCommand("c", "quit", null, { timeoutMs: 15_000 });
const tookMs = Math.round(performance.now() - beganMs);
verdict(tookMs < 1_000 && outcome.status !== "unknown", [outcome.status, tookMs]);
