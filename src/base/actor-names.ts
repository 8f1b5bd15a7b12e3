/** The rules for the names of actors. Nodes need them too, because an ask names actors. */

/** Two such names fit into one entry of a PostgreSQL index. */
export const NAME_BYTES_MAX = 1_024;

/** Whether a string can be an id, a key or a queue's name: 1 to 1,024 bytes of UTF-8, without NUL or lone surrogates. */
export function isStorableName(name: unknown): name is string {
  if (typeof name !== "string" || name === "" || name.includes("\0") || !name.isWellFormed()) return false;
  return name.length * 3 <= NAME_BYTES_MAX || Buffer.byteLength(name) <= NAME_BYTES_MAX;
}

export function isKindName(name: unknown): boolean {
  return typeof name === "string" && /^[A-Za-z][\w-]{0,31}$/.test(name);
}
