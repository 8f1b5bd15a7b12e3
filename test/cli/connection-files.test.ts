/** Credentials files work however an editor or shell has saved them. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { natsOptionsOf, openTransport } from "../../src/cli/connection.js";
import { eventually } from "../support/eventually.js";
import { hostedAccount } from "../support/nats-jwt.js";
import { type NatsServer, startNatsServer } from "../support/nats-server.js";

const hosted = hostedAccount();
const folder = mkdtempSync(join(tmpdir(), "fractal-tree-creds-"));
const creds = join(folder, "user.creds");
let server: NatsServer;
beforeAll(async () => void (server = await startNatsServer({ config: hosted.config })));
afterAll(() => server.stop().then(() => rmSync(folder, { recursive: true })));

it.each<[string, (text: string) => string | Buffer]>([
  ["CRLF", (text) => text.replaceAll("\n", "\r\n")],
  ["CR", (text) => text.replaceAll("\n", "\r")],
  ["a byte order mark", (text) => `\uFEFF${text}`],
  ["UTF-16", (text) => Buffer.from(`\uFEFF${text.replaceAll("\n", "\r\n")}`, "utf16le")],
  ["stray spaces and no last line end", (text) => text.replaceAll("\n", " \n  ").trim()],
])("a credentials file with %s is accepted", async (_, save) => {
  writeFileSync(creds, save(hosted.creds()));
  await using transport = await openTransport({ servers: server.url, tree: "t", creds }, "");
  expect(transport.connected).toBe(true);
});

it("a renewed JWT is read without a restart", async () => {
  const errors: Error[] = [];
  await using transport = await eventually(() => {
    writeFileSync(creds, hosted.creds(Math.ceil(Date.now() / 1_000) + 3));
    return openTransport({ servers: server.url, tree: "t", creds }, "", { onError: (error) => errors.push(error) });
  });
  await eventually(() => expect(transport.rejection?.reason).toBe("credentialsExpired"));
  writeFileSync(creds, hosted.creds());
  await eventually(() => expect([transport.connected, transport.rejection]).toEqual([true, null]));
});

it("errors name what is wrong with a file, and quote none of it", () => {
  const text = hosted.creds();
  writeFileSync(creds, text.slice(0, -60));
  const read = (flags: object) => () => natsOptionsOf({ tree: "t", ...flags }, "");
  expect(read({ creds })).toThrow(/^--creds \(or NATS_CREDS\) must be a file with an nkey seed: [^\n]{1,40}$/);
  expect(read({ creds: text })).toThrow(/must be the path of a file, not its content$/);
});
