// Serves the counters to the page. Replace `authenticate` and `allow` with your own rules.
import { actorGateway, expose } from "fractal-tree/gateway";
import { counter, getApp } from "./app";

const counters = expose(counter, {
  allow: () => true,
  input: () => ({}),
  events: { add: true },
  context: ({ context }) => context,
});
export const gateway = actorGateway(getApp, { authenticate: () => "guest", kinds: [counters] });
