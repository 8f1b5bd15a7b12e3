/** What the command answers to wrong arguments, and to a request for help. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { reusingCli } from "./run-cli.js";

const runCli = reusingCli();

it.each([
  [[], "a command is missing"],
  [["dance"], "Unknown command 'dance'"],
  [["actors", "--storage", "x"], "Unknown command 'actors'. Did you mean 'fractal-tree actor'?"],
  [["tasks"], "Unknown command 'tasks'. Did you mean 'fractal-tree task'?"],
  [["workflow", "list"], "Unknown command 'workflow'. Did you mean 'fractal-tree run'?"],
  [["consensus", "status"], "Unknown command 'consensus'. Did you mean 'fractal-tree raft'?"],
  [["raft"], "raft needs a verb right after it\nusage: fractal-tree raft status | add"],
  [["raft", "--tree", "shop"], "raft needs a verb right after it"],
  [["--dance"], "Unknown option '--dance'"],
  [["backup", "--dance"], "Unknown option '--dance'"],
  [["raft", "init", "dance"], "Unexpected argument 'dance'"],
  [["backup", "--json=yes"], "Option '--json' does not take an argument"],
  [["backup", "--dir"], "Option '--dir <value>' argument missing"],
])("rejects %j with a usage line", async (args, message) => {
  const { stdout, stderr } = await runCli(args, { code: 2 });
  expect(stdout).toBe("");
  expect(stderr).toContain(message);
  expect(stderr).toMatch(/^usage: fractal-tree /m);
});

it.each([[["--help"]], [["-h"]], [["raft", "--help"]], [["backup", "-h"]]])("prints its help for %j", async (args) => {
  const { stdout, stderr } = await runCli(args);
  expect(stderr).toBe("");
  expect(stdout).toMatch(/^usage: fractal-tree /);
});

it("prints its version", async () => {
  const { version } = JSON.parse(readFileSync("package.json", "utf8")) as { readonly version: string };
  expect((await runCli(["--version"])).stdout).toBe(`${version}\n`);
});
