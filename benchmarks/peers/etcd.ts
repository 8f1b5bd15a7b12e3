/** etcd as a peer, over gRPC by the client `etcd3`; test/support/servers/etcd.ts starts its servers. */
import { requirePeer } from "./moleculer.js";

/** What is used of its types, which are not there until it is installed. */
export interface EtcdClient {
  put(key: string): { value(value: string | Buffer): PromiseLike<unknown> };
  lease(seconds: number): { grant(): Promise<string> };
  readonly kv: { txn(request: object): Promise<unknown>; deleteRange(request: object): Promise<unknown> };
  close(): void;
}

export function connectEtcd(hosts: readonly string[]): EtcdClient {
  const { Etcd3 } = requirePeer("etcd3") as { readonly Etcd3: new (options: object) => EtcdClient };
  return new Etcd3({ hosts });
}
