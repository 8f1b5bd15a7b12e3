/** Finds executable files. */
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import { IS_WINDOWS } from "../platform.js";

/** The program's full path, or undefined. */
export function onPath(program: string): string | undefined {
  return allOnPath(program)[0];
}

/** The full paths of all programs of this name. */
export function allOnPath(program: string): readonly string[] {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/local/bin", "/usr/sbin", "/usr/local/sbin"];
  const file = IS_WINDOWS ? `${program}.exe` : program;
  return folders.map((folder) => join(folder, file)).filter(isExecutable);
}

export function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
