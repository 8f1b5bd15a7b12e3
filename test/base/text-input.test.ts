import { describe, expect, it } from "vitest";
import { decodeStrictly, decodeText, parseJsonText, quoteInput } from "../../src/base/text-input.js";
import { ORDINARY_FILES, OTHER_ENCODINGS } from "./saved-files.js";

const TEXT = "root: café\nlogLevel: warn\n";

describe("decodeText", () => {
  it("keeps the valid lines around a byte that is not UTF-8", () => {
    expect(decodeText(Buffer.from(TEXT, "latin1"))).toBe("root: caf\uFFFD\nlogLevel: warn\n");
  });
});

describe("decodeStrictly", () => {
  it.each(ORDINARY_FILES)("reads %s as bytes and as a string", (_, save) => {
    expect([decodeStrictly(save(TEXT)), decodeStrictly(save(TEXT).toString())]).toEqual([TEXT, TEXT]);
  });

  it.each(OTHER_ENCODINGS)("rejects %s", (_, save) => {
    expect(() => decodeStrictly(save(TEXT))).toThrow(/^it is not UTF-8 text; save it as UTF-8$/);
  });

  it("rejects UTF-16 whose bytes are also valid UTF-8", () => {
    expect(() => decodeStrictly(Buffer.from("root: shop", "utf16le"))).toThrow("not UTF-8");
  });
});

describe("parseJsonText", () => {
  it.each([
    ["", "it is empty"],
    ['{\r\n"a":1 "hunter2":2}', "line 2, column 7: it has a syntax error"],
    ['{"a":"hunter2",}', "line 1, column 16: it has a syntax error"],
    ['// hunter2\n{"a":1}', "it has a syntax error"],
    ['{"a":hunter2}', "it has a syntax error"],
    ["x at position 2025", "it has a syntax error"],
  ])("rejects %j without quoting it", (input, start) => {
    expect(() => parseJsonText(input)).toThrow(new RegExp(`^${start}(?!.*unter)`));
  });
});

describe("quoteInput", () => {
  it("shows invisible characters", () => {
    expect(quoteInput("25 00\r\u00A0\uFEFF\u001B")).toBe(String.raw`"25 00\r\u00a0\ufeff\u001b"`);
  });

  it("cuts a long text and gives its length", () => {
    expect(quoteInput("x".repeat(1_000_000), 3)).toBe('"xxx"… (1000000 characters)');
  });
});
