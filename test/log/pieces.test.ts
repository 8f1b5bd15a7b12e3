import { expect, it } from "vitest";
import { Pieces } from "../../src/log/backup/pieces.js";

it("returns every range of bytes, wherever the pieces end", () => {
  const parts = ["ab", "", "c", "defg", "h"];
  const pieces = new Pieces(parts.map((part) => Buffer.from(part)));
  for (let start = 0; start <= 9; start++) {
    for (let end = start; end <= 9; end++)
      expect(Buffer.concat([...pieces.range(start, end)]).toString()).toBe(parts.join("").slice(start, end));
  }
});
