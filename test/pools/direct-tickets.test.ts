/** A member checks the ticket of every direct call. The caller here is a bare transport, which sends what it likes. */
import { describe, expect, it } from "vitest";
import { createClient, createNode, pool } from "../../src/index.js";
import { decodeFrame } from "../../src/tree/protocol/codec.js";
import { OPERATION_HEADER, TICKET_REQUEST, type TicketGrant } from "../../src/tree/protocol/direct.js";
import type { DownMessage, Message, Ticket, UnknownMessage } from "../../src/tree/protocol/messages.js";
import { UNDEFINED_PAYLOAD } from "../../src/tree/protocol/payloads/payload.js";
import { directAnswerSubject, directCallSubject } from "../../src/tree/protocol/subjects.js";
import { frameApart } from "../../src/tree/session/frame-letter.js";
import { SimulatedWorld } from "../../src/testing/world/simulated-world.js";

const TICKET_MS = 6_000;

async function setUp() {
  const world = new SimulatedWorld({ seed: 1 });
  const pools = ["orders", "billing"].map((id) => pool(id, { direct: true, ticketMs: TICKET_MS }));
  world.process("shop", (here) => createNode({ ...here, path: "shop", children: pools }));
  const callers: (string | null)[] = [];
  const handle = (_: unknown, { caller }: { readonly caller: string | null }): void => void callers.push(caller);
  const commands = { reserve: handle, refund: handle };
  const member = world.process("a", (here) => createNode({ ...here, path: "shop.orders.a", commands }));
  world.process("b", (here) => createNode({ ...here, path: "shop.billing.b", commands }));
  const rejected: string[] = [];
  member.on("ticket.rejected", ({ reason }) => rejected.push(reason));
  const client = (name: string) => world.client(name, (here) => createClient({ ...here, root: "shop", name }));
  const [gateway, admin] = [client("gateway"), client("admin")];
  await world.run(500);

  const { transport } = world.network.host("bare");
  const answers: (Message | UnknownMessage)[] = [];
  transport.subscribe(directAnswerSubject(transport, "shop.orders", gateway.path, "*"), (bytes) => {
    const decoded = decodeFrame(bytes, "up");
    if (decoded.kind === "frame") answers.push(...decoded.frame.messages);
  });
  const send = async (messages: DownMessage[], session = ""): Promise<void> => {
    const subject = directCallSubject(transport, "shop.orders", { id: "a", boot: member.boot }, gateway.path);
    transport.publish(subject, frameApart(messages, session).toBytes());
    await world.run(50);
  };
  const ticket = async ({ of = gateway, at = "shop.orders", name = "reserve" } = {}): Promise<Ticket> => {
    const grant = of.call<TicketGrant>(at, TICKET_REQUEST, undefined, { meta: { [OPERATION_HEADER]: name } });
    await world.run(50);
    const { expiresAtMs, signature } = await grant;
    return { name, expiresAtMs, signature };
  };
  /** Returns the id of the session, or null if the member opens none. */
  const connect = async (given: Ticket): Promise<string | null> => {
    await send([{ kind: "init.connect", seq: 0, callerBoot: gateway.boot, attempt: 1, ...given }]);
    return answers.flatMap((answer) => (answer.kind === "ready.session" ? [answer.session] : []))[0] ?? null;
  };
  /** Presents a ticket in a session, and makes a call that claims to come from the admin. Returns the answer. */
  const callWith = async (session: string | null, given: Ticket, name = given.name) => {
    const origin = { caller: admin.path, correlationId: "c", hops: 0 };
    const rest = { target: "", deadlineMs: 1_000, idempotent: false, minSyncVersion: 0, meta: null, urgent: false };
    const run = {
      kind: "command.run",
      seq: 2,
      commandId: "c",
      name,
      input: UNDEFINED_PAYLOAD,
      origin,
      ...rest,
    } as const;
    await send([{ kind: "command.ticket", seq: 1, ...given }, run], session ?? "guessed");
    return answers.findLast(({ kind }) => kind !== "ack.frame");
  };
  return { world, member, gateway, admin, callers, rejected, ticket, connect, callWith };
}

type Stage = Awaited<ReturnType<typeof setUp>>;

const REFUND = { name: "refund" };
const BAD_TICKETS: Readonly<Record<string, readonly [reason: string, make: (stage: Stage) => Promise<Ticket>]>> = {
  "that has expired": [
    "expired",
    async ({ ticket, world }) => {
      const valid = await ticket(REFUND);
      await world.run(TICKET_MS + 500);
      return valid;
    },
  ],
  "with a made-up signature": [
    "invalid",
    async ({ ticket }) => ({ ...(await ticket(REFUND)), signature: new Uint8Array(32) }),
  ],
  "without a signature": [
    "invalid",
    async ({ ticket }) => ({ ...(await ticket(REFUND)), signature: new Uint8Array() }),
  ],
  "with a later expiry": ["invalid", async ({ ticket }) => ({ ...(await ticket(REFUND)), expiresAtMs: 2 ** 40 })],
  "of another operation": ["invalid", async ({ ticket }) => ({ ...(await ticket()), ...REFUND })],
  "of another caller": ["invalid", ({ ticket, admin }) => ticket({ ...REFUND, of: admin })],
  "of another pool": ["invalid", ({ ticket }) => ticket({ ...REFUND, at: "shop.billing" })],
};

it("a valid ticket starts the handler, whose caller is the one that the subject names", async () => {
  const { ticket, connect, callWith, callers, gateway, rejected } = await setUp();
  const valid = await ticket();
  expect(await callWith(await connect(valid), valid)).toMatchObject({ kind: "complete.command" });
  expect({ callers, rejected }).toEqual({ callers: [gateway.path], rejected: [] });
});

it("a ticket for one operation starts no other one", async () => {
  const { ticket, connect, callWith, callers, rejected } = await setUp();
  const valid = await ticket();
  expect(await callWith(await connect(valid), valid, "refund")).toMatchObject({ kind: "error.command" });
  expect({ callers, rejected }).toEqual({ callers: [], rejected: ["missing"] });
});

describe.each(Object.entries(BAD_TICKETS))("a ticket %s", (_, [reason, make]) => {
  it("opens no session, and is counted", async () => {
    const stage = await setUp();
    const bad = await make(stage);
    expect(await stage.connect(bad)).toBeNull();
    expect(await stage.callWith(null, bad)).toMatchObject({ kind: "error.session" });
    expect(stage).toMatchObject({ callers: [], rejected: [reason] });
    expect(stage.member.status.dropped).toMatchObject({ [`${reason} ticket`]: 1 });
  });

  it("starts no handler in a session that a valid ticket opened", async () => {
    const stage = await setUp();
    const session = await stage.connect(await stage.ticket());
    expect(await stage.callWith(session, await make(stage))).toMatchObject({ kind: "error.command" });
    expect(stage.callers).toEqual([]);
    expect(stage.member.status.dropped).toMatchObject({ [`${reason} ticket`]: 1 });
  });
});
