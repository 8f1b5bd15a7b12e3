/** The example in `examples/python-child`, as a process below a real node on a real NATS server. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { createNode, type Node } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { expect, onTestFinished, test } from "vitest";
import { startNatsServer } from "../support/servers/nats-server.js";
import { needsPosix } from "../support/needs-posix.js";
import { PATIENCE_MS } from "../support/patience.js";
import { requiredProgram } from "../support/required-programs.js";

const SCRIPT = fileURLToPath(new URL("../../examples/python-child/stock.py", import.meta.url));

async function setUp(program: readonly string[] = [SCRIPT]) {
  const python = await requiredProgram("Python with msgpack");
  const nats = await startNatsServer();
  onTestFinished(() => nats[Symbol.asyncDispose]());
  const startChild = () => {
    const child = spawn(python, ["-B", ...program, nats.url], {
      cwd: dirname(SCRIPT),
      stdio: ["ignore", "ignore", "inherit"],
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    return { child, exited: once(child, "exit") };
  };
  const startParent = async () => {
    const transport = await connectNats({ servers: nats.url, tree: "acme" });
    const shop = createNode({ path: "shop", transport, children: [{ id: "stock", remote: true }] });
    onTestFinished(() => shop.stop().then(() => transport.close()));
    await shop.start();
    await shop.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
    return { shop, transport };
  };
  return { ...startChild(), ...(await startParent()), startChild, startParent };
}

function reserve(shop: Node, quantity: number): Promise<unknown> {
  return shop.command("stock", "reserve", { sku: "tea", quantity });
}

test("answers commands, reports errors, and ends with the tree", async () => {
  const { shop, exited } = await setUp();
  expect(await reserve(shop, 2)).toEqual({ left: 3 });
  await expect(reserve(shop, 4)).rejects.toMatchObject({ code: "HANDLER_FAILED", handlerCode: "ValueError" });
  await expect(reserve(shop, -1)).rejects.toThrow("must not be negative");
  await expect(shop.command("stock", "sell")).rejects.toMatchObject({ code: "UNKNOWN_COMMAND" });
  await expect(shop.command("stock.x", "reserve")).rejects.toMatchObject({ code: "UNKNOWN_CHILD" });
  await shop.shutdownTree();
  expect(await exited).toEqual([0, null]);
});

test("converts between Date and datetime", async () => {
  const program = `
import datetime, sys
from child import Child
from nats_socket import NatsSocket
commands = {"nextDay": lambda day: day + datetime.timedelta(days=1)}
Child(NatsSocket(sys.argv[1]), "acme", "shop.stock", commands).run()`;
  const { shop } = await setUp(["-c", program]);
  expect(await shop.command("stock", "nextDay", new Date("2030-01-31"))).toEqual(new Date("2030-02-01"));
});

test("answers a broadcast, and more commands at once than its credit", async () => {
  const { shop } = await setUp();
  for await (const outcome of shop.fanOut("*", "reserve", { sku: "tea", quantity: 1 }))
    expect(outcome.status).toBe("completed");
  const results = await Promise.all(Array.from({ length: 200 }, () => reserve(shop, 0)));
  expect(results).toEqual(Array.from({ length: 200 }, () => ({ left: 4 })));
});

test.for(["stopped", "vanished"])("joins the successor of a parent that has %s", async (how) => {
  const { shop, transport, startParent } = await setUp();
  await reserve(shop, 1);
  await (how === "stopped" ? shop.stop() : transport.close());
  const successor = await startParent();
  expect(await reserve(successor.shop, 1)).toEqual({ left: 3 });
});

test("hands its path over to a new process", async () => {
  const { shop, exited, startChild } = await setUp();
  await reserve(shop, 5);
  startChild();
  await exited;
  expect(await reserve(shop, 1)).toEqual({ left: 4 });
});

test("leaves gracefully on SIGTERM", async () => {
  needsPosix("signals");
  const { shop, child, exited } = await setUp();
  child.kill("SIGTERM");
  expect(await exited).toEqual([0, null]);
  expect(shop.child("stock")?.link).toBe("left");
});
