/** The commands of Raft's operator as users run them, and a member as a process of its own. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { elect } from "../../src/index.js";
import { natsPermissions, raftPermissions } from "../../src/nats.js";
import { raftLog, raftOperator } from "../../src/raft.js";
import { authorization, openAs, speaker, TREE as tree } from "../nats/permissions/permission-stage.js";
import { scratchFolder } from "../log/raft/folders.js";
import { eventually } from "../support/eventually.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { reusingCli } from "./run-cli.js";

const runCli = reusingCli();

it("a verb without its member is a wrong argument", async () => {
  expect((await runCli(["raft", "add", "--tree", "t"], { code: 2 })).stderr).toContain("add needs a member's name");
});

it("an operator changes members, all with no more permissions than they need", async () => {
  using folder = scratchFolder();
  const users = {
    a: natsPermissions("shop", { tree, raftMember: "a" }),
    b: raftPermissions({ tree, member: "b" }),
    c: raftPermissions({ tree, member: "c" }),
    operator: raftPermissions({ tree, operator: true }),
  };
  await using server = await startNatsServer({ config: authorization(users) });
  const errors: Error[] = [];
  const open = async (user: string) => {
    const transport = await openAs(server, user, (error) => void errors.push(error));
    onTestFinished(() => transport.close());
    return transport;
  };
  const shared = { members: ["a"], preset: "wan", silenceMs: 20_000, onWarning: () => {} } as const;
  const start = async (member: string) =>
    raftLog({ ...shared, member, dir: join(folder.path, member), transport: await open(member) });
  await using a = await start("a");
  await using b = await start("b");
  await using c = await start("c");
  await elect("billing", { log: a }).next();
  const where = ["--tree", tree, "--servers", server.url.replace("//", "//operator:pw@"), "--timeout-ms", "60000"];
  const cli = async (...args: string[]) => (await runCli(["raft", ...args, ...where])).stdout;
  expect(await cli("add", "b")).toBe("b is a voter\n");
  expect(await cli("transfer", "b")).toBe("b leads\n");
  await eventually(async () => expect(await cli("status")).toMatch(/\nb +voter +\w+ +\d[^]*\nbilling +[ab] /));
  expect(await cli("replace", "a", "c")).toBe("c has replaced a\n");
  expect(JSON.parse(await cli("remove", "b", "--json"))).toEqual({ ok: true, done: "b is removed" });
  expect([(await a.ended).reason, (await b.ended).reason, (await c.status()).voters]).toEqual([
    "removed",
    "removed",
    ["c"],
  ]);
  await expect(raftOperator(await open("operator")).remove("c")).rejects.toMatchObject({ reason: "LAST_VOTER" });
  expect(errors).toEqual([]);
  await using forger = await speaker(server, "b");
  for (const subject of ["raft.c.a", "raft-order.1"]) forger.connection.publish(`ft.${tree}.${subject}`);
  await eventually(() => expect(forger.refused).toHaveLength(2));
});

it("a member whose file cannot grow says so, and has all that it answered at its next start", async () => {
  using folder = scratchFolder();
  const program = `import { elect } from "fractal-tree"; import { raftLog } from "fractal-tree/raft";
    const log = raftLog({ dir: process.argv[1] });
    const term = (await elect("x", { log }).next()).value;
    let count = await term.decide((tables) => ({ result: tables.size("t") }));
    const add = () => term.decide(() => ({ changes: [{ table: "t", key: "k" + count, value: "x".repeat(99999) }] }));
    try { for (; process.argv[2]; count++) await add(); } catch {}
    console.log(count);`;
  const run = (limit: string, ...args: string[]) =>
    promisify(execFile)("sh", [
      "-c",
      `${limit} exec "$0" --input-type=module -e "$@"`,
      process.execPath,
      program,
      folder.path,
      ...args,
    ]);
  const full = await run("ulimit -f 2000;", "fill");
  expect(full.stderr).toContain("is full; free some space and start the member again");
  expect(Number(full.stdout)).toBeGreaterThan(5);
  expect((await run("")).stdout).toBe(full.stdout);
});
