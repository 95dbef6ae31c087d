// Runs the grader in a frame that has no network access and no access to the site's storage.

import { fetchCompressed } from "../assets";
import type { Language, Progress, Reply, Request, Results, Runtime, ToGrader } from "./messages";

const START_TIMEOUT_MS = 30_000;
const PROGRESS = new Set<string>(["ready", "running", "checking", "graded", "smaller", "log"] satisfies Progress["type"][]);

/** Creates a frame that receives `message` once it has loaded; see sandbox.html. */
export function sandboxedFrame(message: { html: string } | { worker: string }, ports: MessagePort[] = []): HTMLIFrameElement {
  const frame = document.createElement("iframe");
  frame.sandbox.add("allow-scripts");
  frame.src = "lab-sandbox.html";
  frame.addEventListener("load", () => frame.contentWindow!.postMessage(message, "*", ports), { once: true });
  return frame;
}

const downloads = new Map<string, Promise<ArrayBuffer>>();

function download(name: string): Promise<ArrayBuffer> {
  const bytes = downloads.get(name) ?? fetchCompressed(`lab-${name}.gz`);
  downloads.set(name, bytes);
  bytes.catch(() => downloads.delete(name));
  return bytes;
}

const downloadScript = async (name: string): Promise<string> => new TextDecoder().decode(await download(`${name}.js`));

async function downloadRuntime(language: Language): Promise<Runtime> {
  const interpreter = language === "python" ? Promise.all([download("python.wasm"), download("python.zip")]) : undefined;
  const [engine, worker, python] = await Promise.all([download("engine.wasm"), downloadScript(language), interpreter]);
  return { engine, worker, ...(python && { python: { wasm: python[0], stdlib: python[1] } }) };
}

export class Sandbox {
  private current: { language: Language; frame: HTMLIFrameElement; port: MessagePort } | undefined;

  /** Rejects with a message for the student. If `signal` aborts the request, all workers end, whatever they are doing. */
  async serve<R extends Request>(request: R, program: { language: Language; source: string }, signal: AbortSignal, onProgress: (progress: Progress) => void): Promise<Results[R["command"]]> {
    if (!("Suspending" in WebAssembly)) throw new Error("This browser lacks WebAssembly's JavaScript Promise Integration, which the labs need. Use a current Chrome, Edge or Firefox.");
    const done = new AbortController();
    const options = { signal: AbortSignal.any([done.signal, signal]) };
    try {
      return await new Promise((resolve, reject) => {
        signal.throwIfAborted();
        // Close at once, because the next request may start before this promise settles.
        signal.addEventListener("abort", () => (this.close(), reject(signal.reason)), { signal: done.signal });
        const onReply = ({ data }: MessageEvent<Reply>): void => {
          if (PROGRESS.has(data.type)) onProgress(data as Progress);
          else if (data.type === "failed") reject(new Error(data.message));
          else resolve(data as Results[R["command"]]);
        };
        const send = (port: MessagePort): void => {
          port.addEventListener("message", onReply, options);
          port.postMessage({ request, source: program.source } satisfies ToGrader);
        };
        this.connect(program.language, signal).then(send, reject);
      });
    } catch (error) {
      if (!signal.aborted) this.close();
      throw error;
    } finally {
      done.abort();
    }
  }

  private async connect(language: Language, signal: AbortSignal): Promise<MessagePort> {
    if (this.current?.language === language) return this.current.port;
    const [worker, runtime] = await Promise.all([downloadScript("grader"), downloadRuntime(language)]);
    signal.throwIfAborted();
    this.close();
    const { port1: port, port2 } = new MessageChannel();
    const frame = Object.assign(sandboxedFrame({ worker }, [port2]), { hidden: true });
    this.current = { language, frame, port };
    document.body.append(frame);
    await new Promise((resolve, reject) => {
      port.addEventListener("message", resolve, { once: true });
      port.start();
      setTimeout(reject, START_TIMEOUT_MS, new Error("Cannot start the grader. The web server must let this page show lab-sandbox.html in a frame."));
    });
    port.postMessage({ runtime } satisfies ToGrader);
    return port;
  }

  /** Removing the frame terminates its workers. */
  private close(): void {
    this.current?.frame.remove();
    this.current?.port.close();
    this.current = undefined;
  }
}
