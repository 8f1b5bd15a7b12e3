/** What a service such as actors, workers or orchestrators may do in the life of its node. It joins with `addService`. */

/** A graceful stop calls the first six members in this order (`ending/departure.ts`). Other ends skip them, so keep an `onStop` hook as well. */
export interface NodeService {
  /** Begins the stop. The node works as before until this settles, for at most half of the stop's time. */
  readonly prepareStop?: () => Promise<void>;
  /** Finishes work. The node takes no new commands, but can make calls. It waits for this before it stops its children. */
  readonly drain?: () => Promise<void>;
  /** Returns whether none of its events is on its way. The node's machines stop once that holds for all. */
  readonly isAtRest?: () => boolean;
  /** Answers the calls that the node still serves, before they end as lost. The stop waits, so this must settle soon. */
  readonly lastAnswers?: () => Promise<void>;
  /** Reports that the stop waits no longer. Next, the node rejects its own calls and runs the `onStop` hooks. */
  readonly endingCalls?: () => void;
  /** Gives the node the events that still wait, so that a neighbour can take them. A failed node calls it too. */
  readonly handOver?: () => void;
  /** Reports that the node can no longer act, however it has ended. It still waits for its children and its hooks. */
  readonly closed?: () => void;
  /** Begins `node.drain()`. The node takes commands until this resolves. Returns null if it need not wait. */
  readonly prepareDrain?: () => Promise<unknown> | null;
  /** Reports that `node.drain()` has made the node reject new commands. */
  readonly refusingCommands?: () => void;
  /** Reports, perhaps repeatedly, that the failed node has finished the calls that it had accepted. */
  readonly failedAndIdle?: () => void;
  /** Finishes what the failed node was sending in the background. Its restart waits, so this must settle soon. */
  readonly lastMessages?: () => Promise<void>;
  /** Reports that one of the node's own calls has ended without a handler's answer, before its caller learns of it. */
  readonly callFailed?: (code: string) => void;
  /** Reports that the node has opened a session with its parent. */
  readonly parentSession?: () => void;
  /** Returns why the node is not ready, or an empty string. */
  readonly whyNotReady?: () => string;
  /** Returns why only a restart can help, or an empty string. The node asks while it is not ready. */
  readonly whyRestart?: () => string;
}
