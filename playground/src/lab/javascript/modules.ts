// The built-in modules that a node can load. The launcher adds the timers and the random functions.

import { Buffer } from "buffer";
import EventEmitter from "events";
import { format, inspect } from "node-inspect-extracted";
import stream from "readable-stream";

import { createCipheriv, createHash } from "./crypto";
import { guarded, missing } from "./guard";
import type { Loop } from "./loop";
import { createInterface } from "./readline";

export type Modules = Record<string, object>;
type Callback = (error: unknown, value: unknown) => void;

const CUSTOM_PROMISE = Symbol.for("nodejs.util.promisify.custom");

function promisify(work: (...args: unknown[]) => void): unknown {
  const wrapped = (...args: unknown[]): Promise<unknown> =>
    new Promise((resolve, reject) => work(...args, ((error, value) => (error ? reject(error) : resolve(value))) satisfies Callback));
  return Reflect.get(work, CUSTOM_PROMISE) ?? wrapped;
}

function ok(holds: unknown, message: string | Error = "The expression evaluated to a falsy value"): void {
  if (!holds) throw message instanceof Error ? message : Object.assign(new Error(message), { name: "AssertionError", code: "ERR_ASSERTION" });
}

const strictEqual = (a: unknown, b: unknown, message?: string): void => ok(Object.is(a, b), message ?? `${inspect(a)} !== ${inspect(b)}`);
const printTo = (name: "stdout" | "stderr") => (...args: unknown[]): void => void process[name].write(`${format(...args)}\n`);

function createConsole(): object {
  const [log, error] = [printTo("stdout"), printTo("stderr")];
  const assert = (holds: unknown, ...args: unknown[]): void => void (holds || error(args.length > 0 ? `Assertion failed: ${format(...args)}` : "Assertion failed"));
  return { log, info: log, debug: log, error, warn: error, assert };
}

export function createModules(loop: Loop, process: object, writeSync: (fd: number, data: string | Uint8Array, offset?: number) => number): Modules {
  const { setImmediate, clearImmediate } = loop;
  const immediatePromise = (value?: unknown): Promise<unknown> => new Promise((resolve) => setImmediate(resolve, value));
  Object.assign(setImmediate, { [CUSTOM_PROMISE]: immediatePromise });
  const files = missing("files");
  const modules: Modules = {
    assert: Object.assign(ok, { ok, strictEqual }),
    buffer: { Buffer },
    child_process: { ChildProcess: { prototype: {} } },
    console: createConsole(),
    crypto: { createHash, createCipheriv, webcrypto: guarded("crypto.webcrypto", {}) },
    events: EventEmitter,
    fs: { writeSync, readSync: (_fd: number, buffer: Uint8Array) => loop.readStdin(buffer), createReadStream: files, read: files, open: files, openSync: files },
    os: { EOL: "\n" },
    perf_hooks: { performance },
    process,
    readline: { createInterface, promises: { createInterface } },
    "readline/promises": { createInterface },
    stream,
    timers: { setImmediate, clearImmediate },
    "timers/promises": { setImmediate: immediatePromise, scheduler: { yield: immediatePromise } },
    util: { format, inspect, promisify: Object.assign(promisify, { custom: CUSTOM_PROMISE }), TextDecoder, TextEncoder },
    worker_threads: { isMainThread: true },
  };
  return Object.fromEntries(Object.entries(modules).map(([name, module]) => [name, guarded(name, module)]));
}
