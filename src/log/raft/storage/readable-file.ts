/** Reads an open file in pieces. */
import type { FileHandle } from "node:fs/promises";
import { PIECE_BYTES } from "../../backup/pieces.js";
import type { ReadableFile } from "./disk.js";

/** Ignores what is added to the file's end later, so that a reader finishes although a writer goes on. */
export async function readableFile(handle: FileHandle): Promise<ReadableFile> {
  const { size } = await handle.stat();
  const read = async (offset: number, length: number): Promise<Buffer> => {
    const bytes = Buffer.allocUnsafe(Math.min(Math.max(length, PIECE_BYTES), size - offset));
    let done = 0;
    while (done < bytes.length) {
      const { bytesRead } = await handle.read(bytes, done, Math.min(PIECE_BYTES, bytes.length - done), offset + done);
      if (bytesRead === 0) break;
      done += bytesRead;
    }
    return bytes.subarray(0, done);
  };
  return { size, read };
}
