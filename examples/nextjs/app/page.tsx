// Shows a durable actor's state, and sends it events.
"use client";
import { useSelector } from "@xstate/react";
import { connectActors } from "fractal-tree/browser";
import type { gateway } from "../lib/gateway";
import { sendReceipt } from "./actions";

const client = connectActors<typeof gateway>("/actors");

export default function Page() {
  const counter = client.ref("counter", "main", { create: true });
  const count = useSelector(counter, ({ context }) => context.count);
  return (
    <form action={sendReceipt}>
      <output>{count ?? "loading"}</output>
      <button type="button" onClick={() => counter.send({ type: "add" })}>
        Add
      </button>
      <button>Send a receipt</button>
    </form>
  );
}
