/** What a caller learns of a node that it may call, but not inspect. */
import { inspect } from "node:util";
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { HandlerError, machineAt } from "../../../src/index.js";
import { stage } from "../../machine-nodes/stage.js";

function leak(): never {
  throw new Error("cannot connect to postgres://app:hunter2@db/shop");
}

function decline(): never {
  throw { iban: "DE89" } as unknown;
}

function askForSignIn(): never {
  throw new HandlerError("SIGN_IN", { message: "open https://id.example/in?token=t-1" });
}

async function platform(machineOptions = {}) {
  const { world, add, settled } = stage();
  const machine = createMachine({
    context: { apiKey: "k-77", plan: "gold" },
    initial: "open",
    states: {
      open: { on: { use: "used", close: "closed", crash: { actions: leak }, decline: { actions: decline } } },
      used: {},
      closed: { type: "final" },
    },
    output: ({ context }) => context,
  });
  const confine = (id: string) => (id === "guest" ? { calls: ["platform"] } : "trusted");
  add("platform", { machine, machineOptions, confine, commands: { leak, askForSignIn } });
  const [guest, own] = [add("platform.guest"), add("platform.own")];
  await world.run(3_000);
  return { guest, own, settled };
}

it("hides a password in a handler's unexpected error, and keeps a HandlerError whole", async () => {
  const { own, settled } = await platform();
  await expect(settled(own.call("platform", "leak"))).rejects.toThrow("postgres://***@db/shop");
  await expect(settled(own.call("platform", "askForSignIn"))).rejects.toThrow("token=t-1");
});

it("hides a password in the error of a machine's crash", async () => {
  const { own, settled } = await platform();
  await expect(settled(machineAt(own, "platform").send({ type: "crash" }))).rejects.toThrow("postgres://***@db/shop");
});

it.each(["use", "close"])("answers a confined child's event %s without the context and the output", async (type) => {
  const { guest, settled } = await platform();
  const view = await settled(machineAt(guest, "platform").send({ type }));
  expect(view.value).toBe(`${type}d`);
  expect(JSON.stringify(view)).not.toContain("k-77");
});

it("gives a trusted child the context, and a confined one what publicContext selects", async () => {
  const [plain, selected] = [await platform(), await platform({ publicContext: ({ plan }: { plan: string }) => plan })];
  const send = { type: "use" };
  expect((await plain.settled(machineAt(plain.own, "platform").send(send))).context).toMatchObject({ apiKey: "k-77" });
  expect((await selected.settled(machineAt(selected.guest, "platform").send(send))).context).toBe("gold");
});

it("tells a confined child of a crash, but not what was thrown", async () => {
  const { guest, settled } = await platform();
  const error = await settled(machineAt(guest, "platform").send({ type: "decline" })).catch(
    (thrown: unknown) => thrown,
  );
  expect(error).toMatchObject({ code: "MACHINE_CRASHED" });
  expect(inspect(error, { depth: null })).not.toMatch(/DE89|iban/);
});
