import { expect, test } from "vitest";
import { classifyUse } from "../../../machines/grants/checkpoint-access.js";
import type { StoreOperation } from "../../../machines/store/requests.js";

const PATH = "a-B_9/17";
const OWNER = { id: "refund", createdMs: 17 };
const OWNER_KEY = `ft/checkpoints/1/owners/${PATH}`;
const FOLDER = `ft/checkpoints/1/data/${PATH}`;
const HEAD = `${FOLDER}/head/pay`;

test.for([
  ["get", HEAD],
  ["delete", HEAD],
  ["get", OWNER_KEY],
  ["delete", OWNER_KEY],
  ["list", `${FOLDER}/`],
] as const)("judges %s %s by the stored owner", ([type, key]) => {
  expect(classifyUse({ type, key }, [])).toEqual({ kind: "readOrDelete", path: PATH });
});

test.for([
  ["list", OWNER_KEY],
  ["list", FOLDER],
  ["list", "ft/checkpoints/1/data/"],
  ["get", `${OWNER_KEY}/more`],
  ["get", `ft/checkpoints/2/owners/${PATH}`],
  ["delete", "ft/checkpoints/1/data/hash/soon/head/pay"],
] as const)("finds no single task for %s %s", ([type, key]) => {
  expect(classifyUse({ type, key }, [])).toEqual({ kind: "invalid" });
});

test.for<[name: string, key: string, others: StoreOperation[], owner: unknown]>([
  ["data has the owner that is put with it", HEAD, [{ type: "put", key: OWNER_KEY, value: OWNER }], OWNER],
  ["data alone has no owner", HEAD, [], null],
  ["data has no owner if that is deleted", HEAD, [{ type: "delete", key: OWNER_KEY }], null],
  ["data ignores another task's owner", HEAD, [{ type: "put", key: `${OWNER_KEY}0`, value: OWNER }], null],
  ["an owner key is judged by its own value", OWNER_KEY, [{ type: "put", key: OWNER_KEY, value: OWNER }], "own"],
])("a write of %s", ([, key, others, owner]) => {
  const put: StoreOperation = { type: "put", key, value: "own" };
  expect(classifyUse(put, [...others, put])).toEqual({ kind: "write", path: PATH, owner });
});
