// After a rollback, one account is too new for the old hosts. Messages to the accounts that they can read are still delivered.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { actorKind, actors, postgresActors, sendToActor } from "fractal-tree/actors";
import { hosting } from "fractal-tree/services";
import { assign, createMachine } from "xstate";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
const account = (version: string) =>
  actorKind(
    "account",
    createMachine({
      version,
      context: { credits: 0 },
      on: { credit: { actions: assign({ credits: ({ context }) => context.credits + 1 }) } },
    }),
  );
const payroll = actorKind(
  "payroll",
  createMachine({ on: { pay: { actions: sendToActor("account", ({ event }) => event.to, { type: "credit" }) } } }),
);

const transport = memoryTransport();
const bank = createNode({ path: "bank", transport, ...hosting(memoryLog()) });
await bank.start();
await actors(bank).host([payroll], { state: postgresActors({ connectionString }) });
async function host(id: string, version: string) {
  const node = createNode({ path: `bank.${id}`, transport });
  await node.start();
  await actors(node).host([account(version)], { state: postgresActors({ connectionString, shards: 4 }) });
  return node;
}
const [accounts, payrolls] = [actors(bank).of("account"), actors(bank).of(payroll)];
const others = Array.from({ length: 20 }, (_, at) => `account-${at}`);

const first = await host("first", "1");
await Promise.all([payrolls.create("may"), ...["touched", ...others].map((id) => accounts.create(id))]);
await first.stop();
const withdrawn = await host("withdrawn", "2");
await accounts.get("touched");
await withdrawn.stop();
await host("rolled-back", "1");

for (const to of ["touched", ...others]) await payrolls.send("may", { type: "pay", to });
const paid = await Promise.all(
  others.map((id) =>
    accounts
      .until(id, ({ context }) => context.credits === 1, { timeoutMs: 30_000 })
      .then(
        () => true,
        () => false,
      ),
  ),
);
verdict(paid.every(Boolean), {
  unpaid: others.filter((_, at) => !paid[at]),
  undelivered: (await payrolls.explain("may")).undelivered,
});
