// Runs the engine off the main thread. A worker serves one module.

import { instantiate, type Engine } from "./engine";
import type { Reply, Request } from "./messages";

let engine: Engine | undefined;
const send = (reply: Reply): void => postMessage(reply);

addEventListener("message", async ({ data }: MessageEvent<{ module: WebAssembly.Module; request: Request }>) => {
  try {
    engine ??= await instantiate(data.module);
    engine(data.request, send);
  } catch (error) {
    // A panic has already sent its own message, and the page ignores this one.
    send({ type: "failed", message: `The simulation stopped, probably because it ran out of memory (${String(error)}).` });
  }
});
