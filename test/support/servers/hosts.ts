/**
 * Test hosts: network namespaces on a bridge that has a namespace of its own. They have no route to anything else, and
 * the machine's own network is not changed. So a test reaches a host only through IPC, files and Unix sockets.
 *
 * Call `needsHosts()` first in a test. `servers-on-hosts.ts` starts PostgreSQL and NATS on the hosts.
 */
import { type ChildProcess, execFileSync, spawn, type SpawnOptions, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import type { Socket } from "node:net";
import { onPath } from "./executables.js";

const PACKAGES = { ip: "iproute2", nft: "nftables", nsenter: "util-linux", unshare: "util-linux" };
const FAULTS_CHAIN = "add table ip faults; add chain ip faults input { type filter hook input priority 0; }";

/**
 * Waits until its input closes, which also happens when this process is killed. Then it removes the namespaces, with the
 * processes in them. PostgreSQL gets SIGQUIT first, so that it frees its shared memory.
 */
const CLEANER = `ip=$1; shift; read -r _
for space; do
  servers=$(for pid in $("$ip" netns pids "$space"); do grep -qx postgres "/proc/$pid/comm" && echo "$pid"; done)
  if [ -n "$servers" ]; then kill -QUIT $servers; sleep 1; fi
  for pid in $("$ip" netns pids "$space"); do kill -KILL "$pid"; done
  "$ip" netns delete "$space"
done`;

/** Returns why this machine cannot have test hosts, or null if it can. */
export function whyNoHosts(): string | null {
  if (process.platform !== "linux") return "network namespaces need Linux";
  if (process.getuid?.() !== 0) return "network namespaces need root";
  for (const [program, name] of Object.entries(PACKAGES))
    if (onPath(program) === undefined) return `test hosts need the program ${program} (Debian: ${name})`;
  const trial = spawnSync(pathOf("unshare"), ["--net", "--mount", pathOf("nft"), FAULTS_CHAIN], { encoding: "utf8" });
  return trial.status === 0 ? null : `this system allows no network namespace with nftables: ${trial.stderr.trim()}`;
}

/** Returns a command that runs `line` in a new network namespace, which has only loopback. Killing it kills all in there. */
export function withOnlyLoopback(line: readonly string[]): [program: string, args: string[]] {
  const start = ["/bin/sh", "-c", '"$0" link set lo up && exec "$@"', pathOf("ip")];
  return [pathOf("unshare"), ["--net", "--pid", "--mount-proc", "--kill-child", ...start, ...line]];
}

/** Disposing of the hosts kills all that runs on them. So does the end of this process. */
export class Hosts implements AsyncDisposable {
  readonly names: readonly string[];
  readonly #bridge = `fractal-tree-${randomUUID().slice(0, 8)}`;
  readonly #cleaner: ChildProcess;

  constructor(...names: string[]) {
    this.names = names;
    const spaces = [...names.map((name) => this.#namespace(name)), this.#bridge];
    this.#cleaner = spawn("/bin/sh", ["-c", CLEANER, "cleaner", pathOf("ip"), ...spaces], {
      stdio: ["pipe", "ignore", "ignore"],
      detached: true,
    });
    this.#cleaner.unref();
    (this.#cleaner.stdin as Socket).unref();
    for (const space of spaces) execFileSync(pathOf("ip"), ["netns", "add", space]);
    configure(this.#bridge, ["link add br0 up type bridge"]);
    for (const [index, name] of names.entries()) {
      const space = this.#namespace(name);
      configure(this.#bridge, [`link add port${index} up master br0 type veth peer name eth0 netns ${space}`]);
      configure(space, [`address add ${this.address(name)}/24 dev eth0`, "link set eth0 up", "link set lo up"]);
      this.#nft(name, FAULTS_CHAIN);
    }
  }

  address(name: string): string {
    if (!this.names.includes(name)) throw new Error(`there is no host "${name}" among ${this.names.join(", ")}`);
    return `10.213.0.${this.names.indexOf(name) + 1}`;
  }

  /** Runs a command on a host, and returns its output. */
  run(name: string, ...line: string[]): string {
    return execFileSync(pathOf("nsenter"), [this.#entry(name), "--", ...line], { encoding: "utf8", stdio: "pipe" });
  }

  /** Starts a program on a host. The child's pid is the program's own, and `stdio` may include "ipc". */
  spawn(name: string, line: readonly string[], options: SpawnOptions = { stdio: "ignore" }): ChildProcess {
    // Only root may enter a namespace, so the user changes afterwards.
    const { uid, gid, ...others } = options;
    const user = uid === undefined ? [] : [`--setuid=${uid}`, `--setgid=${gid ?? uid}`];
    return spawn(pathOf("nsenter"), [this.#entry(name), ...user, "--", ...line], others);
  }

  /** Drops all packets in one direction, or a share of them. The receiver drops, so the sender's kernel learns nothing. */
  drop(from: readonly string[], to: readonly string[], percent = 100): void {
    for (const name of to) this.#dropAt(name, from, percent < 100 ? `numgen random mod 100 < ${percent}` : "");
  }

  /** Drops full-sized packets once `bytes` of them have arrived, which stops a large answer in the middle. */
  dropAfter(from: readonly string[], to: string, bytes: number): void {
    this.#dropAt(to, from, `meta length > 1400 quota over ${bytes} bytes`);
  }

  /** Returns whether the host has dropped a packet since the last `heal`. */
  hasDropped(name: string): boolean {
    return /counter packets [1-9]/.test(this.#nft(name, "list chain ip faults input"));
  }

  /** Drops all packets in both directions. Without `others`, the hosts are cut off from all the rest. */
  cut(some: readonly string[], others: readonly string[] = this.except(some)): void {
    this.drop(some, others);
    this.drop(others, some);
  }

  heal(): void {
    for (const name of this.names) this.#nft(name, "flush chain ip faults input");
  }

  /** Returns the names of all other hosts. */
  except(some: readonly string[]): string[] {
    return this.names.filter((name) => !some.includes(name));
  }

  /** While `work` runs, the host's connections to `others` fail at once. That decides which server a client picks. */
  async avoiding<Result>(name: string, others: readonly string[], work: () => Promise<Result>): Promise<Result> {
    const routes = (verb: string): string[] => others.map((each) => `route ${verb} unreachable ${this.address(each)}`);
    configure(this.#namespace(name), routes("add"));
    try {
      return await work();
    } finally {
      configure(this.#namespace(name), routes("delete"));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#cleaner.exitCode !== null || this.#cleaner.signalCode !== null) return;
    this.#cleaner.ref();
    this.#cleaner.stdin?.end();
    await once(this.#cleaner, "exit");
  }

  #dropAt(name: string, from: readonly string[], condition: string): void {
    const sources = from.map((each) => this.address(each)).join(", ");
    this.#nft(name, `add rule ip faults input ip saddr { ${sources} } ${condition} counter drop`);
  }

  #nft(name: string, command: string): string {
    return this.run(name, pathOf("nft"), command);
  }

  #namespace(name: string): string {
    return `${this.#bridge}-${name}`;
  }

  #entry(name: string): string {
    return `--net=/var/run/netns/${this.#namespace(name)}`;
  }
}

function configure(namespace: string, commands: readonly string[]): void {
  execFileSync(pathOf("ip"), ["-n", namespace, "-batch", "-"], { input: commands.map((each) => `${each}\n`).join("") });
}

function pathOf(program: keyof typeof PACKAGES): string {
  return onPath(program) ?? program;
}
