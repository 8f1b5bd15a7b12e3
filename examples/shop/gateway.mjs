// A replica of the HTTP tier: a client, which has no place in the tree. POST /A1 orders A1.
import { createServer } from "node:http";
import { createClient } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";

const transport = await connectNats({ servers: process.env.NATS_URL, tree: "acme" });
const client = createClient({ root: "shop", name: "gateway", transport });
const server = createServer((request, response) => {
  if (!server.listening) response.setHeader("connection", "close");
  if (request.url === "/readyz") return response.end();
  return client.call("shop.orders", "order", request.url.slice(1)).then(
    (answer) => response.end(answer),
    (error) => response.writeHead(503).end(error.message),
  );
});
await client.ready();
server.listen(Number(process.env.PORT));
process.once("SIGTERM", () => server.close(() => void client.stop().then(() => transport.close())));
