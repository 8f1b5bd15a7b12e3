/**
 * Removes the secrets of a text and cuts it to a size, at a cost that does not grow with the text. An error's message may
 * hold a whole response, and log collectors split or drop a line of megabytes.
 */
import { CUT_MARGIN_LENGTH, redactSecrets } from "../secrets.js";

/** The most that one text of a log line takes as JSON. */
export const TEXT_BYTES_MAX = 16_384;

const CUT = "…[cut]…";

/** Returns the text without secrets. Of a long one it keeps both ends, because a stack's frames follow its message. */
export function boundedText(text: string, bytesMax: number = TEXT_BYTES_MAX): string {
  const searchedLength = bytesMax + CUT_MARGIN_LENGTH;
  if (text.length > 2 * searchedLength) {
    const start = redactSecrets(text.slice(0, searchedLength)).slice(0, -CUT_MARGIN_LENGTH);
    const end = redactSecrets(text.slice(-searchedLength)).slice(CUT_MARGIN_LENGTH);
    return joinEnds(start, end, bytesMax);
  }
  const redacted = redactSecrets(text);
  return fits(redacted, bytesMax) ? redacted : joinEnds(redacted, redacted, bytesMax);
}

/** Returns the size of the text in a JSON line, where a control character takes six bytes. */
export function jsonBytesOf(text: string): number {
  return Buffer.byteLength(JSON.stringify(text));
}

function fits(text: string, bytesMax: number): boolean {
  return text.length <= bytesMax && jsonBytesOf(text) <= bytesMax;
}

function joinEnds(start: string, end: string, bytesMax: number): string {
  for (let length = Math.floor((bytesMax - jsonBytesOf(CUT)) / 2); length > 0; length = Math.floor(length * 0.8)) {
    const joined = `${start.slice(0, length)}${CUT}${end.slice(-length)}`.toWellFormed();
    if (fits(joined, bytesMax)) return joined;
  }
  return CUT;
}
