/** Finds the secrets in a credentials file or a seed file of UTF-8, whatever its line ends and surrounding spaces are. */
import { decodeStrictly, InputError, unwrapSetting } from "../../base/text-input.js";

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
  const lines = textOfFile(file).split("\n").map(unwrapSetting);
  return lines.find((line) => pattern.test(line));
}

function textOfFile(file: Uint8Array | string): string {
  try {
    return decodeStrictly(file);
  } catch (error) {
    throw new InputError(`the file with the NATS credentials cannot be read: ${(error as InputError).reason}`);
  }
}
