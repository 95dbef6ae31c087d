// Node.js's `readline`, for input that is not a terminal.

import EventEmitter from "events";

import { guarded } from "./guard";

interface Options {
  input: NodeJS.ReadableStream;
  output?: NodeJS.WritableStream | undefined;
}

class Interface extends EventEmitter {
  closed = false;
  private partialLine = "";
  private answer: ((line: string) => void) | undefined = undefined;

  constructor(readonly input: Options["input"], readonly output: Options["output"]) {
    super();
    const onData = (chunk: string | Buffer): void => this.split(chunk.toString());
    input.on("data", onData);
    this.once("close", () => input.off("data", onData));
    input.resume();
  }

  pause(): this {
    this.input.pause();
    return this;
  }

  resume(): this {
    this.input.resume();
    return this;
  }

  close(): void {
    this.pause();
    this.closed = true;
    this.emit("close");
  }

  /** Without a callback, returns a promise, as in `readline/promises`. */
  question(query: string, callback?: (line: string) => void): Promise<string> | undefined {
    if (!callback) return new Promise((resolve) => this.question(query, resolve));
    this.resume().output?.write(query);
    this.answer = callback;
    return undefined;
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<string> {
    const ready: IteratorResult<string>[] = [];
    const waiting: ((result: IteratorResult<string>) => void)[] = [];
    const offer = (result: IteratorResult<string>): void => void (waiting.length > 0 ? waiting.shift()!(result) : ready.push(result));
    this.on("line", (value: string) => offer({ value, done: false }));
    this.on("close", () => offer({ value: undefined, done: true }));
    const iterator: AsyncIterableIterator<string> = {
      next: () => (ready.length > 0 ? Promise.resolve(ready.shift()!) : new Promise((resolve) => waiting.push(resolve))),
      [Symbol.asyncIterator]: () => iterator,
    };
    // An interface has one iterator, so a second loop continues where the first one ended.
    this[Symbol.asyncIterator] = (): AsyncIterableIterator<string> => iterator;
    return iterator;
  }

  private split(text: string): void {
    const lines = (this.partialLine + text).split(/\r?\n/);
    this.partialLine = lines.pop()!;
    for (const line of lines) {
      const { answer } = this;
      this.answer = undefined;
      if (answer) answer(line);
      else this.emit("line", line);
    }
  }
}

export function createInterface(options: Options | Options["input"], output?: Options["output"]): Interface {
  return guarded("readline.Interface", "input" in options ? new Interface(options.input, options.output) : new Interface(options, output));
}
