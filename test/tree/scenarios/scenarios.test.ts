/**
 * The protocol as stories: each text file here has prose, steps and what they bring about on the wire, which a run writes
 * anew and compares. `npx vitest run test/tree/scenarios -u` accepts what has changed.
 */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { replay } from "./replay.js";

const FOLDER = fileURLToPath(new URL(".", import.meta.url));

it.each(readdirSync(FOLDER).filter((file) => file.endsWith(".txt")))("%s", async (file) => {
  await expect(await replay(readFileSync(`${FOLDER}${file}`, "utf8"))).toMatchFileSnapshot(`${FOLDER}${file}`);
});
