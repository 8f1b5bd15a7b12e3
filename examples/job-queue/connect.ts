// The connection of root.ts and worker.ts.
import { connectNats } from "fractal-tree/nats";

export const transport = await connectNats({ servers: process.env.NATS_URL ?? "127.0.0.1:4222", tree: "acme" });
