import { describe, expect, it } from "vitest";
import { decodeText, encodingProblem, positionOf, quoteInput } from "../../src/base/text-input.js";

const TEXT = "root: café 🌳\nlogLevel: warn\n";

describe("decodeText", () => {
  const encoders = {
    "a string": (text: string) => text,
    "UTF-8": (text: string) => Buffer.from(text),
    "UTF-16 LE": (text: string) => Buffer.from(text, "utf16le"),
    "UTF-16 BE": (text: string) => Buffer.from(text, "utf16le").swap16(),
  };

  it.each(Object.entries(encoders))("reads %s with any line end, with or without a mark", (_, encode) => {
    for (const mark of ["", "\uFEFF"])
      for (const end of ["\n", "\r\n", "\r"]) expect(decodeText(encode(mark + TEXT.replaceAll("\n", end)))).toBe(TEXT);
  });

  it("reads inputs that are shorter than a mark", () => {
    expect([[], [0x31], [0x31, 0]].map((bytes) => decodeText(Uint8Array.from(bytes)))).toEqual(["", "1", "1"]);
  });
});

describe("encodingProblem", () => {
  it("finds nothing in valid text", () => {
    expect(encodingProblem(TEXT)).toBeUndefined();
  });

  it("names the line of a Latin-1 byte", () => {
    expect(encodingProblem(decodeText(Buffer.from("a\r\ncafé", "latin1")))).toMatch(/^line 2 .* UTF-8/);
  });

  it("recognizes UTF-16 that was read as UTF-8", () => {
    expect(encodingProblem(Buffer.from(TEXT, "utf16le").toString())).toContain("UTF-16");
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

describe("positionOf", () => {
  it("counts lines and columns from 1", () => {
    expect(positionOf("ab\ncd", 4)).toEqual({ line: 2, column: 2 });
  });
});
