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
  `# Note\u00A0: a\ntitle: Prêt\u00A0?\ntext: |\n  a:\u00A0b\n  \u00A0c\nquote: "a\n  \u00A0b"\n${TEMPLATE}`,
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

it("warns of a list of protocols whose entries are all commented out", async () => {
  const warned = vi.spyOn(process, "emitWarning").mockReturnValue();
  await parseTemplate("coordination:\n  protocols:\n    # - heartbeat");
  const warning = "line 2: protocols is empty, so all are on";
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
  [`${TEMPLATE}timeout: 5`, "line 5: timeout must be indented below coordination.recovery"],
  [`max_retries: 5\n${TEMPLATE}`, "line 1: max_retries must be indented below coordination.recovery"],
  [TEMPLATE.replaceAll("  ", "\u00A0\u00A0"), "line 2: template must be well-formed YAML, but a no-break space"],
  [TEMPLATE.replace("    max", "  \u202F max"), "line 3: template must be well-formed YAML, but a no-break space"],
  [`${TEMPLATE}token:\u00A0hunter2`, "line 5: template must be well-formed YAML, but a no-break space"],
  [`${TEMPLATE}tokens:\n  -\u00A0hunter2`, "line 6: template must be well-formed YAML, but a no-break space"],
  ["TOKEN=hunter2", "got a single string"],
])("rejects %j without quoting it", async (template, message) => {
  const error = inspect(await parseTemplate(template).catch((thrown: unknown) => thrown));
  expect(error).toContain(message);
  expect(error).not.toContain("unter2");
});
