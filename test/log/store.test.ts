/** The store on a real log: what one host decides, the next one knows, and its watchers miss nothing. */
import { expect, it } from "vitest";
import { createStore } from "../../machines/store/store.js";
import { STORE_HOST } from "../../machines/store/requests.js";
import { StoreWatches } from "../../machines/store/watches.js";
import type { StoreNotice, StorePush, StoreRequest, StoreVersion } from "../../machines/store/requests.js";
import { elect, hostMachine, memoryLog, type Term } from "../../src/index.js";

/** As the host of a tree does it. */
async function host(term: Term) {
  const watches = new StoreWatches();
  const pushed: StorePush[] = [];
  const onNotice = ({ content }: { readonly content: StoreNotice }): void => {
    pushed.push(...watches.take(content).map((push) => push.content));
  };
  const store = hostMachine(createStore(), term, { onNotice });
  const answer = await store.propose({ type: "store.watches" }, { lease: STORE_HOST });
  if (answer.type === "store.watches") pushed.push(...watches.begin(answer.watches).map((push) => push.content));
  const ask = (request: StoreRequest) => store.propose(request, { lease: "client" });
  return { ask, pushed, leave: () => store.leave("client") };
}

const text = ({ key, value }: StoreVersion): string => `${key}=${String(value)}`;

it("is the same at the next host, where watches and leased keys go on", async () => {
  const log = memoryLog();
  const revisions: number[] = [];
  for (const round of [1, 2, 3]) {
    for await (const term of elect("store", { log })) {
      const { ask, pushed, leave } = await host(term);
      if (round === 1) await ask({ type: "store.watch", id: 1, prefix: "a/" });
      const answers = await Promise.all([
        ask({ type: "store.put", key: "a/x", value: round, isLeased: true }),
        ask({ type: "store.put", key: "b", value: new Date(round) }),
        ask({ type: "store.put", key: `a/${round}`, value: { n: round } }),
      ]);
      revisions.push(...answers.map(({ revision }) => revision));
      expect(answers[0]).toMatchObject({ version: round });
      expect(pushed.flatMap(({ changes }) => changes.map(text))).toEqual([
        `a/x=${round}`,
        `a/${round}=[object Object]`,
      ]);
      if (round === 3) await leave();
      const listed = await ask({ type: "store.list", prefix: "a/", after: null, limit: 10 });
      const keys = [[], ["a/1", "a/x"], ["a/1", "a/2", "a/x"], ["a/1", "a/2", "a/3"]][round] ?? [];
      expect(listed).toMatchObject({ entries: keys.map((key) => ({ key })) });
      const since = await ask({ type: "store.changes", prefix: "b", after: revisions[1] ?? 0 });
      expect(since).toMatchObject({ changes: [2, 3].slice(0, round - 1).map((ms) => ({ value: new Date(ms) })) });
      break;
    }
  }
  expect(revisions).toEqual(revisions.toSorted((one, other) => one - other));
});
