/** `fractal-tree workflow` as users run it. */
import { expect, it } from "vitest";
import { runCli } from "./run-cli.js";

it("has each effect once, after a retry, an allowed failure and a kill", async () => {
  const { stdout, stderr } = await runCli(["workflow", "--json", "--dir", import.meta.dirname]);
  const { effects, ...result } = JSON.parse(stdout) as { readonly effects: unknown };
  expect(effects).toEqual({ list: 1, digest: 1, measure: 1, report: 1 });
  const steps = [
    {},
    { id: "digest", failures: 0, interruptions: 1 },
    { id: "measure", failures: 1 },
    { id: "notes", status: "failed" },
    {},
  ];
  expect(result).toMatchObject({ ok: true, steps, resumedAfterMs: expect.any(Number) });
  expect(stderr).toContain("kill -9");
});

it("names a folder that is not there", async () => {
  expect((await runCli(["workflow", "--dir", "/no/such"], { code: 2 })).stderr).toContain("/no/such");
});
