/** A way to PostgreSQL that can be narrowed or cut. All its connections share the rate towards the client. */
import { connect, createServer, type Socket } from "node:net";
import { freePort } from "./kit.js";

export async function linkTo(databasePort: number) {
  const port = await freePort();
  const link = {
    url: `postgresql://postgres@127.0.0.1:${port}/postgres`,
    bytesPerSecond: Infinity,
    bytes: 0,
    isCut: false,
  };
  let freeAtMs = 0;
  function forward(from: Socket, to: Socket, isNarrow: boolean): void {
    from.on("error", () => {}).on("close", () => to.destroy());
    from.on("data", (data: Buffer) => {
      if (link.isCut) return;
      to.write(data);
      if (!isNarrow) return;
      link.bytes += data.length;
      freeAtMs = Math.max(freeAtMs, performance.now()) + (1_000 * data.length) / link.bytesPerSecond;
      if (freeAtMs < performance.now() + 5) return;
      from.pause();
      setTimeout(() => from.resume(), freeAtMs - performance.now());
    });
  }
  const server = createServer({ noDelay: true }, (client) => {
    const database = connect({ port: databasePort, host: "127.0.0.1", noDelay: true });
    forward(client, database, false);
    forward(database, client, true);
  });
  await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve));
  return link;
}
