/** A store that is nearly full keeps its remaining space for the runs that it has accepted. */
import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind, fromWorkflow, startApp } from "../../src/app.js";
import { eventually } from "../support/eventually.js";
import { findings } from "../support/findings.js";
import { sample } from "../support/sample.js";
import { recorder, welcome } from "./shop.js";
import { shopOn } from "./storages.js";

const text = (): string => randomBytes(6_000).toString("base64");
const STEPS = [
  { id: "review", signal: "approved" },
  { id: "child", dependencies: ["review"], workflow: { steps: [{ id: "text" }] } },
];

it.each([
  ["a folder", { keysMax: 80 }],
  ...sample(
    [
      ["a folder", { bytesMax: 300_000 }],
      ["JetStream", { bytesMax: 300_000 }],
    ] as const,
    1,
  ),
] as const)("on %s with %o, it warns, rejects new runs, and finishes accepted ones", async (storage, store) => {
  const { logger, warnings } = recorder();
  const options = { ...(await shopOn(storage)), logger, parts: { services: { store } } };
  await using app = await startApp({ ...options, workflows: { executors: { text } } });
  const start = (id: string) => app.workflows.start(STEPS, { id, variables: { text: text() }, timeoutMs: 600_000 });
  const lines = () => warnings.filter(({ event }) => event === "store.nearlyFull");
  expect(await findings(app.node, "store")).toEqual([]);
  let count = 0;
  while (lines().length === 0) await start(`r-${count++}`);
  await start("after-the-warning");
  expect(JSON.stringify(await findings(app.node, "store"))).toContain(Object.keys(store)[0]);
  const fill = async (): Promise<never> => {
    for (;;) await start(`r-${count++}`);
  };
  await expect(fill()).rejects.toThrow(/STORE_FULL.*the run was not created/);
  await start("r-0");
  await app.workflows.signal("r-0", "approved");
  expect(await app.workflows.result("r-0")).toMatchObject({ status: "completed" });
  expect(lines()).toHaveLength(2);
  for (const id of ["r-1", "r-2", "r-3"]) await app.workflows.cancel(id);
  await eventually(async () => {
    await app.workflows.prune({ endedMs: 0 });
    await start("after-the-deletion");
  });
});

it.each([
  [{}, "started"],
  [{ retention: { endedMax: 1_000 } }, "rejected"],
])("with the worker's options %o, a web replica's run in a store full of ended runs is %s", async (given, expected) => {
  const common = {
    ...(await shopOn("JetStream")),
    logger: "silent",
    parts: { services: { store: { bytesMax: 60_000 } } },
  } as const;
  await using worker = await startApp({ ...common, workflows: { executors: { text }, ...given } });
  await using web = await startApp({ ...common, workflows: { runsMax: 0 } });
  while ((await worker.store.health()).bytes < 48_000) await worker.workflows.run([{ id: "text" }]);
  expect(
    await web.workflows.create(STEPS).then(
      () => "started",
      () => "rejected",
    ),
  ).toBe(expected);
});

it("starts an actor's run when the store has space again", async () => {
  const invoke = { src: fromWorkflow(welcome), input: { name: "Ada" }, onDone: "greeted" };
  const guest = actorKind("guest", createMachine({ initial: "new", states: { new: { invoke }, greeted: {} } }));
  const parts = { services: { store: { bytesMax: 60_000 } } };
  const workflows = { executors: { greet: () => "hello" } };
  await using app = await startApp({
    name: "shop",
    storage: "memory",
    logger: "silent",
    parts,
    workflows,
    actors: [guest],
  });
  const guests = app.actors.of(guest);
  await app.store.put("ballast", "x".repeat(50_000));
  await guests.create("ada");
  await eventually(async () => expect(JSON.stringify(await guests.explain("ada"))).toContain("STORE_FULL"));
  await app.store.delete("ballast");
  await eventually(async () => expect(await guests.get("ada")).toMatchObject({ value: "greeted" }));
});
