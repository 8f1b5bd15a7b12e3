/**
 * Lets the compiler check an event whose receiver is given as text. Nothing here exists at run time.
 *
 * Users can import only `MachineAddress`. A public function gives the other types an alias that its file does not export,
 * which the compiler spells out in a user's declarations. It would fail on an exported name.
 */
import type { AnyEventObject, EventObject } from "xstate";

/**
 * A node's path or a kind's name, with the events that its machine takes from other machines. It is a plain string, so
 * a file of addresses imports no machine, and two machines can send to each other.
 *
 * `sendToNode`, `sendToActor`, `sendToRoom` and `machineAt` check their event against it, and `actorKind` and `liveKind`
 * their machine. Nothing checks which machine runs at a path.
 *
 * Declare one by its type: `const PUMP: MachineAddress<PumpEvent> = "plant.pump"`.
 */
export type MachineAddress<Events extends EventObject> = string & {
  /** Never set. With both members, no address passes for one with more or fewer events. */
  readonly "~address"?: { readonly events: Events; readonly send: (event: Events) => void } | undefined;
};

/** A plain string, or an address with no other events than these. */
export type AddressWithin<Events> = string & { readonly "~address"?: { readonly events: Events } | undefined };

/** Any event, for a plain string. */
export type EventAt<Address> = "~address" extends keyof Address
  ? Address extends AddressWithin<infer Events extends EventObject>
    ? Events
    : never
  : AnyEventObject;

/** An event as a `const` type parameter infers it, in which each array literal is read-only. */
export type AsConst<Event> = Event | ReadonlyDeep<Event>;

// Mapping an array's type is not deferred, so it would never end for a type such as JSON's.
type ReadonlyDeep<Value> = Value extends string | number | boolean | bigint | ((...args: never) => unknown)
  ? Value
  : Value extends readonly (infer Item)[]
    ? Item[] extends Value
      ? readonly ReadonlyDeep<Item>[]
      : Readonly<Value>
    : Value extends object
      ? { readonly [Key in keyof Value]: ReadonlyDeep<Value[Key]> }
      : Value;
