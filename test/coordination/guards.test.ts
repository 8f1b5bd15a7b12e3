/** What refuses former holders, without a database. */
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { guardRequests, readGuarded, type RequestLike, writeGuarded } from "../../src/services.js";
import { TOKEN_HEADER } from "../../src/coordination/guards/http.js";

interface Sent extends RequestLike {
  readonly url: string;
}

test("of a file the latest holder's version counts, also if a former one writes at the same time", async () => {
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-guards-"));
  const path = join(folder, "report.json");
  const read = async (): Promise<string | undefined> => {
    const bytes = await readGuarded(path);
    return bytes === null ? undefined : Buffer.from(bytes).toString();
  };
  expect(await read()).toBeUndefined();
  await writeGuarded(path, "one", 1);
  await writeGuarded(path, "one again", 1);
  expect(await read()).toBe("one again");
  const writes = [7, 3, 9, 5].map((token) => writeGuarded(path, `of ${token}`, token));
  const ends = await Promise.allSettled(writes);
  expect([ends[2]?.status, await read()]).toEqual(["fulfilled", "of 9"]);
  await expect(writeGuarded(path, "late", 8)).rejects.toMatchObject({ code: "STALE_TOKEN", token: 8 });
  await writeGuarded(path, "of 10", 10);
  expect(await readdir(folder)).toEqual(["report.json@0000000000000010", "report.json@0000000000000010~"]);
  await rm(folder, { recursive: true });
});

test("a former holder that stood still between its reading and its writing cannot write once a later one has read", async () => {
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-guards-"));
  const path = join(folder, "count");
  const read = async (token?: number): Promise<number> => Number(Buffer.from((await readGuarded(path, token)) ?? "0"));
  await writeGuarded(path, String((await read(1)) + 1), 1);
  const former = await read(2);
  const later = await read(3);
  await expect(writeGuarded(path, String(former + 1), 2)).rejects.toMatchObject({ code: "STALE_TOKEN" });
  await expect(readGuarded(path, 2)).rejects.toMatchObject({ code: "STALE_TOKEN" });
  await writeGuarded(path, String(later + 1), 3);
  expect(await read()).toBe(2);
  await rm(folder, { recursive: true });
});

test("of many who add to a number in a file, each with a token, all whose writing succeeded count", async () => {
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-guards-"));
  const path = join(folder, "count");
  let successes = 0;
  const add = async (token: number): Promise<void> => {
    const count = Number(Buffer.from((await readGuarded(path, token)) ?? "0"));
    await writeGuarded(path, String(count + 1), token);
    successes++;
  };
  for (let from = 1; from < 200; from += 8) {
    await Promise.allSettled(Array.from({ length: 8 }, (_, place) => add(from + ((place * 5) % 8))));
  }
  expect(Number(Buffer.from((await readGuarded(path)) ?? "0"))).toBe(successes);
  expect(successes).toBeGreaterThanOrEqual(25);
  await rm(folder, { recursive: true });
});

test("an HTTP handler gets no request of a former holder, and none without a token where one is needed", () => {
  const handled: string[] = [];
  const nameOf = ({ url }: Sent) => (url === "/free" ? undefined : url);
  const handler = guardRequests({ nameOf, namesMax: 2 }, ({ url }: Sent) => handled.push(url));
  const send = (url: string, token?: number): number => {
    const response = { statusCode: 200, end: () => {} };
    handler({ url, headers: token === undefined ? {} : { [TOKEN_HEADER]: String(token) } }, response);
    return response.statusCode;
  };
  expect([send("/a", 5), send("/a", 5), send("/a", 4), send("/a", 6), send("/a"), send("/free")]).toEqual([
    200, 200, 412, 200, 428, 200,
  ]);
  expect(handled).toEqual(["/a", "/a", "/a", "/free"]);
  expect([send("/b", 1), send("/c", 1), send("/a", 1)]).toEqual([200, 200, 200]);
});

// A former holder that stood still in the midst of its body could not be told from the present one.
test("an HTTP handler that has waited can ask whether a later holder came meanwhile; an empty header is no token", () => {
  const checks: (() => boolean)[] = [];
  const handler = guardRequests({ nameOf: () => "x" }, (_request, _response, isLatest) => checks.push(isLatest));
  for (const token of ["", "5", "6"])
    handler({ headers: { [TOKEN_HEADER]: token } }, { statusCode: 200, end: () => {} });
  expect(checks.map((isLatest) => isLatest())).toEqual([false, true]);
});

test("a guarded file opens without a format mark, and is rejected with the mark of a later format", async () => {
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-guards-"));
  const path = join(folder, "count");
  await writeFile(`${path}@0000000000000001`, "old");
  await writeFile(`${path}@0000000000000001~`, "");
  expect(String(await readGuarded(path, 2))).toBe("old");
  await writeFile(`${path}@0000000000000002~`, "fractal-tree guard 2\n");
  await expect(readGuarded(path)).rejects.toThrow("update fractal-tree");
  await expect(writeGuarded(path, "new", 3)).rejects.toThrow("update fractal-tree");
  await rm(folder, { recursive: true });
});
