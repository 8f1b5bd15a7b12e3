// Head office books the sales, and sends a refund to one site. Start `nats-server`, this program and site.ts.
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { raftLog } from "fractal-tree/raft";
import { hosting, tasks } from "fractal-tree/services";
import { nats, refund, sale } from "./contract.js";

const confine = () => ({ creates: ["sale"], works: ["refund"] }); // What each site may do
const services = hosting(raftLog({ dir: "office-data" }));
const office = createNode({ path: "hq", transport: await connectNats(nats), confine, ...services });
await office.start();
await tasks(office).work(sale.handler(({ site, input }) => console.log(`${site} sold for ${input.cents} cents`)));

const { result } = await tasks(office).create(refund, { cents: 100 }, { needs: { site: "hq.s17" } });
console.log(await result); // → paid 100 cents
