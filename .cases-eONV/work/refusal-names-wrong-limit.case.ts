// A task's input of 300 KB is refused without a wrong limit being named: who shortens it to the size that the message gives is not refused again.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, tasks } from "fractal-tree/services";
import { verdict } from "./kit.js";
const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const create = (length: number) =>
  tasks(node)
    .create({ type: "resize", input: "x".repeat(length) })
    .then(
      () => "taken",
      (error: Error) => error.message,
    );
const first = await create(300_000);
const second = first.includes("262144") && !first.includes("65536") ? await create(200_000) : "taken";
verdict(first !== "taken" && second === "taken", { first: first.slice(0, 70), second: second.slice(0, 70) });
