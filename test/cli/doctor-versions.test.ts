/** `fractal-tree doctor` after a rollback. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { actorKind, startApp } from "../../src/app.js";
import { temporaryFolder } from "../package/user-shell.js";
import { findings } from "../support/findings.js";

test("it fails while actors are newer than every host", async () => {
  await using data = await temporaryFolder();
  const found = [];
  for (const version of ["2", "1", "10"]) {
    const order = actorKind("order", createMachine({ version }));
    await using app = await startApp({ name: "shop", storage: `file:${data.folder}`, actors: [order] });
    await app.actors.of(order).create(`of-${version}`);
    found.push(...(await findings(app.node, "actors")));
  }
  expect(found).toMatchObject([
    { status: "ok" },
    { status: "fail", cure: expect.stringContaining("deploy version 2 again") },
    { status: "ok" },
  ]);
});
