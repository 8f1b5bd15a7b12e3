/** A burst of lost messages makes a few log lines, whose counts add up. */
import { describe, expect, it } from "vitest";
import { sendToActor, sendToRoom } from "../../../src/app.js";
import { machineAt } from "../../../src/index.js";
import { range } from "../cluster/kit.js";
import { CREATE, note, sender, tree } from "./kit.js";

type Tree = Awaited<ReturnType<typeof tree>>;

const BURST = 2_000;

const confine = (id: string) => (id === "site" ? {} : "trusted");

function countsOf(lines: readonly Record<string, unknown>[]): readonly number[] {
  return lines.map(({ count }) => count as number);
}

describe.each<[string, (made: Tree) => unknown]>([
  ["live.broadcastLost", ({ live }) => sendToRoom(live, "lobby", note)],
  ["live.messageLost", ({ durable }) => sendToActor(durable, "x", note, CREATE)],
  ["machine.dropped", ({ live }) => sendToActor(live, "x", note)],
])("%s", (event, actionOf) => {
  const burstOf = (made: Tree) => sender(...range(BURST).map(() => actionOf(made)));

  it("reports the first loss at once, and the others together", async () => {
    const made = await tree({ root: { confine } });
    await made.add("site", { machine: burstOf(made) });
    await made.tell("shop.site", "go", 1);
    await made.world.until(() => made.logged(event).length > 0, { withinMs: 30_000 });
    expect(countsOf(made.logged(event))).toEqual([1]);
    await made.world.run(60_000);
    expect(countsOf(made.logged(event))).toEqual([1, BURST - 1]);
  });

  it("counts what is lost with a node's end", async () => {
    const made = await tree();
    const site = await made.add("site", { machine: burstOf(made), commandTimeoutMs: 60_000 });
    made.world.network.hold("site");
    await made.cluster.settle(machineAt(site, site.path).send({ type: "go" }));
    await made.cluster.settle(site.stop({ timeoutMs: 1 }));
    await made.world.run(1_000);
    const counts = countsOf(made.logged(event));
    expect(counts.length).toBeLessThan(5);
    expect(counts.reduce((sum, count) => sum + count, 0)).toBe(BURST);
  });
});
