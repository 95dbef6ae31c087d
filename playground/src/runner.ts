// Sends requests to a worker, and downloads modules on demand.

import { fetchCompressed } from "./assets";
import { isProgress, type Outcome, type Progress, type Reply, type Request } from "./messages";

export class Runner {
  /** The module to try first. It redirects requests for protocols that it cannot run. */
  module = 0;
  private readonly compiled = new Map<number, Promise<WebAssembly.Module>>();
  private idle: { worker: Worker; module: WebAssembly.Module } | undefined;

  /** Rejects if `signal` aborts the request. */
  async run(request: Request, signal: AbortSignal, onProgress: (progress: Progress) => void): Promise<Outcome> {
    const module = await this.compile(this.module);
    signal.throwIfAborted();
    const worker = this.takeWorker(module);
    const done = new AbortController();
    const options = { signal: done.signal };
    let outcome: Outcome | undefined;
    try {
      outcome = await new Promise<Outcome>((resolve, reject) => {
        signal.addEventListener("abort", () => reject(signal.reason), options);
        worker.addEventListener("error", () => reject(new Error("Cannot start the simulation worker.")), options);
        worker.addEventListener("message", ({ data }: MessageEvent<Reply>) => (isProgress(data) ? onProgress(data) : resolve(data)), options);
        worker.postMessage({ module, request }, []);
      });
    } finally {
      done.abort();
      if (outcome && outcome.type !== "failed") this.idle = { worker, module };
      else worker.terminate();
    }
    if (outcome.type !== "redirect") return outcome;
    this.module = outcome.module;
    return this.run(request, signal, onProgress);
  }

  private takeWorker(module: WebAssembly.Module): Worker {
    const { idle } = this;
    this.idle = undefined;
    if (idle?.module === module) return idle.worker;
    idle?.worker.terminate();
    return new Worker("worker.js");
  }

  private compile(number: number): Promise<WebAssembly.Module> {
    const module = this.compiled.get(number) ?? fetchCompressed(`engine-${number}.wasm.gz`).then((bytes) => WebAssembly.compile(bytes));
    this.compiled.set(number, module);
    module.catch(() => this.compiled.delete(number));
    return module;
  }
}
