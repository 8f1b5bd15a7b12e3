/** What one receiver in a room changes reaches no other. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { z } from "zod";
import { liveKind, type RoomChange } from "../../../src/app.js";
import { testApp } from "../../../src/testing/index.js";
import { enter, member } from "./rooms-kit.js";

interface Bid {
  bidder?: string;
  steps: number[];
  at: Date;
  seal: Uint8Array;
}

const bid = (): Bid => ({ bidder: "ada", steps: [1], at: new Date(5), seal: Uint8Array.of(1) });

const spoiler = createMachine({
  context: ({ input }) => ({ heard: input as unknown[] }),
  on: {
    bid: {
      actions: ({ context, event }) => {
        const own = event["bid"] as Bid;
        context.heard.push(structuredClone(own));
        delete own.bidder;
        own.steps.push(2);
        own.at.setTime(6);
        own.seal.fill(2);
      },
    },
  },
});

const schema = z.looseObject({ type: z.string() });

it.each([
  ["no schema", {}],
  ["a schema", { events: schema }],
  ["an asynchronous schema", { events: schema.refine(() => Promise.resolve(true)) }],
])("gives each member its own broadcast, with %s", async (_, options) => {
  await using app = await testApp({ name: "auction" });
  const bidders = app.live.of(liveKind("bidder", spoiler, options));
  const heard: unknown[] = [];
  for (const id of ["a", "b", "c"]) await (await bidders.start(id, heard)).join("lot");
  await bidders.room("lot").broadcast({ type: "bid", bid: bid() });
  for (const id of ["a", "b", "c"]) await bidders.send(id, { type: "wait" });
  expect(heard).toEqual([bid(), bid(), bid()]);
});

it("gives each reader of a room its own meta", async () => {
  await using app = await testApp({ name: "auction" });
  const members = app.live.of(member);
  await enter(members, "ada", { address: "ada@example.com" });
  const firstChange = async (): Promise<RoomChange | undefined> => {
    for await (const change of members.room("lobby").watch()) return change;
    return undefined;
  };
  Object.assign((await firstChange())?.joined[0]?.meta ?? {}, { address: "hidden" });
  Object.assign((await members.room("lobby").members())[0]?.meta ?? {}, { address: "hidden" });
  expect((await firstChange())?.members).toEqual([{ id: "ada", meta: { address: "ada@example.com" } }]);
});
