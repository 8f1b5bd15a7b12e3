/** Lets a start check the schemas of several parts at once, instead of each at its first use. */
import type { Database } from "./database.js";

const databases = new WeakMap<object, Database>();

/** Records which database a part uses, and returns the part. */
export function withDatabase<Part extends object>(part: Part, database: Database): Part {
  databases.set(part, database);
  return part;
}

/** Applies no migration, and never rejects. `first` goes alone, so a server that rejects logins gets only one. */
export async function openEarly(first: Database, parts: readonly object[]): Promise<void> {
  if (!(await first.openIfMigrated())) return;
  for (const part of parts) void databases.get(part)?.openIfMigrated();
}
