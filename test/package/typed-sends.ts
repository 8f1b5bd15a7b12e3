/** A program for the compiler alone: each line after `@ts-expect-error` is a slip that it must reject. */
export const TYPED_SENDS = `
import { createMachine, enqueueActions, type InputFrom, setup } from "xstate";
import { machineAt, type MachineAddress, type Node, sendToNode } from "fractal-tree";
import { actorKind, liveKind, sendToActor, sendToRoom } from "fractal-tree/app";

type LiftEvent = { type: "call"; floor: number } | { type: "park" };
type BadgeEvent = { type: "granted"; doors: string[]; replyTo?: MachineAddress<LiftEvent> };
const liftAt = (id: string): MachineAddress<LiftEvent> => "hall." + id;
const PARENT: MachineAddress<LiftEvent> = "..";
const BADGE: MachineAddress<BadgeEvent> = "badge";
declare const node: Node;

const machine = setup({
  types: { context: {} as { lift: string }, events: {} as BadgeEvent },
  actions: {
    fixed: sendToNode(PARENT, { type: "park" }),
    computed: sendToNode(({ context }) => liftAt(context.lift), (_, params: { floor: number }) => ({ type: "call", ...params })),
    reply: sendToNode(({ event }) => event.replyTo ?? PARENT, { type: "park" }),
    list: sendToActor(BADGE, "b", ({ context }) => ({ type: "granted", doors: [context.lift] })),
    room: sendToRoom(BADGE, "all", ({ context }) => ({ type: "granted", doors: [context.lift] })),
    plain: sendToNode("hall.east", { type: "anything", at: 1 }),
    plainKind: sendToActor("badge", "b", () => ({ type: "anything", at: [1] })),
    // @ts-expect-error
    misspelt: sendToNode(PARENT, { type: "prak" }),
    // @ts-expect-error
    misspeltReply: sendToNode(({ event }) => event.replyTo ?? PARENT, { type: "prak" }),
    // @ts-expect-error
    wrongField: sendToNode(liftAt("east"), ({ context }) => ({ type: "call", floor: context.lift })),
    // @ts-expect-error
    missingField: sendToActor(BADGE, "b", () => ({ type: "granted" })),
    // @ts-expect-error
    wrongItem: sendToActor(BADGE, "b", () => ({ type: "granted", doors: [1] })),
    // @ts-expect-error
    wrongRoom: sendToRoom(BADGE, "all", { type: "park" }),
  },
}).createMachine({
  context: { lift: "east" },
  entry: enqueueActions(({ enqueue }) => {
    enqueue(sendToNode(PARENT, { type: "call", floor: 1 }));
    // @ts-expect-error
    enqueue(sendToNode(PARENT, { type: "call" }));
  }),
});

const durable = actorKind(BADGE, machine);
const live = liveKind(BADGE, machine);
sendToActor(durable, "b", () => ({ type: "granted", doors: ["front"] }));
sendToRoom(live, "all", () => ({ type: "granted", doors: ["front"] }));
void machineAt(node, liftAt("east")).send({ type: "park" });
// @ts-expect-error
void machineAt(node, liftAt("east")).send({ type: "prak" });
// @ts-expect-error
void machineAt<typeof machine>(node, liftAt("east"));
// @ts-expect-error
actorKind(PARENT, machine);
// @ts-expect-error
liveKind(PARENT, machine);
// @ts-expect-error
export const other: MachineAddress<BadgeEvent> = PARENT;

// The form that the guide shows for a child's input, with each way to declare a machine.
type Size = { floors: number };
const bySetup = setup({ types: { input: {} as Size, context: {} as Size } }).createMachine({ context: ({ input }) => input });
const byTypes = createMachine({ types: {} as { input: Size; context: Size }, context: ({ input }) => input });
const byContext = createMachine({ context: ({ input }: { input: Size }) => input });
const withEvents = setup({ types: { input: {} as Size, events: {} as LiftEvent } }).createMachine({ on: { park: {} } });
void node.startChild({ id: "a", machine: bySetup, input: { floors: 3 } satisfies InputFrom<typeof bySetup> });
void node.startChild({ id: "a", machine: byTypes, input: { floors: 3 } satisfies InputFrom<typeof byTypes> });
void node.startChild({ id: "a", machine: byContext, input: { floors: 3 } satisfies InputFrom<typeof byContext> });
void node.startChild({ id: "a", machine: withEvents, input: { floors: 3 } satisfies InputFrom<typeof withEvents> });
// @ts-expect-error
void node.startChild({ id: "a", machine: bySetup, input: { floors: "3" } satisfies InputFrom<typeof bySetup> });
// @ts-expect-error
void node.startChild({ id: "a", machine: byTypes, input: { floor: 3 } satisfies InputFrom<typeof byTypes> });
// @ts-expect-error
void node.startChild({ id: "a", machine: byContext, input: {} satisfies InputFrom<typeof byContext> });
// @ts-expect-error
void node.startChild({ id: "a", machine: withEvents, input: { floors: "3" } satisfies InputFrom<typeof withEvents> });
`;
