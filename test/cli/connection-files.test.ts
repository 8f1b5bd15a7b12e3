/** Credentials files as editors and shells save them. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { natsOptionsOf, openTransport } from "../../src/cli/connection.js";
import { ORDINARY_FILES, OTHER_ENCODINGS } from "../base/saved-files.js";
import { eventually } from "../support/eventually.js";
import { hostedAccount } from "../support/servers/nats-jwt.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";

const hosted = hostedAccount();
const folder = mkdtempSync(join(tmpdir(), "fractal-tree-creds-"));
const creds = join(folder, "user.creds");
let server: NatsServer;
beforeAll(async () => void (server = await startNatsServer({ config: hosted.config })));
afterAll(() => server.stop().then(() => rmSync(folder, { recursive: true })));

it.each<readonly [string, (text: string) => string | Buffer]>([
  ...ORDINARY_FILES,
  ["stray spaces and no last line end", (text) => text.replaceAll("\n", " \n  ").trim()],
])("a credentials file with %s is accepted", async (_, save) => {
  writeFileSync(creds, save(hosted.creds()));
  await using transport = await openTransport({ servers: server.url, tree: "t", creds }, "");
  expect(transport.connected).toBe(true);
});

it.each(OTHER_ENCODINGS)("a credentials file in %s is rejected", (_, save) => {
  writeFileSync(creds, save(`# café\n${hosted.creds()}`));
  expect(() => natsOptionsOf({ tree: "t", creds }, "")).toThrow(
    /^--creds \(or NATS_CREDS\) must be a readable file: it is not UTF-8 text; save it as UTF-8$/,
  );
});

it("a PEM file is rejected if it is indented, which TLS cannot read", () => {
  const file = join(folder, "ca.pem");
  writeFileSync(file, "  -----BEGIN CERTIFICATE-----\n  MIIB\n  -----END CERTIFICATE-----\n");
  expect(() => natsOptionsOf({ tree: "t", "tls-ca": file }, "")).toThrow('no line starts with "-----BEGIN"');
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
