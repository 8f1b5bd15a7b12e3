// Under rest_for_one, a worker that stops well within its shutdown time still has the database that was declared before it.
import { createNode, executable, memoryTransport } from "fractal-tree";
import { scratchFolder, verdict } from "./kit.js";
import { read } from "./programs.js";

const cwd = scratchFolder();
const child = (id: string, seconds: number) => {
  const script = `trap 'sleep ${seconds}; echo ${id} >> ended; exit' TERM; sleep 100 & echo up; wait`;
  return { id, start: executable("sh", ["-c", script], { cwd, ready: { output: /up/ } }) };
};
const children = [...["database", "cache", "search", "mail", "proxy"].map((id) => child(id, 0)), child("worker", 3.5)];
const shop = createNode({
  path: "shop",
  transport: memoryTransport(),
  children,
  supervision: { strategy: "rest_for_one" },
});
await shop.start();
await shop.until("SYNCHRONIZED", { timeoutMs: 30_000 });
await shop.stop();
const ended = read(`${cwd}/ended`).split("\n");
verdict(ended[0] === "worker" && ended.at(-1) === "database", { ended });
