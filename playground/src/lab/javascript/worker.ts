// The worker of a JavaScript node. It imitates enough of Node.js to run launcher.js unmodified.

import { Buffer } from "buffer";
import EventEmitter from "events";
import { inspect } from "node-inspect-extracted";
import streamProcess from "process/browser.js";

import launcher from "../../../../nodes/launchers/launcher.js?text";
import { Pipes, connect, postRefusal } from "../pipes";
import { guarded, missing, refuse } from "./guard";
import { Loop } from "./loop";
import { createModules, type Modules } from "./modules";

/**
 * The globals that a program keeps. A stray `self` or `name` must fail as it does in Node.js. So must
 * `Worker`, which can also deadlock Firefox when a worker calls it.
 */
const SHARED_GLOBALS = /^((?!Worker$)[A-Z]|globalThis$|undefined$|eval$|(un)?escape$|parse(Int|Float)$|is(NaN|Finite)$|(en|de)codeURI|atob$|btoa$|performance$|queueMicrotask$|structuredClone$)/;
/** The launcher's first line. It is sent in advance, because the launcher starts only once its first input has arrived. */
const FIRST_LINE = '{"reusable":false}\n';
/** The exit code if nothing is left to run while a top-level `await` is pending. */
const UNSETTLED_AWAIT = 13;

// oxlint-disable-next-line no-eval -- running the student's program is this worker's job
const evaluate = globalThis.eval as (script: string) => (...args: unknown[]) => unknown;
const listen = addEventListener.bind(globalThis) as typeof addEventListener;
let isAwaiting = false;
const pipes = new Pipes();
const loop = new Loop(pipes, crash);
const process = Object.assign(new EventEmitter(), {
  argv: ["node", "/node.js"],
  env: {},
  exitCode: undefined as number | undefined,
  nextTick: loop.nextTick,
  getActiveResourcesInfo: () => loop.immediates.map(() => "Immediate"),
  exit(code?: number): never {
    exit(code);
    throw new Error("the process has exited");
  },
});

function exit(code = process.exitCode ?? 0): void {
  const listeners = process.listeners("exit");
  process.removeAllListeners("exit");
  for (const listener of listeners) listener(code);
  pipes.exit(code);
}

function crash(error: unknown): void {
  if (process.emit("uncaughtException", error)) return;
  // Browsers format stacks differently, and only the program's own frames help.
  const frames = error instanceof Error ? (error.stack?.match(/node\.m?js:\d+/g) ?? []).map((frame) => `\n    at ${frame}`) : [];
  pipes.write("stderr", Buffer.from(`${error instanceof Error ? String(error) : inspect(error)}${frames.join("")}\n`));
  exit(1);
}

function writeSync(fd: number, data: string | Uint8Array, offset = 0): number {
  if (fd !== 1 && fd !== 2) refuse("files");
  const bytes = typeof data === "string" ? Buffer.from(data) : data.subarray(offset);
  if (!loop.isRepeating) pipes.write(fd === 1 ? "stdout" : "stderr", bytes);
  return bytes.length;
}

function replaceGlobals(modules: Modules): void {
  for (let scope: object = globalThis; scope !== Object.prototype; scope = Object.getPrototypeOf(scope) as object) {
    for (const name of Object.getOwnPropertyNames(scope)) if (!SHARED_GLOBALS.test(name)) Reflect.deleteProperty(scope, name);
  }
  const { setImmediate, clearImmediate } = loop;
  const crypto = Reflect.get(modules["crypto"], "webcrypto") as object;
  const fetch = missing("the network");
  Object.assign(globalThis, { global: globalThis, process: modules["process"], console: modules["console"], Buffer, crypto, fetch, setImmediate, clearImmediate });
  streamProcess.nextTick = loop.nextTick;
}

function runProgram(script: string, modules: Modules): void {
  // The launcher's blocking read works only in its own callback.
  Object.assign(modules["fs"], { readSync: missing("fs.readSync instead of readline or process.stdin") });
  const module = { exports: {} };
  const require = (name: string): object => {
    const key = name.replace(/^node:/, "");
    return Object.hasOwn(modules, key) ? modules[key] : refuse(`the module ${name}`);
  };
  const namespace = (name: string): object => new Proxy(require(name), { get: (real, key) => (key === "default" ? real : Reflect.get(real, key)) });
  const host = { import: namespace, load: async (name: string) => namespace(name), meta: guarded("import.meta", { url: "file:///node.js" }) };
  const body = evaluate(script);
  const isModule = script.startsWith("(async");
  const result = body.call(isModule ? undefined : module.exports, host, module.exports, Object.assign(require, { main: module }), module, "/node.js", "/");
  if (!isModule) return;
  loop.deferTicks();
  isAwaiting = true;
  (result as Promise<void>).then(() => (isAwaiting = false), crash);
}

async function start(script: string): Promise<void> {
  pipes.open();
  const modules = createModules(loop, process, writeSync);
  replaceGlobals(modules);
  pipes.write("stdout", Buffer.from(FIRST_LINE));
  await pipes.awaitInput();
  loop.isRepeating = true;
  const loader = { syncBuiltinESMExports(): void {}, runMain: () => runProgram(script, modules) };
  evaluate(`(require) => {${launcher}}`)((name: string) => (name === "module" ? loader : modules[name]));
  await loop.run();
  exit(process.exitCode ?? (isAwaiting ? UNSETTLED_AWAIT : 0));
}

connect((data) => (data.type === "start" ? start(data.source).catch((error) => postRefusal(`stopped the launcher (${String(error)})`)) : pipes.deliver(data.text)));
listen("error", (event) => {
  event.preventDefault();
  crash(event.error);
});
listen("unhandledrejection", (event) => {
  event.preventDefault();
  if (!process.emit("unhandledRejection", event.reason, event.promise)) crash(event.reason);
});
