/** Linked tasks through a rollback of either end to 0.7.0, which has no links, and a second upgrade. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { startNatsServer } from "../support/nats-server.js";
import { modulesOf } from "./releases.js";
import { dataFolder } from "./stored-formats.js";

type Role = "office" | "site";

interface Direction {
  readonly type: string;
  /** Has the originals. */
  readonly from: Role;
  /** Has the copies. */
  readonly to: Role;
  readonly needs: object;
}

/** A handler's start or return. `id` is the copy's. */
interface Run {
  readonly id: string;
  readonly input: string;
  readonly hasReturned: boolean;
}

interface Message {
  readonly id?: number;
  readonly value?: unknown;
  readonly run?: Run;
  readonly warning?: string;
}

interface LinkedProcess {
  /** Runs an action of linked-process.mjs. Resolves with its result, with "done", or with the error's code. */
  ask(action: string, argument: unknown): Promise<unknown>;
  signal(name: "SIGSTOP" | "SIGCONT"): void;
  kill(): Promise<void>;
  readonly warnings: readonly string[];
}

const OLD = "e67a37e7";
const UP: Direction = { type: "sale", from: "site", to: "office", needs: {} };
const DOWN: Direction = { type: "refund", from: "office", to: "site", needs: { site: "hq.s1" } };
/** They fill the link's slots. Each input is also its original's id. */
const IN_FLIGHT = ["completed", "running", "also running"];
const ALL = [...IN_FLIGHT, "waiting", "created under 0.7.0"];
const UPGRADE_WARNING = /^tasks\.linkDelayed: .* wait: .*upgrade hq to 0\.8\.0/m;

async function startProcess(settings: object, runs: Run[]): Promise<LinkedProcess> {
  const child = fork(new URL("linked-process.mjs", import.meta.url), [JSON.stringify(settings)], { execArgv: [] });
  const exited = once(child, "exit");
  async function kill(): Promise<void> {
    child.kill("SIGKILL");
    await exited;
  }
  onTestFinished(kill);
  const warnings: string[] = [];
  const waiting = new Map<number | undefined, (value: unknown) => void>();
  child.on("message", ({ id, value, run, warning }: Message) => {
    if (run !== undefined) runs.push(run);
    if (warning !== undefined) warnings.push(warning);
    waiting.get(id)?.(value);
  });
  await new Promise((resolve, reject) => {
    waiting.set(0, resolve);
    child.once("exit", (code) => reject(new Error(`the process has exited with ${code}`)));
  });
  const ask: LinkedProcess["ask"] = (action, argument) =>
    new Promise((resolve) => {
      const id = waiting.size;
      waiting.set(id, resolve);
      child.send({ id, action, argument });
    });
  return { ask, signal: (name) => void child.kill(name), kill, warnings };
}

/** Starts both ends on this release, with three copies whose handlers are blocked, and an original that waits for a slot. */
async function startBusyLink({ type, from, to, needs }: Direction) {
  const [server, data] = await Promise.all([startNatsServer(), dataFolder()]);
  onTestFinished(() => server[Symbol.asyncDispose]());
  onTestFinished(() => data[Symbol.asyncDispose]());
  const runs: Run[] = [];

  async function start(role: Role, release: string, blocks: readonly string[]): Promise<LinkedProcess> {
    // Ended tasks are forgotten at once, so a copy that lost its hold would be made and run again.
    const limits = role === to ? { tasks: { endedMs: 1 } } : {};
    const handles = role === "office" ? UP.type : DOWN.type;
    const modules = await modulesOf(release);
    const folder = join(data.path, role);
    return startProcess({ modules, nats: server.url, role, folder, handles, blocks, limits }, runs);
  }
  const [office, site] = await Promise.all([
    start("office", "current", IN_FLIGHT),
    start("site", "current", IN_FLIGHT),
  ]);
  const ends = { office, site };

  async function deploy(role: Role, release: string, blocks: readonly string[] = []): Promise<void> {
    await ends[role].kill();
    ends[role] = await start(role, release, blocks);
  }
  async function create(id: string): Promise<void> {
    expect(await ends[from].ask("create", { type, id, input: id, needs })).toBe("done");
  }
  function stateOfCopy(input: string): Promise<unknown> {
    return ends[to].ask("state", runs.find((run) => run.input === input)?.id);
  }
  /** The originals' end is frozen meanwhile, so the copy stays unreleased. */
  async function completeUnheard(input: string): Promise<void> {
    ends[from].signal("SIGSTOP");
    await ends[to].ask("unblock", input);
    await expect.poll(() => stateOfCopy(input)).toBe("completed");
  }
  /** Waits until the copies' queue has forgotten a task that ended after the completed copy. */
  async function outlastRetention(): Promise<void> {
    expect(await ends[to].ask("create", { type: "plain", id: "plain" })).toBe("done");
    await expect.poll(() => ends[to].ask("state", "plain")).toBe("UNKNOWN_TASK");
  }
  /** Lets the handlers return that a surviving process has blocked. */
  async function unblockRunning(): Promise<void> {
    for (const input of ["running", "also running"]) expect(await ends[to].ask("unblock", input)).toBe("done");
  }
  async function expectEachDoneOnce(inputs: readonly string[]): Promise<void> {
    for (const id of inputs) expect(await ends[from].ask("result", id)).toBe(`${id} is done`);
    for (const input of inputs) await expect.poll(() => stateOfCopy(input)).toBe("UNKNOWN_TASK"); // Released
    const returned = runs.filter((run) => run.hasReturned && inputs.includes(run.input));
    expect(returned.map((run) => run.input).toSorted()).toEqual(inputs.toSorted());
    expect(new Set(runs.map((run) => run.id)).size).toBe(new Set(runs.map((run) => run.input)).size);
  }

  for (const id of IN_FLIGHT) await create(id);
  await expect.poll(() => runs.length).toBe(IN_FLIGHT.length);
  await create("waiting");
  // A root of 0.7.0 ignores the link's request to follow a copy. The first trip ends the creations, and the second these.
  for (let trip = 0; trip < 2; trip++) expect(await site.ask("roundTrip", null)).toBe("UNKNOWN_TASK");
  return {
    ends,
    runs,
    deploy,
    create,
    stateOfCopy,
    completeUnheard,
    outlastRetention,
    unblockRunning,
    expectEachDoneOnce,
  };
}

describe.for([UP, DOWN])("tasks from the $from to the $to", (direction) => {
  const { from, to } = direction;

  test.for(["keeps running", "restarts"])(
    "wait under a head office of 0.7.0 while the site %s, and are each done once after the upgrade",
    async (site) => {
      const link = await startBusyLink(direction);
      await link.completeUnheard("completed");
      await link.deploy("office", OLD);
      if (site === "restarts") await link.deploy("site", "current");
      else link.ends.site.signal("SIGCONT");
      if (to === "site" && site !== "restarts") await link.unblockRunning();

      await link.create("created under 0.7.0");
      await expect.poll(() => link.ends.site.warnings.join("\n")).toMatch(UPGRADE_WARNING);
      await expect.poll(() => link.stateOfCopy("running")).toBe("completed");
      await expect.poll(() => link.stateOfCopy("also running")).toBe("completed");
      await link.outlastRetention();
      expect(await link.stateOfCopy("completed")).toBe("completed");
      expect(new Set(link.runs.map((run) => run.input))).toEqual(new Set(IN_FLIGHT));

      await link.deploy("office", "current");
      await link.expectEachDoneOnce(ALL);
      expect(await link.ends[from].ask("count", "ft.completedLate")).toBe(0);
    },
  );

  test("are each done once after 0.7.0 has used the site's folder", async () => {
    const link = await startBusyLink(direction);
    await link.completeUnheard("completed");
    await link.deploy("site", OLD);
    link.ends.office.signal("SIGCONT");
    if (to === "office") await link.unblockRunning();

    await link.create("created under 0.7.0");
    await expect.poll(() => link.stateOfCopy("running")).toBe("completed");
    await expect.poll(() => link.stateOfCopy("also running")).toBe("completed");
    await link.outlastRetention();

    await link.deploy("site", "current");
    await link.expectEachDoneOnce(ALL);
    expect(await link.ends[from].ask("count", "ft.completedLate")).toBe(0);
  });

  test.for(["office", "site"] as const)("end after a cancellation while the %s runs 0.8.0", async (role) => {
    const link = await startBusyLink(direction);
    await link.deploy(role, "cc7d8752", IN_FLIGHT);
    expect(await link.ends[from].ask("cancel", "running")).toBe("done");
    await expect.poll(() => link.stateOfCopy("running")).toBe("UNKNOWN_TASK"); // Released
    await link.expectEachDoneOnce(["waiting"]);
    expect(await link.ends[from].ask("count", "ft.completedLate")).toBe(0);
  });

  test("leave a record if 0.7.0 cancels an original whose copy completes", async () => {
    const link = await startBusyLink(direction);
    await link.completeUnheard("completed");
    await link.deploy(from, OLD);
    expect(await link.ends[from].ask("cancel", "completed")).toBe("done");
    await link.unblockRunning();

    await link.deploy(from, "current");
    await link.expectEachDoneOnce(["running", "also running", "waiting"]);
    await expect.poll(() => link.stateOfCopy("completed")).toBe("UNKNOWN_TASK");
    expect(await link.ends[from].ask("state", "completed")).toBe("cancelled");
    expect(await link.ends[from].ask("count", "ft.completedLate")).toBe(1);
  });
});
