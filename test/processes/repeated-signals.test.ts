import { expect, onTestFinished, test, vi } from "vitest";
import { interruptible } from "../../src/cli/interruption.js";
import { runProgram } from "./processes.js";

test.each(["SIGTERM", "SIGINT"])("stopOnSignals survives %s just after SIGTERM, but no later signal", async (next) => {
  const { child, output } = runProgram("slow-stop.mjs", next);
  await expect.poll(output).toContain("ready");
  child.kill("SIGTERM");
  await expect.poll(output).toContain("survived");
  await expect.poll(() => child.kill("SIGTERM") || child.signalCode).toBe("SIGTERM");
});

test("a command ignores a repeat of the signal, and exits at a later signal", async () => {
  const exit = vi.spyOn(process, "exit").mockImplementation(() => undefined as never);
  onTestFinished(() => exit.mockRestore());
  const { signal, end } = interruptible();
  onTestFinished(end);
  const interrupt = (): number => {
    process.emit("SIGHUP", "SIGHUP");
    return exit.mock.calls.length;
  };
  expect([interrupt(), interrupt(), signal.aborted]).toEqual([0, 0, true]);
  await expect.poll(interrupt).toBe(1);
  expect(exit).toHaveBeenCalledWith(129);
});
