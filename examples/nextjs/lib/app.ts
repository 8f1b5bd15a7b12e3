// The application. Copy this folder's files into a Next.js project: see docs/guides/setup.md.
import { actorKind, operation, sharedApp, task } from "fractal-tree/app";
import { assign, createMachine } from "xstate";

const machine = createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});
export const counter = actorKind("counter", machine);
export const email = task("email", operation<{ to: string }, void>());

export const getApp = sharedApp({
  name: "shop",
  storage: process.env.DATABASE_URL ?? "file:./.data",
  actors: [counter],
  tasks: email.handler(async ({ input }) => console.log(`mail to ${input.to}`)),
});
