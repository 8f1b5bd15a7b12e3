/** Known bugs of the events' path. */
import type { Edit, Mutation } from "../mutations/mutation.js";

const known = (name: string, bug: string, edit: Edit): Mutation => ({ name, bug, edits: [edit], withinSeeds: 200 });

const EVENT_LINE = "src/events/event-line.ts";

export const EVENT_MUTATIONS: readonly Mutation[] = [
  known("repeat-is-taken", "a post that is repeated in a new session is taken again", {
    file: "machines/events/line.ts",
    find: 'if (number <= line.takenNumber) return "known";',
    replace: "",
  }),
  known("nothing-given-back", "a node that stops keeps the posts that wait in it", {
    file: EVENT_LINE,
    find: "if (!this.isOpen || this.#isPeerLeaving) return false;",
    replace: "if (post.count > 0) return false;",
  }),
  known("lost-post-is-silent", "nobody logs the posts that a dead process has not acknowledged", {
    file: EVENT_LINE,
    find: "this.#loseUnconfirmed(Infinity, why);",
    replace: "this.#settle(Infinity);",
  }),
  known("posts-never-expire", "a post waits in its lane for ever", {
    file: "src/events/lane.ts",
    find: "&& this.#hasValidPost(nowMs)",
    replace: "&& this.posts.length > 0",
  }),
  known("miss-is-dropped", "a post that misses its singleton is dropped", {
    file: "src/events/aliased-events.ts",
    find: "returning.posts.push(post);",
    replace: "",
  }),
];
