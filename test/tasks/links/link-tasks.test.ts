/** The options of `linkTasks`, and the end of a link. */
import { expect, it } from "vitest";
import { linkTasks } from "../../../src/app/link-tasks.js";
import { AT_SITE, startShop } from "./kit.js";

const LINKED = { up: ["sale"], down: ["refund"] };

it.for<readonly [options: unknown, message: string]>([
  [undefined, "options must be"],
  [{}, "an object with a type in up or down"],
  [{ up: "sale" }, "up must be"],
  [{ up: [""] }, "must be"],
  [{ down: [7] }, "must be"],
  [{ down: [null] }, "must be"],
  [{ up: ["sale"], down: ["sale"] }, "without the types of up"],
  [{ up: ["sale"], slots: 0 }, "slots must be"],
  [{ up: ["sale"], slot: 1 }, "slot"],
])("rejects the options %j, and leaves the node free for a link", async ([options, message]) => {
  const { site, run } = await startShop();
  const { root, node } = site.process;
  await run(Promise.resolve(site.link?.close()));
  expect(() => linkTasks({ node: root }, node, options as never)).toThrow(
    expect.objectContaining({ code: "INVALID_OPTION", message: expect.stringContaining(message) as string }),
  );
  await run(linkTasks({ node: root }, node, LINKED).close());
});

it("rejects a wrong application or node, and a second link of one node", async () => {
  const { office, site } = await startShop();
  const { root, node } = site.process;
  expect(() => linkTasks(Promise.resolve() as never, node, LINKED)).toThrow("the result of await startApp()");
  expect(() => linkTasks({ node: root }, "hq.s1" as never, LINKED)).toThrow("the result of createNode()");
  expect(() => linkTasks({ node: root }, root, LINKED)).toThrow("the site's node in head office's tree");
  expect(() => linkTasks({ node: root }, office.process.root, LINKED)).toThrow("the site's node in head office's tree");
  expect(() => linkTasks({ node: root }, node, LINKED)).toThrow("hq.s1 has a link already");
});

it("takes no more tasks once it is closed, while a copy goes on and the next link finds its result", async () => {
  const { office, site, run, sleep, pass } = await startShop();
  const paid: unknown[] = [];
  await run(site.queue.work({ refund: ({ input }) => sleep(5_000).then(() => paid.push(input)) }));
  const first = await run(office.queue.create({ type: "refund", input: "first", ...AT_SITE }));
  await pass(1_000);
  await run(Promise.resolve(site.link?.close()));
  const second = await run(office.queue.create({ type: "refund", input: "second", ...AT_SITE }));
  await pass(60_000);
  expect(paid).toEqual(["first"]);
  expect(await run(office.queue.workers())).toEqual([]);
  await run(site.relink());
  expect(await run(Promise.all([first.result, second.result]))).toEqual([1, 2]);
});

it("closes while the line is cut", async () => {
  const { site, run, pass, cut } = await startShop();
  cut();
  const { id } = await run(site.queue.create({ type: "sale" }));
  await pass(100);
  await run(Promise.resolve(site.link?.close()));
  await pass(100);
  expect(await run(site.queue.explain(id))).toMatchObject({ state: "waiting", attempts: 0 });
  expect(await run(site.queue.workers())).toEqual([]);
});

it.for(["root", "node"] as const)(
  "ends when the site's %s stops, and leaves the other queue no worker",
  async (which) => {
    const { office, site, warnings, run, pass } = await startShop();
    const other = which === "root" ? office.queue : site.queue;
    expect(await run(other.workers())).toHaveLength(1);
    await run(site.process[which].stop());
    await pass(1_000);
    expect(await run(other.workers())).toEqual([]);
    expect(warnings).toEqual([]);
  },
);
