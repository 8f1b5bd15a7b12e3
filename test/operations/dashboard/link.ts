/** Follows the link that a command has printed, without a browser. */
import type { Readable } from "node:stream";
import { expect } from "vitest";
import { TOKEN_HEADER } from "../../../src/operations/dashboard/wire.js";

export async function printedLink(output: Readable | null, after: string): Promise<string> {
  const pattern = new RegExp(`${after}(http://127.0.0.1:\\S+)\n`);
  let printed = "";
  output?.on("data", (text: Buffer) => (printed += text.toString()));
  await expect.poll(() => printed).toMatch(pattern);
  return pattern.exec(printed)?.[1] ?? "";
}

export async function explainedAt(link: string, path: string): Promise<string> {
  const [url, token = ""] = link.split("#/?token=");
  const query = `?read=explain&params=${JSON.stringify({ kind: "node", id: path })}`;
  return (await fetch(url + query, { headers: { [TOKEN_HEADER]: token, connection: "close" } })).text();
}
