// Values that cannot be turned into text are thrown by a start and by a handler: a failed start, a failed command.
import { createNode, memoryTransport } from "fractal-tree";
import { pair, verdict, within } from "./kit.js";
const { proxy, revoke } = Proxy.revocable({}, {});
revoke();
const [p] = await pair(
  {},
  {
    commands: {
      odd: () => {
        throw proxy;
      },
    },
  },
);
const outcome = await within(3_000, p.tryCommand("c", "odd"));
const s = createNode({
  path: "s",
  transport: memoryTransport(),
  onFailed: "end",
  supervision: { backoff: { baseMs: 1, maxMs: 2 } },
  children: [
    {
      id: "k",
      start: () => {
        throw Object.create(null);
      },
    },
  ],
});
await s.start();
const end = await within(5_000, s.ended);
verdict(outcome !== "late" && outcome.status === "failed" && end !== "late", [outcome, end]);
