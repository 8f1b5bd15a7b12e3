/** The options that say who shares a limit: users of the gateway, and tabs of a browser. */
import { expect, it, onTestFinished, vi } from "vitest";
import { eventually } from "../../support/eventually.js";
import { chatGateway, connect, outcomeOf, post, startChats } from "./stage.js";

it("users with the same userId share their limits", async () => {
  await using app = await startChats();
  const gateway = chatGateway(app, { userId: ({ id }) => id.split("@")[1] ?? id, connectionsMax: 1 });
  const actors = [{ kind: "chat", id: "all/news", create: true }];
  const watch = (authorization: string) => outcomeOf(post(gateway, "watch", { actors }, { authorization }));
  expect(await watch("ann@acme")).toBe("200");
  expect(await watch("bob@acme")).toBe("429 TOO_MANY_CONNECTIONS");
  expect(await watch("bob@globex")).toBe("200");
});

it.each([1, 2])(
  "with a streamingTabsMax of %i, so many of three tabs stream, and the others poll",
  async (streamingTabsMax) => {
    await using app = await startChats();
    const gateway = chatGateway(app);
    vi.stubGlobal("document", Object.assign(new EventTarget(), { hidden: false }));
    onTestFinished(() => void vi.unstubAllGlobals());
    const tabs = [0, 1, 2].map(() => {
      const requests: { once?: boolean }[] = [];
      const fetch = (url: string, init: RequestInit): Promise<Response> => {
        requests.push(JSON.parse(init.body as string));
        return gateway.fetch(new Request(url, init));
      };
      return { requests, client: connect(gateway, "ann", { streamingTabsMax, fetch }) };
    });
    for (const { client } of tabs) client.ref("chat", "ann/tabs", { create: true }).subscribe(() => {});
    await eventually(() => expect(tabs.some(({ requests }) => requests.length > 2)).toBe(true));
    expect(tabs.filter(({ requests }) => requests.at(-1)?.once !== true)).toHaveLength(streamingTabsMax);
  },
);
