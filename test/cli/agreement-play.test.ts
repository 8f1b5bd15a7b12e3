/** The demo of agreement hears its actors in any order: each process has a channel of its own. */
import { expect, it } from "vitest";
import { openCounter, readCount } from "../../src/cli/demos/agreement/counter.js";
import { loseHolder, Reports } from "../../src/cli/demos/agreement/play.js";
import { Story } from "../../src/cli/demos/agreement/story.js";

// It took that for the next holder's, and sent the late write before the counter had seen a newer token.
it("waits for the next holder although the addition of the one before is told after the kill", async () => {
  await using counter = await openCounter();
  const story = new Story(() => {});
  const reports = new Reports(story);
  const add = (name: string): void => reports.tell({ type: "added", name });
  const goOn = async (): Promise<void> => {
    for (const token of [2, 2, 3]) await readCount(counter.url, token);
    add("c");
  };
  const kill = async (): Promise<string> => {
    add("a");
    void goOn();
    return "";
  };
  reports.tell({ type: "holds", name: "b", count: 1, token: 2 });
  const loss = await loseHolder({ kill, writer: () => {} }, story, reports, counter.url);
  expect(loss.lateWriteRefused).toBe(true);
});
