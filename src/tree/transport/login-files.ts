/** Finds the secrets in a credentials file or a seed file, however an editor, a shell or a secret store has saved it. */
import { decodeText, unwrapSetting } from "../../base/text-input.js";

const JWT = /^eyJ[\w=-]*\.[\w=-]+\.[\w=-]+$/;
const SEED = /^S[A-Z2-7]{57}$/;

/** Returns the first line that is a JWT, or undefined. */
export function jwtIn(file: Uint8Array | string): string | undefined {
  return lineLike(JWT, file);
}

/** Returns the first line that is the seed of an NKey, or undefined. */
export function seedIn(file: Uint8Array | string): Uint8Array | undefined {
  const seed = lineLike(SEED, file);
  return seed === undefined ? undefined : Buffer.from(seed);
}

function lineLike(pattern: RegExp, file: Uint8Array | string): string | undefined {
  const lines = decodeText(file).split("\n").map(unwrapSetting);
  return lines.find((line) => pattern.test(line));
}
