/**
 * Machines of all kinds that pass a ball along a route, and write down what XState's own inspection says of them.
 * A ball's type is `ball.SERIAL.ROUTE.HOP`, with one letter for each player of the route, so it tells who has sent it.
 */
import { appendFileSync } from "node:fs";
import { type AnyActorRef, type AnyEventObject, type AnyStateMachine, createMachine, sendParent, sendTo } from "xstate";
import { sendToActor } from "../../../src/actors.js";
import { realClock } from "../../../src/base/time/real-clock.js";
import { type Clock, sendToNode } from "../../../src/index.js";

/** The players' ids in the inspector. */
export const PLAYERS = {
  e: "club.east/machine",
  w: "club.west/machine",
  r: "club.west/machine/racket",
  f: "live:fan/1",
  b: "actor:book/1",
} as const;

export type Player = keyof typeof PLAYERS;

interface WithEvent {
  readonly event: AnyEventObject;
}

export function skewedClock(skewMs: number): Clock {
  return { ...realClock, wallNow: () => realClock.wallNow() + skewMs };
}

/** Returns the type that the same ball has so many hops later, and who has it then. */
export function ballAfter(type: string, hops: number): { readonly type: string; readonly player: Player | undefined } {
  const [name, serial, route = "", hop] = type.split(".");
  const next = Number(hop) + hops;
  return { type: [name, serial, route, next].join("."), player: route[next] as Player | undefined };
}

/** Each event that the machine gets is appended to the file as `PLAYER TYPE`. */
export function playerMachine(player: Player, file: string): AnyStateMachine {
  const next = ({ event }: WithEvent): AnyEventObject => ({ type: ballAfter(event.type, 1).type });
  const sends = {
    e: sendToNode("club.east", next),
    w: player === "r" ? sendParent(next) : sendToNode("club.west", next),
    r: sendTo("racket", next),
    f: sendToActor("fan", "1", next),
    b: sendToActor("book", "1", next),
  };
  const passes = Object.entries(sends).map(([to, actions]) => ({
    guard: ({ event }: WithEvent) => ballAfter(event.type, 1).player === to,
    actions,
  }));
  const record = ({ self }: { readonly self: AnyActorRef }): object => {
    self.system.inspect((seen) => {
      if (seen.type === "@xstate.event" && seen.actorRef === self)
        appendFileSync(file, `${player} ${seen.event.type}\n`);
    });
    return {};
  };
  return createMachine({
    id: player,
    context: record,
    ...(player === "w" && { invoke: { id: "racket", src: playerMachine("r", file) } }),
    on: { "ball.*": [...passes, { actions: () => {} }], "foul.*": { actions: foul } },
  } as never);
}

function foul({ event }: WithEvent): never {
  throw new Error(`whistled for ${event.type}`);
}
