// Tests wrap the functions of shared options, and call them with the types that this release has.
import assert from "node:assert/strict";
import type { ListedChild, MachineOptions } from "fractal-tree";
import { actorKind } from "fractal-tree/actors";
import { type ActorTestOptions, testActor } from "fractal-tree/testing";
import { createActor, createMachine } from "xstate";

const machine = createMachine({ context: { ids: ["a"] }, initial: "idle", states: { idle: {} } });

const seen = new Set<unknown>();
const shared: ActorTestOptions = { check: ({ value }) => seen.add(value) };
const wrapped: ActorTestOptions = { ...shared, check: (view, chunks) => shared.check?.(view, chunks) };
await testActor(actorKind("desk", machine), wrapped);
assert.deepEqual([...seen], ["idle"]);

function isAllowed({ value }: { value: unknown }, _chunks: unknown, allowed: unknown[] = ["idle"]): void {
  assert.ok(allowed.includes(value));
}
const desks = actorKind("desk", machine);
await testActor(desks, { check: isAllowed });

type Options = NonNullable<Parameters<typeof testActor<typeof machine>>[1]>;
const wrap = (options: Options): Options => ({ ...options, check: (view, chunks) => options.check?.(view, chunks) });
await testActor(desks, wrap({ check: (view) => assert.ok(!Object.keys(view).includes("sent")) }));

const plain: MachineOptions<typeof machine> = { children: ({ context }) => context.ids.map((id) => ({ id })) };
const withSidecar: MachineOptions<typeof machine> = {
  children: (snapshot) => (plain.children === undefined ? [] : [...plain.children(snapshot), { id: "sidecar" }]),
};
const snapshot = createActor(machine).getSnapshot();
assert.equal(
  withSidecar
    .children?.(snapshot)
    .map(({ id }) => id)
    .join(),
  "a,sidecar",
);

const none: ReturnType<NonNullable<MachineOptions["children"]>> = [];
const sizeOf = (children: ReturnType<NonNullable<MachineOptions["children"]>>): number => children.length;
assert.equal(sizeOf(none), 0);

const list: ((of: typeof snapshot) => readonly ListedChild[]) | undefined = plain.children;
assert.equal(list?.(snapshot).length, 1);
