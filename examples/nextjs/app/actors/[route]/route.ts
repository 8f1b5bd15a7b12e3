// Mounts the gateway at /actors.
import { gateway } from "../../../lib/gateway";

export const POST = gateway.fetch;
