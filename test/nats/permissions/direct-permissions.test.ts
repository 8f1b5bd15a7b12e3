/** Direct routes on a server where each process has the generated permissions and no others. */
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { createMachine } from "xstate";
import { actorKind, actors, memoryActors } from "../../../src/actors.js";
import { memberPath, pool } from "../../../src/index.js";
import { clientPermissions, natsPermissions } from "../../../src/nats.js";
import { offerDirectly } from "../../../src/pools/direct/offers.js";
import { directAnswerSubject, directCallSubject, membersSubject } from "../../../src/tree/protocol/subjects.js";
import { examined } from "../../cli/doctor-kit.js";
import { type NatsServer, startNatsServer } from "../../support/servers/nats-server.js";
import { COMMANDS, DirectStage } from "../direct-stage.js";
import { authorization, speaker, TREE as tree } from "./permission-stage.js";

const directTo = ["shop.orders", "shop.host", "shop.orders.*", "shop._clients.worker.*"];
const USERS = {
  shop: natsPermissions("shop", { tree, pools: ["orders"], direct: true }),
  member: natsPermissions("shop.orders", { tree, members: true, direct: true, directTo: ["shop.host"] }),
  host: natsPermissions("shop.host", { tree, direct: true }),
  api: natsPermissions("shop.api", { tree, subtree: true, directTo }),
  gateway: clientPermissions({ tree, root: "shop", name: "gateway", directTo }),
  worker: clientPermissions({ tree, root: "shop", name: "worker", direct: true }),
  anywhere: clientPermissions({ tree, root: "shop", name: "anywhere", directTo: ["*"] }),
  whole: natsPermissions("shop", { tree, subtree: true, direct: ["shop.orders", "shop.host"] }),
  plainMember: natsPermissions("shop.orders", { tree, members: true }),
  plain: clientPermissions({ tree, root: "shop", name: "plain" }),
};
const ROOT = { path: "shop", children: [pool("orders", { direct: true })] };

let server: NatsServer;
beforeAll(async () => void (server = await startNatsServer({ config: authorization(USERS) })));
afterAll(() => server.stop());
afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

async function startPool(rootUser = "shop", memberUser = "member") {
  const stage = new DirectStage(server);
  await stage.node(ROOT, { user: rootUser });
  const member = await stage.node({ path: memberPath("shop.orders"), commands: COMMANDS }, { user: memberUser });
  return { stage, member };
}

describe("with the generated permissions", () => {
  it("clients and nodes call a pool directly, and learn of its new members", async () => {
    const { stage, member } = await startPool();
    const callers = [
      await stage.client("gateway", { user: "gateway" }),
      await stage.client("anywhere", { user: "anywhere" }),
      await stage.node({ path: "shop.api" }, { user: "api" }),
      await stage.node({ path: "shop.api.worker" }, { user: "api" }),
    ];
    for (const caller of callers)
      expect(await stage.callUntil("direct", caller)).toBe(`${caller.path} at ${member.path}`);
    const next = await stage.node({ path: memberPath("shop.orders"), commands: COMMANDS }, { user: "member" });
    for (const caller of callers) await expect.poll(() => stage.callUntil("direct", caller)).toContain(next.path);
    expect(stage.errors).toEqual([]);
  });

  it("actor hosts are called directly, under a fixed path or a generated one", async () => {
    const { stage, member } = await startPool();
    const host = await stage.node({ path: "shop.host", commands: COMMANDS }, { user: "host" });
    const gateway = await stage.client("gateway", { user: "gateway" });
    for (const target of [host, member]) offerDirectly(target, ["who"]);
    for (const [caller, { path }] of [
      [gateway, host],
      [gateway, member],
      [member, host],
    ] as const) {
      expect(await stage.callUntil("direct", caller, path)).toBe(`${caller.path} at ${path}`);
    }
    expect(stage.errors).toEqual([]);
  });

  it.each(["member", "worker"])("events reach the durable actors of a %s directly", async (user) => {
    const { stage, member } = await startPool();
    const host = user === "member" ? member : await stage.client(user, { user });
    const lamp = actorKind("lamp", createMachine({ initial: "on", states: { on: { on: { touch: "on" } } } }));
    await actors(host).host([lamp], { state: memoryActors() });
    const gateway = await stage.client("gateway", { user: "gateway" });
    const lamps = actors(gateway).of(lamp);
    await lamps.create("a");
    await expect.poll(() => lamps.send("a", { type: "touch" }).then(() => stage.routeOf(gateway))).toBe("direct");
    expect(stage.errors).toEqual([]);
  });

  it("one user serves the pools and actor hosts of its subtree", async () => {
    const { stage } = await startPool("whole", "whole");
    offerDirectly(await stage.node({ path: "shop.host", commands: COMMANDS }, { user: "whole" }), ["who"]);
    const gateway = await stage.client("gateway", { user: "gateway" });
    for (const target of ["shop.orders", "shop.host"]) await stage.callUntil("direct", gateway, target);
    expect(stage.errors).toEqual([]);
  });

  const names = { namespace: "ft", tree };
  const callAs = (caller: string, group = "shop.orders"): string =>
    directCallSubject(names, group, { id: "a", boot: "boot" }, caller);
  const answerTo = (caller: string, group = "shop.orders"): string => directAnswerSubject(names, group, caller, "a");
  const list = membersSubject(names, "shop.orders");
  const GATEWAY = "shop._clients.gateway.one";
  const OTHERS = ["shop", "shop.host", "shop._clients.admin.one"];

  it.each([
    ["gateway", GATEWAY, [...OTHERS, "shop.api", `${GATEWAY}.below`, `shop.api.${GATEWAY}`]],
    ["anywhere", "shop._clients.anywhere.one", [...OTHERS, GATEWAY, "x.shop._clients.anywhere.one"]],
    ["api", "shop.api.worker", [...OTHERS, GATEWAY, "shop.apiary"]],
  ])(
    "the user %s can neither pose as another caller or a member, nor read their messages",
    async (user, own, others) => {
      await using bare = await speaker(server, user);
      const published = [...others.map((other) => callAs(other)), answerTo(own), list];
      const subscribed = [...others.map((other) => answerTo(other)), callAs(">")];
      for (const subject of [callAs(own), ...published]) bare.connection.publish(subject);
      for (const subject of [answerTo(own), ...subscribed]) bare.connection.subscribe(subject, { callback: () => {} });
      const denied = [
        ...published.map((each) => `publish ${each}`),
        ...subscribed.map((each) => `subscription ${each}`),
      ];
      await expect.poll(() => bare.refused).toEqual(denied);
    },
  );

  it.each([
    ["member", [list, callAs(GATEWAY), callAs(GATEWAY, "shop.host"), answerTo(GATEWAY, "shop.host")]],
    ["host", [list, callAs(GATEWAY, "shop.host"), answerTo(GATEWAY)]],
  ])(
    "the user %s can neither publish the member list, pose as a caller, nor answer for another path",
    async (user, subjects) => {
      await using bare = await speaker(server, user);
      for (const subject of subjects) bare.connection.publish(subject);
      await expect.poll(() => bare.refused).toEqual(subjects.map((subject) => `publish ${subject}`));
    },
  );
});

describe("without the permissions for direct routes", () => {
  it.each([
    ["caller", "plain", "member"],
    ["member", "gateway", "plainMember"],
  ])("at the %s, calls go through the tree, and the caller says why", async (_, user, memberUser) => {
    const { stage, member } = await startPool("shop", memberUser);
    const client = await stage.client(user, { user, pauseMs: 1_000 });
    expect(await stage.callUntil("tree noSession", client)).toBe(`${client.path} at ${member.path}`);
    expect(stage.warnings).toContain(`${client.path} route.fallback noSession`);
    expect(stage.errors).toContainEqual(expect.objectContaining({ code: "PERMISSION_DENIED" }));
  });

  const doctor = (user: string, ...args: readonly string[]): Promise<string> =>
    examined({ NATS_URL: server.url, NATS_USER: user, NATS_PASSWORD: "pw" }, "--tree", tree, "--root", "shop", ...args);

  it("doctor names what a client lacks", async () => {
    await startPool();
    expect(await doctor("plain", "--as", "plain")).toMatch(
      /^routes warn calls of this client to shop.orders go through the tree: .*publish ft.local.to.* add directTo: \["shop.orders"\]/m,
    );
    const allowed = await doctor("gateway", "--as", "gateway", "--direct-to", "shop.orders");
    expect(allowed.match(/^routes .*/gm)).toEqual([
      "routes ok shop.orders is a direct pool; 1 of 1 members take direct calls",
    ]);
  });

  it("doctor names what a member lacks, and the node that found no session with it", async () => {
    const flags = ["--node", "shop.orders", "--members", "--direct"];
    expect(await doctor("member", ...flags)).toMatch(/^permissions ok/m);
    expect(await doctor("plainMember", ...flags)).toMatch(/^permissions fail .*subscribe ft.local.to.shop.orders/m);
    const { stage } = await startPool("shop", "plainMember");
    await stage.callUntil("tree noSession", await stage.node({ path: "shop.api" }, { user: "api", pauseMs: 1_000 }));
    expect(await doctor("gateway", "--as", "gateway")).toMatch(/^routes warn shop.api logged .* NATS permissions/m);
  });
});
