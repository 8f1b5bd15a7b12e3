/** Three chat servers and their clients. Each room has members on all servers. */
import { within } from "../../test/support/within.js";
import { forkRemote, PATIENCE_MS, type Remote } from "../app/remote.js";
import { together } from "../harness/child-process.js";
import { type ChatClient, type ChatMessage, connectClient } from "./chat-client.js";
import type { ChatProcess, ChatSettings } from "./chat-process.js";
import { cpuMsOf } from "./replicas.js";

const PROGRAM = new URL("chat-process.ts", import.meta.url);
const SERVERS = 3;
const ROOM_SIZE = 25;
const TEXT = "x".repeat(100);
let chats = 0;

interface Member {
  readonly client: ChatClient;
  readonly server: number;
  readonly room: number;
}

interface Pending {
  missing: number;
  readonly resolve: () => void;
}

export type ChatSetUp = Omit<ChatSettings, "name">;

export class Chat implements AsyncDisposable {
  readonly #servers: Remote<ChatProcess>[] = [];
  readonly #pending = new Map<number, Pending>();
  #members: readonly Member[] = [];
  #ignoredServer: number | null = null;
  #broadcasts = 0;

  /** The first server is the root. */
  async start(setUp: ChatSetUp, rooms: number): Promise<void> {
    const settings: ChatSettings = { ...setUp, name: `chat${++chats}` };
    while (this.#servers.length < SERVERS) this.#servers.push(await forkRemote<ChatProcess>(PROGRAM, settings));
    const ports = await Promise.all(this.#servers.map((server) => server.port()));
    const connect = async (id: number): Promise<Member> => {
      const server = id % SERVERS;
      const room = Math.floor(id / ROOM_SIZE);
      const onMessage = (message: ChatMessage): void => this.#received(server, message);
      const client = await connectClient({ product: setUp.product, port: ports[server] ?? 0, id, room, onMessage });
      return { client, server, room };
    };
    const connecting = Array.from({ length: rooms * ROOM_SIZE }, (_, id) => connect(id));
    this.#members = await within(PATIENCE_MS, "the joins", Promise.all(connecting));
  }

  /** The members send in turn. Resolves when all members of the sender's room have the message. */
  broadcast(): Promise<void> {
    const number = this.#broadcasts++;
    const sender = this.#members[number % this.#members.length] as Member;
    const missing = this.#members.filter(({ room }) => room === sender.room).length;
    sender.client.say({ number, text: TEXT });
    return new Promise((resolve) => this.#pending.set(number, { missing, resolve }));
  }

  /** From now on, the first server's clients neither send nor are waited for. */
  ignoreFirstServer(): void {
    this.#ignoredServer = 0;
    this.#members = this.#members.filter(({ server }) => server !== this.#ignoredServer);
  }

  async killFirstServer(): Promise<void> {
    await this.#servers[0]?.[Symbol.asyncDispose]();
  }

  cpuMs(): Promise<number> {
    return cpuMsOf(this.#servers);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await together(...this.#servers)[Symbol.asyncDispose]();
  }

  #received(server: number, { number }: ChatMessage): void {
    if (server === this.#ignoredServer) return;
    const pending = this.#pending.get(number);
    if (pending === undefined) throw new Error(`broadcast ${number} has arrived too often`);
    pending.missing--;
    if (pending.missing > 0) return;
    this.#pending.delete(number);
    pending.resolve();
  }
}
