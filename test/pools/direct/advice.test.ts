/** The log blames the NATS permissions only for a member that is known to run. */
import { describe, expect, it } from "vitest";
import { DirectStage, isDirect } from "./kit.js";

function adviceOf({ callerLog }: DirectStage): readonly string[] {
  return callerLog.texts.filter((text) => text.includes("NATS permissions"));
}

it("names the permissions once if a member answers only through the tree", async () => {
  const stage = new DirectStage();
  const member = await stage.join("a");
  stage.processOf(member).passes = (publication) => !isDirect(publication);
  const gateway = stage.gateway();
  await stage.warmUp(gateway);
  await stage.run(10_000);
  expect(await stage.calls(gateway, 3)).toEqual(["a", "a", "a"]);
  expect(adviceOf(stage)).toHaveLength(1);
});

describe.each(["kill", "stop"] as const)("a member's process that gets %s", (fault) => {
  it.each(["before", "after"])("%s its first direct answer is no matter of permissions", async (when) => {
    const stage = new DirectStage();
    const process = stage.processOf(await stage.join("a"));
    const gateway = stage.gateway();
    if (when === "before") process.passes = (publication) => !isDirect(publication);
    await stage.settle(stage.call(gateway));
    await stage.run(10);
    process[fault]();
    process.passes = () => true;
    for (let second = 0; second < 8; second++)
      await Promise.all([stage.call(gateway, 0, { timeoutMs: 500 }), stage.run(1_000)]);
    if (fault === "stop") process.continue();
    await stage.settle(stage.call(gateway, 0, { timeoutMs: 500 }));
    expect(stage.routes).toContain("noSession");
    expect(adviceOf(stage)).toEqual([]);
  });
});
