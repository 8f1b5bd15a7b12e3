/** Actors that invoke tasks, beside a root of release 13405a03. The actors' simulation has hosts of that release. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind, actors, fromTask } from "../../src/actors.js";
import { createNode, operation } from "../../src/index.js";
import { task } from "../../src/services.js";
import { WAIT } from "./expectations.js";
import { loadRelease } from "./releases.js";

it("a host says that the root is too old for fromTask", async () => {
  const previous = await loadRelease("13405a03");
  const transport = previous.memoryTransport();
  await using root = previous.createNode({ path: "shop", transport, ...previous.hosting(previous.memoryLog()) });
  await using node = createNode({ path: "shop.a", transport });
  await Promise.all([root.start(), node.start()]);
  await node.until("SYNCHRONIZED", WAIT);
  const kind = actorKind("doc", createMachine({ invoke: { src: fromTask(task("render", operation<void, void>())) } }));
  await expect(actors(node).host([kind])).rejects.toMatchObject({
    code: "REQUEST_REFUSED",
    message: expect.stringMatching(/fromTask.*upgrade the root/),
  });
});
