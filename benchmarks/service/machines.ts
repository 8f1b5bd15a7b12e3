/** The machines of the service. Both implementations run them, and differ only in how an event travels. */
import type * as XState from "xstate";
import { sum } from "../harness/statistics.js";
import { type Clients, type Connection, GROUP_SIZE } from "./clients.js";

type Args<Context> = XState.ActionArgs<Context & XState.MachineContext, XState.AnyEventObject, XState.AnyEventObject>;

export interface Messaging {
  /** Returns an action that sends an event to the machine at an address. */
  send<Context>(
    address: (args: Args<Context>) => string,
    event: (args: Args<Context>) => XState.AnyEventObject,
  ): (args: Args<Context>, params: undefined) => void;
  /** Returns the address at which a connection gets its replies. */
  addressOf(id: string, system: XState.AnyActorRef["system"]): string;
}

interface ConnectionContext extends Connection {
  readonly total: number;
}

interface GroupContext {
  readonly values: readonly number[];
}

/** Reports each value from its socket to its group, and keeps the total that the group replies with. */
export function connectionMachine(
  xstate: typeof XState,
  messaging: Messaging,
  clients: Clients,
): XState.AnyStateMachine {
  const socket = xstate.fromCallback<XState.EventObject, string>(({ input: id, sendBack }) => {
    clients.started(id, (value) => sendBack({ type: "value", value }));
    return () => clients.stopped(id);
  });
  const report = messaging.send<ConnectionContext>(
    ({ context }) => `app.${context.group}`,
    ({ context: { id, seat }, event: { value }, system }) => ({
      type: "report",
      from: messaging.addressOf(id, system),
      seat,
      value,
    }),
  );
  return xstate.createMachine({
    types: {} as { context: ConnectionContext; input: Connection },
    context: ({ input }) => ({ ...input, total: 0 }),
    invoke: { src: socket, input: ({ context }) => context.id },
    on: {
      total: {
        actions: [
          xstate.assign({ total: ({ event }) => event.total }),
          ({ context, event }) => clients.replied(context.id, event.value),
        ],
      },
    },
    initial: "online",
    states: {
      online: { after: { 600_000: "silent" }, on: { value: { target: "online", reenter: true, actions: report } } },
      silent: { type: "final" },
    },
  });
}

/** Keeps the latest value of each seat, and replies to a report with their total. */
export function groupMachine(xstate: typeof XState, messaging: Messaging): XState.AnyStateMachine {
  const reply = messaging.send<GroupContext>(
    ({ event }) => event.from,
    ({ context, event }) => ({ type: "total", value: event.value, total: sum(context.values) }),
  );
  return xstate.createMachine({
    types: {} as { context: GroupContext },
    context: { values: Array.from({ length: GROUP_SIZE }, () => 0) },
    on: {
      report: {
        actions: [
          xstate.assign({ values: ({ context, event }) => context.values.with(event.seat, event.value) }),
          reply,
        ],
      },
    },
  });
}
