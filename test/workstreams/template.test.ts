/** Templates as users edit and save them. */
import { afterEach, expect, it, vi } from "vitest";
import { parseTemplate } from "../../src/services.js";

afterEach(() => void vi.restoreAllMocks());

const TEMPLATE = "coordination:\n  recovery:\n    max_retries: 5\n  protocols: [heartbeat]\n";

it.each([
  Buffer.from(`\uFEFF${TEMPLATE}`, "utf16le"),
  TEMPLATE.replaceAll("\n", "\r"),
  TEMPLATE.replace("[heartbeat]", "heartbeat,"),
  `${TEMPLATE}  isolation:\n    # workspace: shared\n`,
  `type: agent\n${TEMPLATE}`,
])("reads %j without a warning", async (template) => {
  const warned = vi.spyOn(process, "emitWarning");
  expect(await parseTemplate(template)).toEqual({ retriesMax: 5, protocols: ["heartbeat"] });
  expect(warned).not.toHaveBeenCalled();
});

it.each(["coordination:\n  # protocols: []", "agent: a\n# coordination:\n#   protocols: []"])(
  "gives the defaults for %j",
  async (template) => {
    expect(await parseTemplate(template)).toEqual({});
  },
);

it.each([
  [`${TEMPLATE}timeout: 5`, "line 5: timeout is ignored here; indent it below coordination.recovery"],
  ["coordination:\n  protocols:\n    # - heartbeat", "line 2: protocols is empty, so all are on"],
])("warns of %j", async (template, warning) => {
  const warned = vi.spyOn(process, "emitWarning").mockReturnValue();
  await parseTemplate(template);
  expect(warned).toHaveBeenCalledWith(expect.stringContaining(warning), "FractalTreeWarning", "TEMPLATE_WARNING");
});

it("names the encoding of UTF-16 that was read as UTF-8", async () => {
  await expect(parseTemplate(Buffer.from(`\uFEFF${TEMPLATE}`, "utf16le").toString())).rejects.toThrow("UTF-16");
});
