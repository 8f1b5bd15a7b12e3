/** Listeners to a transport's connection: by default, to whether it is connected. */
import { surface } from "../../base/mishaps.js";
import type { Subscription } from "./transport.js";

type Call<Value> = (value: Value) => void;

export class ConnectionListeners<Value = boolean> {
  readonly #listeners = new Set<ConnectionListener<Value>>();

  add(call: Call<Value>): Subscription {
    const listener = new ConnectionListener(this.#listeners, call);
    this.#listeners.add(listener);
    return listener;
  }

  notify(value: Value): void {
    for (const { call } of this.#listeners) {
      try {
        call(value);
      } catch (error) {
        surface(error);
      }
    }
  }
}

class ConnectionListener<Value> implements Subscription {
  readonly call: Call<Value>;
  readonly #all: Set<ConnectionListener<Value>>;

  constructor(all: Set<ConnectionListener<Value>>, call: Call<Value>) {
    this.#all = all;
    this.call = call;
  }

  unsubscribe(): void {
    this.#all.delete(this);
  }
}
