/** `fractal-tree doctor` against real servers, one of which is set up by the very commands of docs/operations/nats.md. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { nkeys } from "@nats-io/transport-node";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { openTransport } from "../../src/cli/connection.js";
import { toText } from "../../src/cli/doctor/command.js";
import { openLine } from "../../src/cli/doctor/line.js";
import { checkClock, checkNode, checkSecurity } from "../../src/cli/doctor/servers.js";
import { createNode, memberPath } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { tasks } from "../../src/services.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { requiredProgram } from "../support/required-programs.js";
import { examined } from "./doctor-kit.js";
import { startServe } from "./run-serve.js";

const ROOT = join(import.meta.dirname, "../..");
const folder = mkdtempSync(join(tmpdir(), "fractal-tree-doctor-"));
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

describe("the server of the guide", () => {
  const guide = readFileSync(join(ROOT, "docs/operations/nats.md"), "utf8");
  const [checks = ""] = guide.match(/(?<=```sh\n).*?(?=```)/s) ?? [];
  const certificates = readFileSync(join(ROOT, "examples/nats-users/certificates.sh"), "utf8");
  const users = readFileSync(join(ROOT, "examples/nats-users/users.mjs"), "utf8");
  const env = { ...process.env, ROOT_PASSWORD: "root-pw", ORDERS_PASSWORD: "orders-pw", CLI_PASSWORD: "cli-pw" };
  const shell = async (script: string) =>
    (await promisify(execFile)("bash", ["-ec", script], { cwd: folder, env })).stdout;
  let server: NatsServer;
  const as = (user: string) => ({
    NATS_URL: server.url,
    NATS_USER: user,
    NATS_PASSWORD: `${user}-pw`,
    NATS_CA: join(folder, "ca.pem"),
    NATS_CERT: join(folder, "client.pem"),
    NATS_KEY: join(folder, "client.key"),
    NATS_INBOX_PREFIX: user === "root" ? "_ROOT" : "",
  });

  beforeAll(async () => {
    await requiredProgram("openssl");
    mkdirSync(join(folder, "node_modules"));
    symlinkSync(ROOT, join(folder, "node_modules/fractal-tree"));
    writeFileSync(join(folder, "users.mjs"), users);
    server = await startNatsServer({ jetstream: true, config: await shell(`${certificates}node users.mjs`) });
    return () => server.stop();
  });

  test("passes the guide's checks", async () => {
    const command = `fractal-tree() { node "${ROOT}/dist/src/cli/main.js" "$@" --servers ${server.url} --timeout-ms ${PATIENCE_MS}; }`;
    expect((await shell(`${command}\n${checks}`)).match(/^ok +permissions|: TLS and credentials/gm)).toHaveLength(4);
  });

  test("passes the check that troubleshooting.md gives for the root's credentials", async () => {
    const troubles = readFileSync(join(ROOT, "docs/operations/troubleshooting.md"), "utf8");
    const [, flags = ""] = /## No root leads.*?`fractal-tree doctor(.*?)`/s.exec(troubles) ?? [];
    const root = { ...as("root"), NATS_INBOX_PREFIX: "" };
    expect(await examined(root, ...flags.split(" ").filter(Boolean))).toMatch(/^exit 0.*permissions ok/s);
  });

  test("a user without a node's permissions is told the subjects", async () => {
    expect(await examined(as("orders"), "--node", "shop.search")).toMatch(
      /^exit 1.*permissions fail 1 of .* publish ft.shop.up.shop.search,.* subscribe ft.shop.up.shop.search.\*/s,
    );
  });

  test.for([
    [{ NATS_PASSWORD: "wrong" }, /server fail .* rejects the user/],
    [{ NATS_CA: "" }, /server fail TLS with NATS .* certificate/],
  ] as const)("%o is told", async ([wrong, told]) => {
    expect(await examined({ ...as("cli"), ...wrong })).toMatch(told);
  });

  test("refuses a client without a certificate", async () => {
    const without = { ...as("cli"), NATS_CERT: "", NATS_KEY: "" };
    expect(await examined(without, "--timeout-ms", "1000")).toMatch(/^exit 1.*server fail/s);
  });

  test("carries a tree, whose log, clock, empty pool and unrunnable task are found", async () => {
    const root = await startServe({ ...as("root"), FRACTAL_TREE_NAME: "shop", FRACTAL_TREE_POOLS: "orders" });
    await root.logged("supervision.ready");
    expect(await examined(as("root"), "--node", "shop", "--log", "shop")).toMatch(/^exit 0.*log ok.*\nclock ok/s);
    expect(await examined(as("cli"))).toMatch(/tree warn Child shop.orders: children are missing/);
    vi.stubEnv("NATS_PASSWORD", "orders-pw");
    await using transport = await openTransport({ tree: "shop", user: "orders" }, "");
    await using member = createNode({ path: memberPath("shop.orders"), transport });
    await member.start();
    await tasks(member).create({ type: "nobody's" });
    await expect.poll(() => examined(as("cli"))).toMatch(/tree ok 3 of 3.*\nservices warn .* 1 unrunnable/);
  });
});

test("it connects as the other commands do: it ignored FRACTAL_TREE_CLIENT, and had no --tree-id", async () => {
  await using server = await startNatsServer();
  await using transport = await openTransport({ servers: server.url, tree: "shop" }, "");
  await using root = createNode({ path: "shop", transport, treeId: "blue" });
  await root.start();
  expect(await examined({ NATS_URL: server.url, FRACTAL_TREE_CLIENT: "ops" }, "--tree-id", "blue")).toMatch(
    /^exit 0.*of the client ops .*tree ok 1 of 1/s,
  );
});

test("no probe of a permission is delivered, and a stream with a limit fails", async () => {
  await using server = await startNatsServer({ jetstream: true });
  await using line = await openLine({ servers: server.url, tree: "shop" });
  const stream = { name: "ft-shop-log-shop", subjects: ["ft.shop.log.shop.*"], max_msgs: 10 };
  await line.connection.request(`$JS.API.STREAM.CREATE.${stream.name}`, JSON.stringify(stream), {
    timeout: PATIENCE_MS,
  });
  const heard = line.connection.subscribe("ft.>", { callback: () => {} });
  await line.connection.flush();
  const said = await examined(
    { NATS_URL: server.url },
    "--node",
    "shop",
    "--log",
    "shop",
    "--monitor",
    server.monitoringUrl,
  );
  await line.connection.flush();
  expect(said).toMatch(/^exit 1.*clock ok.*limits ok.*log fail.*permissions ok/s);
  expect(heard.getReceived()).toBe(0);
});

test("by an nkey: servers that are no cluster, a small limit, a dead address and a missing database", async () => {
  const user = nkeys.createUser();
  writeFileSync(join(folder, "seed"), user.getSeed());
  const config = `authorization { timeout: 60, users: [{ nkey: ${user.getPublicKey()} }] }`;
  await using one = await startNatsServer({ config, maxPayloadBytes: 65_536 });
  await using other = await startNatsServer({ config });
  const env = {
    NATS_URL: `${one.url},${other.url},127.0.0.1:1`,
    FRACTAL_TREE_POSTGRES_URL: "postgresql://127.0.0.1:1/x",
  };
  expect(await examined(env, "--nkey", join(folder, "seed"), "--node", "shop")).toMatch(
    /payload warn.*payload ok.*server fail cannot reach.*cluster fail.*log warn.*postgres fail/s,
  );
});

// It used to connect, and to send its password in plain text.
test("an address tls:// refuses a server without TLS", async () => {
  await using server = await startNatsServer();
  await expect(connectNats({ servers: `tls://a:b@127.0.0.1:${server.port}`, tree: "t" })).rejects.toThrow(/^TLS with/);
});

test("what no server here can show: a wrong clock, an old Node.js, an open server elsewhere", () => {
  expect(checkClock({ serverMs: 9_000, fromMs: 0, untilMs: 10_000 }).status).toBe("ok");
  expect(checkClock({ serverMs: 5_010, fromMs: 0, untilMs: 10 })).toMatchObject({
    status: "warn",
    found: "this machine is 5 s behind the server",
  });
  expect(["20.9.0", "20.19.0", "22.1.0"].map((version) => checkNode(version).status)).toEqual(["fail", "ok", "ok"]);
  expect(checkSecurity("127.example.org:4222", { auth_required: true }).status).toBe("warn");
});

test("what a node or a server says is no control sequence", () => {
  const said = "\u001b]52;c;cm0=\u0007";
  expect(toText({ status: "warn", check: "tree", found: said, cure: said })).not.toContain("\u001b");
});
