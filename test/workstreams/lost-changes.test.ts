/** Work that is lost, or waits after a failure, is reported. */
import { expect, it, onTestFinished } from "vitest";
import { Observer } from "../../src/operations/observe/observer.js";
import { type WorkstreamOptions, workstreams } from "../../src/services.js";
import { testApp } from "../../src/testing/index.js";
import { recorder } from "../app/shop.js";
import { failureOf, filesIn, folderWith } from "./kit.js";

const TWO_EDITS = [
  { id: "tax", type: "edit" },
  { id: "search", type: "edit" },
];

async function team() {
  const [{ logger, warnings }, target] = [recorder(), await folderWith({ "routes.txt": "" })];
  const app = await testApp({ name: "team", logger });
  onTestFinished(() => app.stop());
  const service = workstreams(app.node);
  await service.work({
    edit: async ({ id, readFile, writeFile }) => writeFile("routes.txt", `${await readFile("routes.txt")}/${id}\n`),
    idle: () => {},
    test: () => Promise.reject(new Error(`tests failed ${"x".repeat(1_000)}`)),
  });
  const open = (streams: readonly WorkstreamOptions[]) =>
    service.open("feature", { target, streams, retriesMax: 0, fallback: "fail" });
  const logged = (event: string) => warnings.filter((warning) => warning.event === event);
  const problems = () => new Observer(app.node).read("attention", {});
  return { app, target, open, logged, problems };
}

it("names a file that a direct and an indirect dependency have changed, also after a long error", async () => {
  const { open, logged } = await team();
  const dependents = [
    { id: "idle", dependencies: ["tax"] },
    { id: "test", dependencies: ["idle", "search"] },
  ];
  const { message } = await failureOf(await open([...TWO_EDITS, ...dependents]));
  expect(message).toMatch(/test failed: tests failed x+… \(routes\.txt was changed by (tax|search) and by /);
  expect(logged("workstream.conflict")).toMatchObject([{ stream: "test", files: ["routes.txt"], count: 1 }]);
});

it("names no file if one dependency has seen the other's change", async () => {
  const { open, logged } = await team();
  const group = await open([
    { id: "tax", type: "edit" },
    { id: "search", type: "edit", dependencies: ["tax"] },
    { id: "test", dependencies: ["tax", "search"] },
  ]);
  expect((await failureOf(group)).message).not.toContain("routes.txt");
  expect(logged("workstream.conflict")).toEqual([]);
});

it("lists a failed group as a problem until its merge is retried, a day later", async () => {
  const { app, target, open, problems } = await team();
  const group = await open(TWO_EDITS);
  await failureOf(group);
  await app.pass(86_400_000);
  expect(await problems()).toMatchObject([{ text: "1 failed workstream group" }]);
  await group.retryMerge({ lastWins: true });
  await group.converge();
  expect((await filesIn(target))["routes.txt"]).toMatch(/^\/(tax|search)\n$/);
  expect(await problems()).toEqual([]);
});

it("keeps a failed group's files beside a new group of its name, and can still merge them", async () => {
  const { app, target, open, problems } = await team();
  await failureOf(await open(TWO_EDITS));
  await app.pass(7_200_000);
  await (await open([{ id: "idle" }])).converge();
  expect(await problems()).toMatchObject([{ remedy: expect.stringContaining("feature~1") }]);
  const failed = await workstreams(app.node).get("feature~1");
  await failed.retryMerge({ lastWins: true });
  await failed.converge();
  expect((await filesIn(target))["routes.txt"]).toMatch(/^\/(tax|search)\n$/);
});
