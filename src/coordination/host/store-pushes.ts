/** Tells clients what changes in the store, as their watches ask for: the part of the host that the log does not keep. */
import { bytesOfData } from "../../../machines/state/plain-data.js";
import type { Notice } from "../../../machines/state/log-machine.js";
import type { StoreNotice, StoreOptions, StorePush, StoreWatch } from "../../../machines/store/requests.js";
import { StoreWatches } from "../../../machines/store/watches.js";
import type { Push } from "./host-contract.js";
import type { Messenger, SizedPush } from "./messenger.js";

export const STORE = "store";

/** What a push takes besides its changes. */
const PUSH_OVERHEAD_BYTES = 64;

export class StorePushes {
  readonly #messenger: Pick<Messenger, "push">;
  readonly #watches: StoreWatches;

  constructor(messenger: Pick<Messenger, "push">, store: StoreOptions) {
    this.#messenger = messenger;
    this.#watches = new StoreWatches(store);
  }

  setLimits(store: StoreOptions): void {
    this.#watches.setLimits(store);
  }

  /** Goes on for those who watched at the host before. */
  begin(watches: readonly StoreWatch[]): void {
    this.#push(this.#watches.begin(watches));
  }

  /** What the host was told, in the order of decisions. */
  take({ service, content }: Push): void {
    if (service === STORE) this.#push(this.#watches.take(content as StoreNotice));
  }

  #push(pushes: readonly Notice<StorePush>[]): void {
    for (const { lease, content } of pushes) {
      const bytes = bytesOfPush(content);
      const shrink = (): SizedPush => ({
        service: STORE,
        content: withoutChanges(content),
        bytes: PUSH_OVERHEAD_BYTES,
      });
      this.#messenger.push(lease, { service: STORE, content, bytes, shrink });
    }
  }
}

export function bytesOfPush({ changes }: StorePush): number {
  return PUSH_OVERHEAD_BYTES + bytesOfData(changes);
}

/** Its client sees that something is missing before it, and asks for that. */
function withoutChanges(push: StorePush): StorePush {
  return { ...push, after: push.revision, changes: [] };
}
