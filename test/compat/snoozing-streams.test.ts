/** Release 0.5.0 does not store whether `retriesMax` was given, so its groups bound snoozes. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { snooze, startApp } from "../../src/app.js";
import { workstreams } from "../../src/services.js";
import { loadRelease } from "./releases.js";

it("the final error says what has bounded a stream's snoozes", async () => {
  const folder = await mkdtemp(join(tmpdir(), "snooze-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const options = { name: "desk", logger: "silent", storage: `file:${folder}` } as const;
  const streams = [{ id: "poll" }];
  const previous = await loadRelease("d39edd44");
  {
    await using old = await previous.startApp(options);
    await previous.workstreams(old.node).open("stored", { streams });
  }
  await using app = await startApp(options);
  await workstreams(app.node).work({ poll: () => Promise.reject(snooze(1)) });
  const stored = await workstreams(app.node).open("stored", { streams });
  await expect(stored.converge()).rejects.toThrow("0.5.0 or earlier has opened the group");
  const bounded = await workstreams(app.node).open("bounded", { streams, retriesMax: 1 });
  await expect(bounded.converge()).rejects.toThrow("retriesMax is set");
});
