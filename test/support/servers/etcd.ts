/** Real etcd servers on 127.0.0.1, for benchmarks to compare with. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { foundOrUnpacked } from "./debian-package.js";
import { signalChild, spawnServer, untilLogged } from "./nats-server.js";
import { freePorts } from "../ports.js";

export interface EtcdOptions {
  /** @default 1 */
  readonly members?: number;
  /** In which their data get a folder. @default that for temporary files */
  readonly within?: string;
  /** Further arguments of each, such as `--election-timeout=500`. */
  readonly flags?: readonly string[];
}

export interface Etcd extends AsyncDisposable {
  /** Where clients reach each member. */
  readonly urls: readonly string[];
  /** Ends the member of this place by SIGKILL. */
  kill(place: number): Promise<void>;
}

const HOW_TO = "etcd was not found: install it (Debian, Ubuntu: apt-get install etcd-server), or give --no-peers";

/** Resolves when they have a leader, and all serve. */
export async function startEtcd({ members = 1, within = tmpdir(), flags = [] }: EtcdOptions = {}): Promise<Etcd> {
  const program = await foundOrUnpacked({ name: "etcd-server", programs: ["usr/bin/etcd"] }, HOW_TO);
  const folder = await mkdtemp(join(within, "fractal-tree-etcd-"));
  const addresses = async (): Promise<string[]> => (await freePorts(members)).map((port) => `http://127.0.0.1:${port}`);
  const [urls, peers] = [await addresses(), await addresses()];
  const children = urls.map((url, place) =>
    spawnServer(program, [
      `--name=m${place}`,
      `--data-dir=${join(folder, `m${place}`)}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${peers[place]}`,
      `--initial-advertise-peer-urls=${peers[place]}`,
      `--initial-cluster=${peers.map((peer, each) => `m${each}=${peer}`).join()}`,
      ...flags,
    ]),
  );
  const kill = async (place: number): Promise<void> => {
    const child = children[place];
    if (child !== undefined) await signalChild(child, "SIGKILL", true);
  };
  const stop = async (): Promise<void> => {
    await Promise.all(children.map((_, place) => kill(place)));
    await rm(folder, { recursive: true, force: true });
  };
  try {
    await Promise.all(children.map((child) => untilLogged(child, "ready to serve client requests")));
  } catch (error) {
    await stop();
    throw error;
  }
  return { urls, kill, [Symbol.asyncDispose]: stop };
}
