// The standard streams of a node's worker.

import type { FromNode, ToNode } from "./messages";

const FLUSH_CHARACTERS = 1 << 16;
/** This many writes to stderr in a step are sent at once, so that they are seen if the step hangs. */
const PROMPT_WRITES = 50;

let grader: MessagePort;
const post = (message: FromNode): void => grader.postMessage(message, []);

/** Connects to the grader, whose port is this worker's first message. */
export function connect(receive: (message: ToNode) => unknown): void {
  addEventListener("message", ({ ports }) => {
    [grader] = ports;
    grader.addEventListener("message", ({ data }: MessageEvent<ToNode>) => void receive(data));
    grader.start();
  }, { once: true });
}

export class Pipes {
  private readonly decoders = { stdout: new TextDecoder("utf-8", { ignoreBOM: true }), stderr: new TextDecoder() };
  private unsent = { stdout: "", stderr: "" };
  private stderrWrites = 0;
  private input: Uint8Array = new Uint8Array();
  private onInput = (): void => {};

  /** Reports that the interpreter is ready. */
  open(snapshot?: Uint8Array): void {
    post({ type: "started", snapshot });
  }

  get hasInput(): boolean {
    return this.input.length > 0;
  }

  /** The grader sends a step only when the previous one has ended. */
  deliver(text: string): void {
    this.input = new TextEncoder().encode(text);
    this.onInput();
  }

  /** Ends the step, and waits for the next one. */
  awaitInput(): Promise<void> {
    this.flush(true);
    this.stderrWrites = 0;
    return new Promise((resolve) => (this.onInput = resolve));
  }

  /** Moves input into `buffer`, and returns its length. */
  read(buffer: Uint8Array): number {
    const part = this.input.subarray(0, buffer.length);
    buffer.set(part);
    this.input = this.input.subarray(part.length);
    return part.length;
  }

  write(stream: "stdout" | "stderr", bytes: Uint8Array): void {
    this.unsent[stream] += this.decoders[stream].decode(bytes, { stream: true });
    if (this.unsent[stream].length > FLUSH_CHARACTERS || (stream === "stderr" && ++this.stderrWrites <= PROMPT_WRITES)) this.flush(false);
  }

  exit(code: number): void {
    this.flush(false);
    post({ type: "exited", code });
  }

  private flush(isIdle: boolean): void {
    post({ type: "output", ...this.unsent, isIdle });
    this.unsent = { stdout: "", stderr: "" };
  }
}

/** Ends the whole request without a verdict. `reason` continues "the program". */
export function postRefusal(reason: string): void {
  post({ type: "refused", reason });
}
