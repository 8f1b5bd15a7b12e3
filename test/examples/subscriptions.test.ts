/** The subscriptions example: its own test of a year, and its server on PostgreSQL. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, inject, onTestFinished, test } from "vitest";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

test("its test of a year passes", async () => {
  const file = join(import.meta.dirname, "../../examples/subscriptions/year.test.ts");
  const { stdout } = await promisify(execFile)("npx", ["tsx", "--test", "--test-reporter=tap", file]);
  expect(stdout).toContain("# pass 1");
});

test("its server signs a customer up, takes a webhook once, and erases the customer", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const env = { ...process.env, DATABASE_URL: postgres.connectionString, PORT: "0" };
  const file = join(inject("programs"), "examples/subscriptions/server.js");
  const child = spawn(process.execPath, [file], { env, stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  let output = "";
  child.stdout.on("data", (text: Buffer) => (output += text.toString()));
  await expect.poll(() => output).toContain("listening on");
  const [, url = ""] = /listening on (\S+)/.exec(output) ?? [];
  const headers = { "content-type": "application/json" };
  const post = async (path: string, body: object): Promise<number> =>
    (await fetch(url + path, { method: "POST", headers, body: JSON.stringify(body) })).status;
  const read = async (): Promise<string> => (await fetch(`${url}/customers/ada`)).text();

  const signup = { customer: "ada", address: "ada@example.org" };
  const webhook = { id: "w-1", customer: "ada", type: "cancel" };
  const statuses = [await post("/customers", {}), await post("/customers/ada/cancel", {})];
  for (const [path, body] of [
    ["/customers", signup],
    ["/webhooks", webhook],
  ] as const)
    statuses.push(await post(path, body), await post(path, body));
  expect(statuses).toEqual([400, 404, 202, 202, 202, 202]);
  await expect.poll(read).toBe('{"state":"trial","isCancelled":true}');
  await expect.poll(() => output.match(/sent \w+/g)).toEqual(["sent welcome"]);

  expect((await fetch(`${url}/customers/ada`, { method: "DELETE" })).status).toBe(204);
  expect((await fetch(`${url}/customers/ada`)).status).toBe(404);
  child.kill("SIGTERM");
  expect(await once(child, "exit")).toEqual([0, null]);
});
