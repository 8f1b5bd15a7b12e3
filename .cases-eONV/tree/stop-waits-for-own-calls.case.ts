// A node that stops while a command of its own is under way waits for the answer, until its deadline.
import { pair, sleep, verdict } from "./kit.js";
const [p] = await pair(
  {},
  {
    commands: {
      place: async () => {
        await sleep(500);
        return "ok";
      },
    },
  },
);
const call = p.tryCommand("c", "place");
await sleep(50);
await p.stop({ timeoutMs: 10_000 });
const outcome = await call;
verdict(outcome.status === "completed", outcome.status);
