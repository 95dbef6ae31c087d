// The part of Node.js's event loop that the launcher leaves in use: immediates and `process.nextTick`.

import type { Pipes } from "../pipes";

type Callback = (...args: unknown[]) => void;

/** Thrown through the launcher when it reads stdin and no input is ready. */
const WOULD_BLOCK = Symbol("would block");

const scheduler = Reflect.get(globalThis, "scheduler") as { postTask(task: () => void): Promise<void> } | undefined;
const realTimeout = globalThis.setTimeout.bind(globalThis);

/** Resolves after all pending promise callbacks have run. */
function nextTask(): Promise<void> {
  return new Promise((resolve) => (scheduler ? void scheduler.postTask(resolve) : realTimeout(resolve)));
}

class Immediate {
  constructor(readonly run: () => void) {}
  ref(): this {
    return this;
  }
  unref(): this {
    return this;
  }
}

export class Loop {
  readonly immediates: Immediate[] = [];
  /** Set while a callback repeats the part that preceded its read. */
  isRepeating = false;
  private ticks: (() => void)[] = [];

  constructor(private readonly pipes: Pipes, private readonly onError: (error: unknown) => void) {}

  readonly nextTick = (callback: Callback, ...args: unknown[]): void => void this.ticks.push(() => callback(...args));

  readonly setImmediate = (callback: Callback, ...args: unknown[]): Immediate => {
    const immediate = new Immediate(() => callback(...args));
    this.immediates.push(immediate);
    return immediate;
  };

  readonly clearImmediate = (immediate: Immediate): void => {
    const index = this.immediates.indexOf(immediate);
    if (index >= 0) this.immediates.splice(index, 1);
  };

  readStdin(buffer: Uint8Array): number {
    if (!this.pipes.hasInput) throw WOULD_BLOCK;
    this.isRepeating = false;
    return this.pipes.read(buffer);
  }

  /** Runs the ticks after the pending promise callbacks, as Node.js does after the body of an ES module. */
  deferTicks(): void {
    const { ticks } = this;
    this.ticks = [];
    void nextTask().then(() => this.ticks.unshift(...ticks));
  }

  /** Returns when nothing is left to run. */
  async run(): Promise<void> {
    for (let next; (next = this.immediates.shift()); ) {
      // A worker cannot block. Where the launcher would, its callback is abandoned and repeated once
      // there is input. Up to its read, it has only scheduled itself again and printed the step's end.
      const { length } = this.immediates;
      if (!this.attempt(next.run)) {
        this.immediates.length = length;
        await this.pipes.awaitInput();
        this.isRepeating = true;
        this.attempt(next.run);
      }
      do {
        for (let tick; (tick = this.ticks.shift()); ) this.attempt(tick);
        // The browser reports an unhandled rejection in a task that it queues behind the first of these.
        await nextTask();
        await nextTask();
      } while (this.ticks.length > 0);
    }
  }

  /** Returns false if the callback needs input. */
  private attempt(callback: () => void): boolean {
    try {
      callback();
    } catch (error) {
      if (error === WOULD_BLOCK) return false;
      this.onError(error);
    }
    return true;
  }
}
