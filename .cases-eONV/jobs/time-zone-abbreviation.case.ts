// A schedule with the time zone "BST", which is no IANA name, is refused or runs at 9 in London; it does not silently run at 9 in Bangladesh.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, schedules } from "fractal-tree/services";
import { verdict } from "./kit.js";

const shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await shop.start();
await schedules(shop)
  .declare("report", { cron: "0 9 1 7 *", timeZone: "BST", task: { type: "report" } })
  .catch((error) => verdict(/timeZone|time zone/.test(String(error)), String(error)));
const next = new Date((await schedules(shop).get("report"))?.nextTimesMs[0] ?? NaN);
verdict(next.getUTCHours() === 8, { next });
