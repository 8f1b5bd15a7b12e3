/** The benchmark `service` gives no figures for a service that loses, repeats or misdirects events. */
import { expect, test } from "vitest";
import { type Acceptor, Clients } from "../../benchmarks/service/clients.js";

const ONCE = { count: 1, ms: 0 };

/** Sends one value on the connection `w-0`. The service replies to each of `addressees`. */
async function sendOne(addressees: readonly string[]): Promise<void> {
  const clients = new Clients("w", ["g0"], 0);
  const reply = (value: number): void => addressees.forEach((id) => clients.replied(id, value));
  const acceptor: Acceptor = { open: ({ id }) => clients.started(id, reply), close: (id) => clients.stopped(id) };
  await clients.connect(acceptor, ONCE);
  await clients.send(ONCE);
}

test("one reply to the sender passes", async () => {
  await expect(sendOne(["w-0"])).resolves.toBeUndefined();
});

test.each([
  ["lost", [], "missing: reply 1 to w-0"],
  ["repeated", ["w-0", "w-0"], "unexpected: reply 1 to w-0"],
  ["misdirected", ["w-1"], "unexpected: reply 1 to w-1"],
])("a %s reply fails the run", async (_, addressees, message) => {
  await expect(sendOne(addressees)).rejects.toThrow(message);
});
