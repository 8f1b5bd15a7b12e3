// PUT, GET and DELETE /VENUE/SYMBOL add a symbol, read its quote and remove it.
import { createServer, type Server } from "node:http";
import { machineAt, type Node } from "fractal-tree";
import type { desk } from "./desk.js";
import type { quote } from "./quote.js";

/** A symbol becomes the id of a node, so it may have only the characters of an id. */
const ROUTE = /^\/([\w-]{1,64})\/([\w-]{1,64})$/;

export function createApi(root: Node): Server {
  async function answer(method = "", url = ""): Promise<[status: number, body: unknown]> {
    const [, venue = "", symbol = ""] = ROUTE.exec(url) ?? [];
    if (root.child(venue) === undefined) return [404, "use /VENUE/SYMBOL"];
    if (method === "GET") {
      const { value, context } = await machineAt<typeof quote>(root, `md.${venue}.${symbol}`).get({ timeoutMs: 1_000 });
      return [200, { state: value, price: context.price }];
    }
    if (method !== "PUT" && method !== "DELETE") return [405, "use PUT, GET or DELETE"];
    await machineAt<typeof desk>(root, "md").send({
      type: method === "PUT" ? "add" : "remove",
      wanted: { venue, symbol },
    });
    return [202, "accepted"];
  }

  return createServer(({ method, url }, response) => {
    void answer(method, url)
      .catch((error: Error): [number, string] => [503, error.message])
      .then(([status, body]) =>
        response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body)),
      );
  });
}
