// Stands in for a coding agent. The name of its worktree selects what it does, and what goes wrong.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const worktree = process.argv[2];
const isFirstAttempt = process.env.ATTEMPT === "1";

/** Waits for a child process that never ends. main.ts finds a leftover process by the path in its arguments. */
function hang() {
  return once(spawn(process.execPath, ["-e", "setInterval(() => {}, 1000)", worktree], { stdio: "ignore" }), "exit");
}

async function api() {
  if (isFirstAttempt) {
    console.log("starts a build that hangs");
    await hang();
  }
  writeFileSync("api.txt", "GET /orders\n");
  console.log("writes api.txt");
}

function tests() {
  if (!existsSync("tests.txt")) {
    writeFileSync("tests.txt", "lists orders\n");
    console.log("writes half of tests.txt, and crashes");
    process.exitCode = 1;
    return;
  }
  writeFileSync("tests.txt", "rejects an empty order\n", { flag: "a" });
  console.log("finds its half of tests.txt, and finishes it");
}

async function deploy() {
  console.log("BLOCKED which port may the shop use?");
  const [port] = await once(createInterface({ input: process.stdin }), "line");
  process.stdin.destroy();
  writeFileSync("deploy.txt", `port ${port}\n`);
  console.log(`writes deploy.txt with port ${port}`);
}

async function manual() {
  mkdirSync("manual", { recursive: true });
  for (const page of [1, 2, 3, 4]) {
    if (existsSync(`manual/${page}.txt`)) continue;
    writeFileSync(`manual/${page}.txt`, `page ${page}\n`);
    console.log(`writes page ${page} of 4`);
    if (page === 2) await hang(); // main.ts kills the coordinator now
  }
}

/** Two agents add a word to the same line. The one that lands second runs again, and finds the conflict. */
async function addFeature(name, other) {
  // Both must start from the same commit.
  while (!existsSync(`../${other}`)) await sleep(50);
  const text = readFileSync("features.txt", "utf8");
  const lines = text.split("\n").filter((line) => line.startsWith("orders"));
  const features = new Set([...lines.flatMap((line) => line.split(" ")), name]);
  const line = [...features].join(" ");
  writeFileSync("features.txt", `${line}\n`);
  execFileSync("git", ["add", "features.txt"]);
  console.log(`${text.includes("<<<<<<<") ? "resolves the conflict in" : "edits"} features.txt: ${line}`);
}

function release() {
  writeFileSync("release.txt", `New release: ${readFileSync("features.txt", "utf8")}`);
  console.log("writes release.txt");
}

const agents = {
  api,
  tests,
  deploy,
  manual,
  search: () => addFeature("search", "export"),
  export: () => addFeature("export", "search"),
  release,
};
await agents[basename(worktree)]();
