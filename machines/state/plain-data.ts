/** Values as they travel: JSON, bytes, dates and bigints. Properties that are undefined are not there. */

/** Whether both arrive as the same value. */
export function isSameData(one: unknown, other: unknown): boolean {
  if (one === other) return true;
  if (!isObject(one) || !isObject(other) || tagOf(one) !== tagOf(other)) return false;
  if (tagOf(one) === DATE) return Number(one) === Number(other);
  if (one instanceof Uint8Array && other instanceof Uint8Array)
    return one.length === other.length && one.every((byte, place) => byte === other[place]);
  const keys = keysOf(one);
  return keys.length === keysOf(other).length && keys.every((key) => key in other && isSameData(one[key], other[key]));
}

/** One text for each value, whatever the order of its properties: for what must be in the same order everywhere. */
export function textOfData(value: unknown): string {
  if (typeof value === "bigint") return `${value}n`;
  if (!isObject(value)) return JSON.stringify(value) ?? "undefined";
  if (tagOf(value) === DATE) return `@${Number(value)}`;
  if (Array.isArray(value)) return `[${value.map(textOfData).join()}]`;
  const parts = keysOf(value).map((key) => `${JSON.stringify(key)}:${textOfData(value[key])}`);
  return `${tagOf(value) === BYTES ? "#" : ""}{${parts.toSorted().join()}}`;
}

/** About what a value takes in a record: text in UTF-8, 9 bytes for a number, one more for each part. */
export function bytesOfData(value: unknown): number {
  if (typeof value === "string") return 1 + bytesOfText(value);
  if (!isObject(value)) return typeof value === "boolean" || value === null ? 1 : 9;
  if (Array.isArray(value)) return value.reduce((sum: number, item) => sum + bytesOfData(item), 1);
  if (ArrayBuffer.isView(value)) return 1 + value.byteLength;
  let bytes = 1;
  for (const key in value) if (value[key] !== undefined) bytes += 1 + bytesOfText(key) + bytesOfData(value[key]);
  return bytes === 1 && tagOf(value) === DATE ? 9 : bytes;
}

export function bytesOfText(text: string): number {
  let bytes = text.length;
  for (let place = 0; place < text.length; place += 1) {
    const unit = text.charCodeAt(place);
    // Half of a pair is two of the four bytes that the pair takes.
    if (unit > 0x7f) bytes += unit < 0x800 || (unit >= 0xd800 && unit < 0xe000) ? 1 : 2;
  }
  return bytes;
}

type Data = Readonly<Record<string, unknown>>;

const DATE = "[object Date]";
const BYTES = "[object Uint8Array]";

function isObject(value: unknown): value is Data {
  return typeof value === "object" && value !== null;
}

function tagOf(value: Data): string {
  return Object.prototype.toString.call(value);
}

function keysOf(value: Data): readonly string[] {
  return Object.keys(value).filter((key) => value[key] !== undefined);
}
