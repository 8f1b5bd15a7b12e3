/**
 * Vitest setup file for tests that share a process. They leave their nodes running, and the default log reports the end
 * of an outage after seconds of real time, which would be during some later test. So each test's outages end with it.
 */
import { beforeEach, vi } from "vitest";
import { OutageLines } from "../../src/base/logging/outage-lines.js";

beforeEach(({ onTestFinished }) => {
  const absorb = vi.spyOn(OutageLines.prototype, "absorb");
  onTestFinished(() => {
    for (const [index, [fields]] of absorb.mock.calls.entries()) {
      const lines = absorb.mock.contexts[index] as OutageLines;
      lines.observe({ event: "node.ended", path: Reflect.get(fields, "path") });
    }
    absorb.mockRestore();
  });
});
