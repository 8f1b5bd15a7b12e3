// A handler that ends in Promise.all over functions that return nothing has done its work: its task is completed, not dead.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, tasks } from "fractal-tree/services";
import { verdict, within } from "./kit.js";
const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const sent: string[] = [];
const send = async (to: string): Promise<void> => void sent.push(to);
await tasks(node).work({ invite: ({ input }) => Promise.all((input as string[]).map(send)) });
const { result } = await tasks(node).create({ type: "invite", input: ["ann", "bob"] });
const end = await within(
  20_000,
  result.then(() => "completed", String),
);
verdict(end === "completed", { sent, end });
