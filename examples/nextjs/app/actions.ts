// A server action. It calls `getApp()` each time, because `next dev` replaces the replica after an edit.
"use server";
import { email, getApp } from "../lib/app";

export async function sendReceipt() {
  const app = await getApp();
  await app.tasks.create(email, { to: "customer@example.org" });
}
