// Runs each node in a worker of its own, which stands for a child process.

import type { FromNode, Runtime } from "./messages";
import { NodeWorker } from "./node-worker";

/** A browser is slower than a native interpreter and cannot measure CPU time, so a step gets this multiple of its limit. */
const STEP_LIMIT_FACTOR = 3;
/** Time is counted in ticks, so that a computer that sleeps does not make a step look hung. */
const TICK_MS = 100;
const STDERR_TAIL = 1 << 17;

/** The program needs something that the browser lacks, so it gets no verdict. */
export class Refusal extends Error {}

/** Starts workers. Python's are reused, because an interpreter starts slowly but resets quickly. */
export class Workers {
  /** Called once per tick. */
  onTick = (): void => {};
  private readonly url: string;
  private readonly idle: NodeWorker[] = [];

  constructor(readonly runtime: Runtime) {
    this.url = URL.createObjectURL(new Blob([runtime.worker], { type: "text/javascript" }));
    setInterval(() => this.onTick(), TICK_MS);
  }

  start(source: string): NodeWorker {
    const reused = this.idle.pop();
    const worker = reused ?? new NodeWorker(this.url);
    worker.send({ type: "start", source, python: reused ? undefined : this.runtime.python });
    return worker;
  }

  release(worker: NodeWorker, isBusy: boolean): void {
    if (this.runtime.python && !isBusy) this.idle.push(worker);
    else worker.terminate();
  }
}

export class NodeProcess {
  stderr = "";
  private readonly worker: NodeWorker;
  private stdout = "";
  private state: "starting" | "busy" | "idle" = "starting";
  /** The exit code, or why the node cannot continue. */
  private end: number | Error | undefined;
  private stepMs = 0;
  /** The first and the latest input, which give the name and the time of log lines. */
  private steps: [string, string] | undefined;
  private wake = (): void => {};

  constructor(private readonly workers: Workers, source: string, private readonly log: (line: string) => void) {
    this.worker = workers.start(source);
    this.worker.receive = (message): void => this.receive(message);
  }

  write(text: string): void {
    this.steps = [this.steps?.[0] ?? text, text];
    this.state = "busy";
    this.stepMs = 0;
    this.worker.send({ type: "stdin", text });
  }

  /** Returns more of stdout, the exit code, or null if the step has exceeded its limit. */
  async read(limitMs: number): Promise<string | number | null> {
    this.workers.onTick = (): void => {
      if (this.state !== "starting") this.stepMs += TICK_MS;
      this.wake();
    };
    while (this.stdout === "") {
      if (this.end instanceof Error) throw this.end;
      if (this.end !== undefined) return this.end;
      if (this.stepMs > limitMs * STEP_LIMIT_FACTOR) return null;
      await new Promise<void>((resolve) => (this.wake = resolve));
    }
    const { stdout } = this;
    this.stdout = "";
    return stdout;
  }

  kill(): void {
    this.worker.receive = (): void => {};
    this.workers.release(this.worker, this.state !== "idle");
  }

  private receive(message: FromNode): void {
    if (this.end !== undefined) return;
    switch (message.type) {
      case "started":
        this.state = "busy";
        if (message.snapshot) this.workers.runtime.python!.snapshot = message.snapshot;
        break;
      case "output":
        this.stdout += message.stdout;
        if (message.stderr) this.addStderr(message.stderr);
        if (message.isIdle) this.state = "idle";
        break;
      case "exited":
        [this.state, this.end] = ["idle", message.code & 0xff];
        break;
      case "refused":
        this.end = new Refusal(message.reason);
    }
    this.wake();
  }

  private addStderr(text: string): void {
    const partialLine = this.stderr.slice(this.stderr.lastIndexOf("\n") + 1);
    this.stderr = (this.stderr + text).slice(-STDERR_TAIL);
    const name = /"dest":"(\w+)"/.exec(this.steps?.[0] ?? "")?.[1] ?? "";
    const seconds = Number(/\d+/.exec(this.steps?.[1] ?? "")?.[0] ?? 0) / 1e9;
    for (const line of (partialLine + text).split("\n").slice(0, -1)) {
      // launcher.py starts stderr with a marker between two null characters.
      this.log(`${seconds.toFixed(3).padStart(7)} s  ${name}  ${line.split("\0").at(-1)!.slice(0, 1000)}`);
    }
  }
}
