// The official MCP filesystem server as a supervised child. Its supervisor restarts it when it exits or hangs.
import { createRequire } from "node:module";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioServerTransport } from "@modelcontextprotocol/sdk/server/stdio.js";
import { contract, executable, operation } from "fractal-tree";

const require = createRequire(import.meta.url);
const SERVER = require.resolve("@modelcontextprotocol/server-filesystem/dist/index.js");
/** A call carries at most 1 MiB, with its headers. */
const RESULT_BYTES_MAX = 1_040_000;
const TOO_LARGE = { isError: true, content: [{ type: "text", text: "The result is too large." }] };

export const mcp = contract("mcp", 1, {
  callTool: operation<{ name: string; arguments: Record<string, unknown> }, unknown>(),
});

export function fileServer(folder: string): ReturnType<typeof executable> {
  return executable(process.execPath, [SERVER, folder], {
    env: { DATABASE_URL: "" }, // a program inherits every other variable
    attach: async ({ stdin, stdout, node, signal }) => {
      const client = new Client({ name: "agents", version: "1" });
      // The SDK's client transport would start the program itself. This one speaks over any two streams.
      await client.connect(new StdioServerTransport(stdout, stdin), { signal });
      node.serve(mcp, {
        callTool: async (call, request) => {
          // The result's `structuredContent` would repeat the whole file.
          const { content, isError } = await client.callTool(call, undefined, { signal: request.signal });
          const bytes = (content as { text?: string }[]).reduce(
            (sum, { text = "" }) => sum + Buffer.byteLength(text),
            0,
          );
          return bytes > RESULT_BYTES_MAX ? TOO_LARGE : { content, isError };
        },
      });
      return client;
    },
    healthCheck: { check: ({ attached, signal }) => attached.ping({ signal }).then(() => true) },
  });
}
