import { expect, onTestFinished, test, vi } from "vitest";
import { CallEntry } from "../../../../src/tree/calls/call-entry.js";

test("an impossible transition changes nothing, and warns instead of throwing", () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const said = { name: "x", input: new Uint8Array(), minSyncVersion: 0, meta: null, origin: null, urgent: false };
  const content = { ...said, idempotent: false, deadlineAtMs: 1e6 };
  const entry = new CallEntry({ id: "one", target: "", content, sink: { progress: () => {}, settle: () => {} } });
  entry.advance("command.returned");
  expect(entry.state).toBe("queued");
  const message = "an impossible transition: command.returned of a call that is queued";
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ message }));
});
