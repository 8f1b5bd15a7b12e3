// Closes the HTTP server, then the replica, and then Nest. Copy `src` into a NestJS project: see docs/guides/setup.md.
import { NestFactory } from "@nestjs/core";
import { type App, stopOnSignals } from "fractal-tree/app";
import { AppModule } from "./app.module.js";
import { APP } from "./replica.module.js";

async function bootstrap() {
  const nest = await NestFactory.create(AppModule);
  const app = nest.get<App>(APP);
  stopOnSignals(app, { server: nest.getHttpServer() });
  await nest.listen(process.env.PORT ?? 3000);
  await app.ended;
  await nest.close();
}
void bootstrap();
