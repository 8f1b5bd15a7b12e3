/** A singleton program that ignores SIGTERM, and appends its token to a file ten times a second. */
import { existsSync, readFileSync } from "node:fs";
import { executable } from "fractal-tree";

const script = `trap '' TERM; while echo "$FRACTAL_TREE_FENCING_TOKEN" >> "$0"; do sleep 0.1; done`;
export const poller = (file) => ({
  id: "poller",
  singleton: true,
  shutdown: 30_000,
  start: executable("sh", ["-c", script, file], { ready: () => existsSync(file) }),
});
export const tokensIn = (file) =>
  existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1).map(Number) : [];
/** The tokens in the order of their writes, without repetitions in a row. */
export const turnsIn = (file) => tokensIn(file).filter((token, place, all) => token !== all[place - 1]);
