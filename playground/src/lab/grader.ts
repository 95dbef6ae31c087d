// The worker that runs the simulation. The student's code runs only in the nodes' workers.

import { instantiate } from "./engine";
import type { Reply, Request, ToGrader } from "./messages";
import { reportError } from "./node-worker";
import { NodeProcess, Refusal, Workers } from "./process";

/** The statuses of `await_stdout`; see `playground/lab/src/process.rs`. */
const [HUNG, EXITED] = [-1, -2];
const MAX_LOG_LINES = 5000;

async function serve(module: WebAssembly.Module, workers: Workers, request: Request, source: string, send: (reply: Reply) => void): Promise<void> {
  const nodes = new Map<number, NodeProcess>();
  const log: string[] = [];
  const addToLog = (line: string): void => {
    if (request.command === "run" && log.length <= MAX_LOG_LINES) log.push(log.length < MAX_LOG_LINES ? line : "Later lines are omitted.");
  };
  let lastId = 0;
  let output = new Uint8Array();
  const select = (text: string): number => (output = new TextEncoder().encode(text)).length;
  const onReply = (reply: Reply): void => {
    if (reply.type === "ran") send({ type: "log", lines: log });
    send(reply);
  };
  const { main, memory } = await instantiate(module, request, onReply, {
    spawn_node(withLauncher: number): number {
      if (!withLauncher) throw new Refusal("uses the lockstep extension");
      nodes.set(++lastId, new NodeProcess(workers, source, addToLog));
      return lastId;
    },
    write_stdin: (id: number, address: number, length: number) => nodes.get(id)!.write(new TextDecoder().decode(memory(address, length))),
    await_stdout: new WebAssembly.Suspending(async (id: number, limitMs: number) => {
      const result = await nodes.get(id)!.read(limitMs);
      return result === null ? HUNG : typeof result === "number" ? EXITED - result : select(result);
    }),
    select_stderr: (id: number) => select(nodes.get(id)!.stderr),
    copy_output: (address: number) => memory(address, output.length).set(output),
    kill_node(id: number): void {
      nodes.get(id)!.kill();
      nodes.delete(id);
    },
  });
  await WebAssembly.promising(main)();
}

function explain(error: unknown): string {
  if (error instanceof Refusal) return `The browser cannot run this program: it ${error.message}. Change that, or download the program and use \`rehearsal grade\`.`;
  return `The grader stopped, probably because it ran out of memory (${String(error)}).`;
}

addEventListener("message", ({ data: error, ports: [page] }) => {
  if (!page) return reportError(error);
  const send = (reply: Reply): void => page.postMessage(reply, []);
  let module: Promise<WebAssembly.Module>;
  let workers: Workers;
  page.addEventListener("message", async ({ data }: MessageEvent<ToGrader>) => {
    try {
      if ("runtime" in data) [module, workers] = [WebAssembly.compile(data.runtime.engine), new Workers(data.runtime)];
      else await serve(await module, workers, data.request, data.source, send);
    } catch (cause) {
      // A panic has already sent its own message, and the page ignores this one.
      send({ type: "failed", message: explain(cause) });
    }
  });
  page.start();
  send({ type: "ready" });
});
