/** Templates as users edit and save them. */
import { inspect } from "node:util";
import { afterEach, expect, it, vi } from "vitest";
import { parseTemplate } from "../../src/services.js";
import { ORDINARY_FILES, OTHER_ENCODINGS } from "../base/saved-files.js";

afterEach(() => void vi.restoreAllMocks());

const TEMPLATE = "coordination:\n  recovery:\n    max_retries: 5\n  protocols: [heartbeat]\n";

it.each([
  ...ORDINARY_FILES.map(([, save]) => save(TEMPLATE)),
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

it.each(OTHER_ENCODINGS)("rejects %s", async (_, save) => {
  await expect(parseTemplate(save(`# café\n${TEMPLATE}`))).rejects.toMatchObject({
    code: "INVALID_TEMPLATE",
    message: expect.stringContaining("it is not UTF-8 text"),
  });
});

it.each([
  [`${TEMPLATE}token: "hunter2`, "line 5: template must be well-formed YAML, but a quote"],
  [`${TEMPLATE}token: !hunter2`, "line 5: template must be well-formed YAML, but a value starts with an unknown tag"],
  [`${TEMPLATE}token: *hunter2`, "an alias (*) has no anchor"],
  ["TOKEN=hunter2", "got a single string"],
])("rejects %j without quoting it", async (template, message) => {
  const error = inspect(await parseTemplate(template).catch((thrown: unknown) => thrown));
  expect(error).toContain(message);
  expect(error).not.toContain("unter2");
});
