/** The authenticators of `fractal-tree/nats` log in to a server that demands them. */
import { nkeys } from "@nats-io/transport-node";
import { describe, expect, it } from "vitest";
import * as nats from "../../../src/nats.js";
import { hostedAccount } from "../../support/servers/nats-jwt.js";
import { startNatsServer } from "../../support/servers/nats-server.js";

const user = nkeys.createUser();
const hosted = hostedAccount();
const creds = hosted.creds();
const [jwt = "", seed = ""] = creds.match(/^(?:ey|SU)\S+/gm) ?? [];
const demanding = (rule: string): string => `authorization { timeout: 60, ${rule} }`;

it.each([
  ["a token", demanding("token: open"), nats.tokenAuthenticator("open")],
  ["a password", demanding("user: ann, password: open"), nats.usernamePasswordAuthenticator("ann", "open")],
  ["an NKey", demanding(`users: [{ nkey: ${user.getPublicKey()} }]`), nats.nkeyAuthenticator(user.getSeed())],
  ["a JWT", hosted.config, nats.jwtAuthenticator(jwt, Buffer.from(seed))],
  ["a credentials file", hosted.config, nats.credsAuthenticator(Buffer.from(creds))],
])("%s is accepted", async (_, config, authenticator) => {
  await using server = await startNatsServer({ config });
  const options = { servers: server.url, tree: "shop" };
  await expect(nats.connectNats(options)).rejects.toThrow(/authoriz|credentials/i);
  const transport = await nats.connectNats({ ...options, authenticator });
  await transport.close();
});

describe("a file as another tool has saved it", () => {
  const login = nats.jwtAuthenticator(jwt, Buffer.from(seed))("nonce") as { nkey: string; sig: string };

  it.each<[string, (text: string) => unknown]>([
    ["a final line end", (text) => Buffer.from(`${text}\n`)],
    ["no final line end", (text) => Buffer.from(text.trimEnd())],
    ["CRLF", (text) => Buffer.from(`${text}\n`.replaceAll("\n", "\r\n"))],
    ["CR", (text) => Buffer.from(`${text}\n`.replaceAll("\n", "\r"))],
    ["spaces and blank lines", (text) => Buffer.from(`\n  ${text.replaceAll("\n", " \n\n\t")} `)],
    ["a string", (text) => `\uFEFF${text}\r\n`],
    ["an ArrayBuffer", (text) => Uint8Array.from(Buffer.from(`${text}\n`.replaceAll("\n", "\r\n"))).buffer],
  ])("gives the same login: %s", (_, save) => {
    const saved = (text: string) => save(text) as never;
    expect(nats.credsAuthenticator(saved(creds))("nonce")).toEqual(login);
    expect(nats.jwtAuthenticator(saved(jwt), () => saved(seed))("nonce")).toEqual(login);
    expect(nats.nkeyAuthenticator(saved(seed))("nonce")).toEqual({ nkey: login.nkey, sig: login.sig });
  });

  it("is rejected with the cause if it was saved as UTF-16", () => {
    const saved = (text: string) => Buffer.from(`\uFEFF${text}\r\n`, "utf16le");
    const cause = /^the file with the NATS credentials cannot be read: it is not UTF-8 text; save it as UTF-8$/;
    expect(() => nats.credsAuthenticator(saved(creds))("nonce")).toThrow(cause);
    expect(() => nats.nkeyAuthenticator(saved(seed))("nonce")).toThrow(cause);
  });

  it("is read again at each login", () => {
    const files = [creds, hosted.creds()].map((text) => Buffer.from(text.replaceAll("\n", "\r\n")));
    const authenticate = nats.credsAuthenticator(() => files.shift() as Buffer);
    expect(authenticate("nonce")).toEqual(login);
    expect(authenticate("nonce")).not.toMatchObject({ nkey: login.nkey });
  });

  it("logs in with its blocks, and not with the notes above them", () => {
    const earlier = hosted.creds().match(/^(?:ey|SU)\S+/gm) ?? [];
    const file = Buffer.from(["Before the rotation:", ...earlier, creds].join("\n"));
    expect(nats.credsAuthenticator(file)("nonce")).toEqual(login);
  });

  it("is rejected without a quote if it is damaged", () => {
    expect(() => nats.credsAuthenticator(seed as never)("nonce")).toThrow(/^unable to parse credentials$/);
    expect(() => nats.nkeyAuthenticator(Buffer.from(seed.slice(0, 40)))("nonce")).toThrow(/^nkeys: [a-z ]+$/);
  });
});

it("passes other values on unchanged", () => {
  expect(nats.jwtAuthenticator(" opaque ")("nonce")).toEqual({ jwt: " opaque ", nkey: "", sig: "" });
  expect(nats.nkeyAuthenticator()("nonce")).toEqual({ nkey: "", sig: "" });
  expect(nats.tokenAuthenticator("open\n")()).toEqual({ auth_token: "open\n" });
});
