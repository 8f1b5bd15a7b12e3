// The dashboard refuses a body of 5 GB once it is past the limit of 1 MiB, and does not wait for the rest of it.
import { request } from "node:http";
import { createNode, memoryTransport } from "fractal-tree";
import { dashboard } from "fractal-tree/dashboard";
import { verdict, within } from "./kit.js";
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
const token = "a-token-of-this-case";
const { url } = await dashboard(node, { token, allowActions: true }).listen({ host: "127.0.0.1", port: 0 });
const headers = { "x-dashboard-token": token, "content-type": "application/json", "content-length": 5e9 };
const sent = request(`${url.split("#")[0]}?act=node.command`, { method: "POST", headers });
const answer = new Promise((resolve) =>
  sent.on("response", ({ statusCode }) => resolve(statusCode)).on("error", () => resolve("closed")),
);
sent.write(Buffer.alloc(8_000_000, " "));
const saw = await within(15_000, answer);
verdict(saw === 413 || saw === "closed", saw);
