/** One group at the machine of the workstreams, and the chores that its workers were given. */
import type {
  AnswerTo,
  Chore,
  FieldsOf,
  RequestType,
  WorkstreamAnswer,
  WorkstreamNotice,
  WorkstreamRequest,
  WorkstreamsOptions,
} from "../../../machines/workstreams/requests.js";
import { createWorkstreams } from "../../../machines/workstreams/workstreams.js";
import { type GroupOptions, resolveGroupOptions, toStreamWishes } from "../../../src/workstreams/group-options.js";
import { LogHost } from "../log-host.js";

export class GroupHost extends LogHost<WorkstreamRequest, WorkstreamAnswer, WorkstreamNotice> {
  readonly group: string;
  readonly #chores = new Map<string, Chore>();
  /** Of each stream's latest attempt, which runs under a lease with the stream's name. */
  readonly #tokens = new Map<string, number>();

  constructor(options: GroupOptions, limits: WorkstreamsOptions = {}) {
    super(createWorkstreams({ eventsMax: 20, ...limits }));
    const streams = toStreamWishes(options.streams ?? []);
    this.say("clerk", "worker.attend", { types: streams.map(({ type }) => type) });
    this.group = this.say("boss", "group.open", {
      name: "g",
      settings: resolveGroupOptions(options),
      streams,
      hasDefaultRetries: options.retriesMax === undefined,
    }).id;
  }

  say<Type extends RequestType>(lease: string, type: Type, fields: FieldsOf<Type> & object): AnswerTo<Type> {
    return this.ask(lease, { ...fields, type } as WorkstreamRequest) as AnswerTo<Type>;
  }

  /** As the latest attempt of the stream. */
  act<Type extends RequestType>(id: string, type: Type, fields: Omit<FieldsOf<Type>, "token">): AnswerTo<Type> {
    return this.say(id, type, { ...fields, token: this.#tokens.get(id) ?? 0 });
  }

  get status() {
    return this.say("", "group.describe", { group: this.group });
  }

  stream(id: string) {
    return this.status.streams.find((each) => each.id === id);
  }

  begin(id: string): boolean {
    const token = this.facts.token();
    const briefing = this.say(id, "stream.begin", {
      task: this.stream(id)?.task ?? "",
      token,
      supply: { name: "m", amounts: {} },
    });
    if (briefing !== null) this.#tokens.set(id, token);
    return briefing !== null;
  }

  finish(id: string): void {
    this.act(id, "attempt.end", { end: { kind: "returned", result: id, changes: `${id}.${this.lastToken}` } });
  }

  fail(id: string, { isFinal }: { readonly isFinal: boolean }): void {
    this.act(id, "attempt.end", { end: { kind: "threw", message: "no", isFinal } });
  }

  pause(id: string): void {
    this.act(id, "attempt.save", { partial: 1, changes: null, read: 0, isCheckpoint: true });
  }

  cancel(): void {
    this.say("boss", "group.cancel", { group: this.group, reason: "" });
  }

  doChores(isWanted: (chore: Chore) => boolean, error: string | null = null): void {
    for (const notice of this.told("clerk"))
      if (notice.type === "chore.given") this.#chores.set(notice.id, notice.chore);
    for (const [id, chore] of this.#chores) {
      if (isWanted(chore) && this.#chores.delete(id)) this.say("clerk", "chore.done", { id, error, conflicts: [] });
    }
  }
}
