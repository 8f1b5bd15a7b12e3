/** The application's own time limits cut those of its children. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { startApp } from "../../../src/app.js";
import { testApp } from "../../../src/testing/index.js";
import { recorder } from "../shop.js";

const machine = createMachine({});

it("names a child's limits that exceed those of startApp", async () => {
  const { logger, warnings } = recorder();
  const children = [{ id: "pdf", machine, shutdown: 60_000, startTimeoutMs: 120_000 }];
  await using _ = await startApp({ name: "shop", storage: "memory", children, logger });
  expect(warnings).toMatchObject([
    { event: "child.limitCut", id: "pdf", option: "shutdown", limitMs: 15_000 },
    { event: "child.limitCut", id: "pdf", option: "startTimeoutMs", limitMs: 60_000 },
  ]);
});

it("does not hold the short stop of testApp against a child", async () => {
  const { logger, warnings } = recorder();
  await using _ = await testApp({ name: "shop", children: [{ id: "pdf", machine, shutdown: 10_000 }], logger });
  expect(warnings).toEqual([]);
});

it.each([
  [true, { cooldownMs: 5_000 }, [{ event: "child.criticalCools", id: "pdf" }]],
  [false, { cooldownMs: 5_000 }, []],
  [true, {}, []],
])(
  "warns once if cooldownMs applies to critical children (critical: %s, %j)",
  async (critical, supervision, expected) => {
    const { logger, warnings } = recorder();
    const children = ["pdf", "mail"].map((id) => ({ id, machine, critical }));
    await using _ = await testApp({ name: "shop", children, parts: { node: { supervision } }, logger });
    expect(warnings).toMatchObject(expected);
  },
);
