/** `fractal-tree drain` and `restart` against a tree on a real server. */
import { once } from "node:events";
import { join } from "node:path";
import { afterAll, beforeAll, expect, inject, onTestFinished, test } from "vitest";
import { childProcess, createNode, type Node, type Transport } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { nodeProblems } from "../../src/operations/observe/problems/nodes.js";
import { nodeOperations } from "../../src/inspection/operating/node-operations.js";
import { PATIENT } from "../operations/dashboard/shop.js";
import { eventually } from "../support/eventually.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { needsPosix } from "../support/needs-posix.js";
import { PATIENCE_MS } from "../support/patience.js";
import { reusingCli, shopCli, startCli } from "./run-cli.js";

let server: NatsServer;
let transport: Transport;
let shop: Node;
let till: Node;
let beforeStart = (): unknown => null;
let beltFailures = 0;
const work = new EventTarget();

beforeAll(async () => {
  server = await startNatsServer();
  transport = await connectNats({ servers: server.url, tree: "shop" });
  const commands = {
    async count(): Promise<string> {
      work.dispatchEvent(new Event("began"));
      await once(work, "finish");
      return "counted";
    },
  };
  const options = { ...PATIENT, transport, logger: "silent" } as const;
  const startTill = async ({ path }: { readonly path: string }): Promise<Node> => {
    await beforeStart();
    return (till = createNode({ ...options, path, commands }));
  };
  const startBelt = ({ path }: { readonly path: string }): Node => {
    if (beltFailures-- > 0) throw new Error("jammed");
    return createNode({ ...options, path });
  };
  const scale = childProcess(join(inject("programs"), "test/cli/plain-child.mjs"));
  const children = [
    { id: "till", start: startTill },
    { id: "belt", start: startBelt },
    { id: "scale", start: scale, shutdown: 200 },
  ];
  shop = createNode({ ...options, path: "shop", children, supervision: { backoff: { baseMs: 20 } } });
  await shop.start();
  await shop.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
});
afterAll(async () => {
  await shop.stop();
  await transport.close();
  await server.stop();
});

const runCli = reusingCli();
const cli = shopCli(() => server.url, runCli);
const env = () => ({ NATS_URL: server.url, FRACTAL_TREE_NAME: "shop" });

test("drain exits with 0 only after the last accepted call, and can be repeated", async () => {
  const began = once(work, "began");
  const counting = shop.call("shop.till", "count");
  await began;
  const draining = startCli(["drain", "shop.till"], { env: env() });
  await eventually(async () =>
    expect(await shop.tree("shop")).toContainEqual(expect.objectContaining({ draining: true })),
  );
  const { stdout } = await runCli(["drain", "shop.till", "--json", "--timeout-ms", "2000"], { env: env(), code: 1 });
  expect(JSON.parse(stdout)).toMatchObject({ error: { outcome: "unknown" } });
  expect(stdout).not.toContain("did not happen");
  expect(stdout).toContain("calls are still running (1 left)");
  expect(draining.child.exitCode).toBeNull();
  work.dispatchEvent(new Event("finish"));
  expect(await counting).toBe("counted");
  expect(await draining.ended).toMatchObject({ code: 0, stdout: expect.stringContaining("has finished") as string });
  expect(await cli("drain node shop.till")).toContain("has finished its calls");
});

async function problemsAt(path: string): Promise<ReturnType<typeof nodeProblems>> {
  const incidents = await shop.call("shop", nodeOperations.incidents, { path });
  return nodeProblems(await shop.tree("shop"), incidents, Date.now()).filter(({ link }) => link[1] === path);
}

test("the drain of a node that no supervisor started says that only its process's restart ends it", async () => {
  const guest = createNode({ ...PATIENT, transport, logger: "silent", path: "shop.guest" });
  onTestFinished(() => guest.stop());
  await guest.start();
  await eventually(() => shop.call("shop.guest", nodeOperations.detail, undefined));
  const { text } = await shop.call("shop.guest", nodeOperations.drain, { by: "ada" });
  expect(text).toContain("until its process is restarted");
  expect(await cli("drain shop.guest")).toContain("until its process is restarted");
  expect((await problemsAt("shop.guest"))[0]?.remedy).toContain("restart it, or its process");
});

test("restarts that an operator asks for are no problem, but failed starts are, also once it is ready", async () => {
  const restart = (): Promise<unknown> => shop.call("shop.belt", nodeOperations.restart, { by: "ada" });
  await restart();
  await restart();
  await eventually(async () => expect(await problemsAt("shop.belt")).toEqual([]));
  beltFailures = 2;
  await restart();
  await eventually(async () =>
    expect(await problemsAt("shop.belt")).toMatchObject([
      {
        text: expect.stringMatching(/went down 2 times.*jammed/) as string,
        remedy: "it is ready again; fix the cause; this is listed for up to 5 min after it last went down",
      },
    ]),
  );
});

test("restart exits with 0 once the new node is ready, and with 1 if that fails to start", async () => {
  const before = till;
  expect(await cli("restart shop.till")).toBe("shop.till: it was restarted, and is ready\n");
  expect(till).not.toBe(before);
  beforeStart = () => {
    beforeStart = () => null;
    throw new Error("no drawer");
  };
  expect(await cli("restart shop.till", 1)).toMatch(/it did not come up: .*no drawer/);
});

test("restart replaces a frozen process", async () => {
  needsPosix("signals");
  const pid = await shop.call<number>("shop.scale", "pid");
  process.kill(pid, "SIGSTOP");
  expect(await cli("restart shop.scale")).toContain("it was restarted, and is ready");
  expect(await shop.call("shop.scale", "pid")).not.toBe(pid);
});

test.for([
  ["drain shop", 1, "hold it instead"],
  ["restart shop", 1, "no supervisor started it"],
  ["restart shop.nobody", 1, "nobody"],
  ["drain", 2, "PATH is missing"],
  ["restart run 7", 2, "the kind must be node"],
] as const)("%s exits with %i", async ([line, code, text]) => {
  const message = await cli(line, code);
  expect(message).toContain(text);
  expect(message).not.toContain("may still take effect");
});
