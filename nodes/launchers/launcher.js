// Runs an unmodified Node.js program in virtual time. It replaces stdin, the timers, the clocks and the
// random sources, and speaks the lockstep extension on the program's behalf.
(() => {
  "use strict";
  const fs = require("fs");
  const crypto = require("crypto");
  const Module = require("module");
  const { Readable, Writable } = require("stream");
  const { readSync, writeSync, createReadStream } = fs;
  const realImmediate = setImmediate;
  // A step ends after this many turns of the event loop, even if immediates keep it busy.
  const MAX_TURNS = 200;
  const CLOCK_READ_NS = 1000;

  let now = 0;
  let wallOffsetMs = 0;
  let unread = Buffer.alloc(0);
  const chunk = Buffer.alloc(1 << 16);
  /** @type {Map<number, Timeout>} */
  const timers = new Map();
  let lastTimer = 0;

  /** @param {number} fd @param {Buffer} data */
  function writeAll(fd, data) {
    for (let done = 0; done < data.length; ) done += writeSync(fd, data, done);
  }

  /** @param {{idle?: number | null, unsupported?: string, reusable?: boolean}} fields */
  function report(fields) {
    writeAll(1, Buffer.from(`\n${JSON.stringify(fields)}\n`));
  }

  /** @param {string} feature @returns {never} */
  function unsupported(feature) {
    report({ unsupported: feature });
    process.exit(1);
  }

  /** @returns {{now: number, wall: number, seed?: number}} */
  function receive() {
    let end;
    while ((end = unread.indexOf(10)) < 0) {
      const size = readSync(0, chunk);
      if (size === 0) process.exit(0);
      unread = Buffer.concat([unread, chunk.subarray(0, size)]);
    }
    const line = unread.toString("utf8", 0, end);
    unread = unread.subarray(end + 1);
    const at = line.indexOf(',"msg":');
    const step = JSON.parse(`${line.slice(0, at)}}`);
    const message = line.slice(at + ',"msg":'.length, -1);
    now = Math.max(now, step.now);
    wallOffsetMs = Math.round((step.wall - step.now) / 1e6);
    if (message !== "null") stdin.push(`${message}\n`);
    return step;
  }

  const stdin = Object.assign(new Readable({ read() {} }), { fd: 0, ref() {}, unref() {} });

  function patchStreams() {
    const output = (fd) =>
      new Writable({
        write(data, _encoding, done) {
          writeAll(fd, data);
          done();
        },
      });
    for (const [fd, name] of ["stdin", "stdout", "stderr"].entries()) {
      Object.defineProperty(process, name, { value: fd ? Object.assign(output(fd), { fd }) : stdin });
    }
    const isStdin = (file) => file === 0 || file === "/dev/stdin";
    /** @param {import("fs").PathLike} path @param {any} [options] @returns {any} */
    fs.createReadStream = (path, options) => {
      if (!isStdin(options?.fd ?? path)) return createReadStream(path, options);
      const encoding = typeof options === "string" ? options : options?.encoding;
      return encoding ? stdin.setEncoding(encoding) : stdin;
    };
    fs.readSync = (fd, buffer, ...rest) => {
      if (fd !== 0) return readSync(fd, buffer, ...rest);
      const options = typeof rest[0] === "object" ? rest[0] : { offset: rest[0], length: rest[1] };
      const { offset = 0, length = buffer.byteLength - offset } = options ?? {};
      while (stdin.readableLength === 0) {
        report({ idle: null });
        receive();
      }
      return stdin.read(Math.min(length, stdin.readableLength)).copy(buffer, offset);
    };
    for (const name of ["read", "open", "openSync"]) {
      fs[name] = new Proxy(fs[name], {
        apply: (real, self, args) =>
          isStdin(args[0]) ? unsupported(`fs.${name} on stdin`) : real.apply(self, args),
      });
    }
  }

  class Timeout {
    /** @param {boolean} repeats @param {Function} [callback] @param {number} [ms] @param {...unknown} args */
    constructor(repeats, callback, ms, ...args) {
      this.delay = (ms >= 1 && ms < 2 ** 31 ? Math.trunc(ms) : 1) * 1e6;
      this.id = ++lastTimer;
      this.repeats = repeats;
      this.callback = callback;
      this.args = args;
      this.refresh();
    }
    refresh() {
      this.due = now + this.delay;
      timers.set(this.id, this);
      return this;
    }
    close() {
      timers.delete(this.id);
      return this;
    }
    ref() {
      return this;
    }
    unref() {
      return this;
    }
    [Symbol.toPrimitive]() {
      return this.id;
    }
  }

  function patchTimers() {
    const clear = (timer) => void timers.delete(Number(timer));
    /** @type {(ms?: number, value?: unknown, options?: {signal?: AbortSignal}) => Promise<any>} */
    const sleep = (ms, value, { signal } = {}) =>
      new Promise((resolve, reject) => {
        signal?.throwIfAborted();
        signal?.addEventListener("abort", () => reject(signal.reason));
        new Timeout(false, resolve, ms, value);
      });
    const replacements = {
      setTimeout: (...args) => new Timeout(false, ...args),
      setInterval: (...args) => new Timeout(true, ...args),
      clearTimeout: clear,
      clearInterval: clear,
    };
    replacements.setTimeout[require("util").promisify.custom] = sleep;
    const promises = Object.assign(require("timers/promises"), {
      setTimeout: sleep,
      async *setInterval(...args) {
        for (;;) yield await sleep(...args);
      },
    });
    promises.scheduler.wait = (ms, options) => sleep(ms, undefined, options);
    Object.assign(globalThis, replacements);
    Object.assign(require("timers"), replacements);
    AbortSignal.timeout = (ms) => {
      const controller = new AbortController();
      sleep(ms).then(() => controller.abort(new DOMException("timed out", "TimeoutError")));
      return controller.signal;
    };
  }

  function patchClocks() {
    const monotonic = () => (now += CLOCK_READ_NS);
    Date.now = () => Math.floor(monotonic() / 1e6) + wallOffsetMs;
    globalThis.Date = new Proxy(Date, {
      construct: (real, args, target) => Reflect.construct(real, args.length ? args : [Date.now()], target),
      apply: () => new Date().toString(),
    });
    // In Node.js 18, the inherited property is read-only.
    Object.defineProperty(performance, "now", { value: () => monotonic() / 1e6, writable: true });
    Object.defineProperty(performance, "timeOrigin", { value: wallOffsetMs });
    process.uptime = () => monotonic() / 1e9;
    const hrtime = ([seconds, nanos] = [0, 0]) => {
      const elapsed = monotonic() - seconds * 1e9 - nanos;
      return [Math.floor(elapsed / 1e9), elapsed % 1e9];
    };
    hrtime.bigint = () => BigInt(monotonic());
    const cpuUsage = ({ user } = { user: 0 }) => ({ user: Math.floor(monotonic() / 1e3) - user, system: 0 });
    Object.assign(process, { hrtime, cpuUsage });
    // The playground's imitation of Node.js lacks this function.
    if ("resourceUsage" in process) {
      const usage = Object.fromEntries(Object.keys(process.resourceUsage()).map((name) => [name, 0]));
      Object.assign(process, { resourceUsage: () => ({ ...usage, userCPUTime: cpuUsage().user }) });
    }
    Object.assign(require("os"), { uptime: process.uptime });
    const { mark } = performance;
    /** @param {string} name @param {object} [options] */
    const markNow = (name, options) => mark.call(performance, name, { startTime: performance.now(), ...options });
    Object.defineProperty(performance, "mark", { value: markNow, writable: true });
    const { measure } = performance;
    /** @param {string} name @param {any} [start] @param {string} [end] */
    const measureNow = (name, start, end) => {
      const options = typeof start === "object" ? start : { start: start ?? 0, end };
      const hasEnd = options.end !== undefined || (options.start !== undefined && options.duration !== undefined);
      return measure.call(performance, name, hasEnd ? options : { ...options, end: performance.now() });
    };
    Object.defineProperty(performance, "measure", { value: measureNow, writable: true });
    // Without a date, these format the current time.
    const formats = Intl.DateTimeFormat.prototype;
    const { formatToParts } = formats;
    const format = Object.getOwnPropertyDescriptor(formats, "format")?.get;
    Object.defineProperty(formats, "format", {
      get() {
        return (date = Date.now()) => format?.call(this)(date);
      },
    });
    formats.formatToParts = function (date = Date.now()) {
      return formatToParts.call(this, date);
    };
  }

  /** @param {number | undefined} seed */
  function patchRandom(seed) {
    const key = crypto.createHash("sha256").update(String(seed)).digest();
    const keystream = crypto.createCipheriv("aes-256-ctr", key, Buffer.alloc(16));
    const bytes = (size) => keystream.update(Buffer.alloc(size));
    const deliver = (value, callback) => (callback ? process.nextTick(callback, null, value) : value);
    Math.random = () => bytes(6).readUIntLE(0, 6) / 2 ** 48;
    crypto.randomBytes = (size, callback) => deliver(bytes(size), callback);
    crypto.randomInt = (...args) => {
      const callback = typeof args.at(-1) === "function" && args.pop();
      const [max, min = 0] = args.reverse();
      return deliver(min + Math.floor(Math.random() * (max - min)), callback);
    };
    /** @param {any} view */
    crypto.randomFillSync = (view, offset = 0, size = view.byteLength - offset) => {
      bytes(size).copy(Buffer.from(view.buffer ?? view, view.byteOffset), offset);
      return view;
    };
    const randomUUID = () => bytes(15).toString("hex").replace(/(.{8})(.{4})(.{3})(.{3})/, "$1-$2-4$3-8$4-");
    Object.assign(crypto, { randomUUID });
    Object.assign(crypto.webcrypto, { randomUUID, getRandomValues: crypto.randomFillSync });
    Object.defineProperty(process, "pid", { value: crypto.randomInt(2 ** 22, 2 ** 31) });
  }

  function detectUnsupported() {
    function Worker() {
      unsupported("threads");
    }
    Object.assign(require("worker_threads"), { Worker });
    Object.assign(require("child_process").ChildProcess.prototype, { spawn: () => unsupported("other processes") });
  }

  const isWaiting = () => timers.size + stdin.listenerCount("data") + stdin.listenerCount("readable") > 0;

  // Runs once per turn of the event loop, when all promises have settled.
  /** @param {number} turns */
  function turn(turns) {
    const active = process.getActiveResourcesInfo();
    // File operations, such as the loading of a module, take no virtual time.
    if (active.some((name) => /^FSReq|CloseReq$/.test(name))) return realImmediate(turn, turns);
    const isBusy = active.includes("Immediate");
    if (isBusy && turns < MAX_TURNS) return realImmediate(turn, turns + 1);
    // A program that waits for neither input nor a timer is still loading, or is about to exit.
    if (!isBusy && !isWaiting()) return process.once("beforeExit", () => isWaiting() && turn(0));
    let next;
    for (const timer of timers.values()) if (!next || timer.due < next.due) next = timer;
    realImmediate(turn, isBusy ? turns : 0);
    if (next?.due <= now) {
      if (next.repeats) next.refresh();
      else next.close();
      next.callback(...next.args);
    } else {
      report({ idle: isBusy ? now + 1e6 : (next?.due ?? null) });
      receive();
    }
  }

  report({ reusable: false });
  patchRandom(receive().seed);
  patchStreams();
  patchTimers();
  patchClocks();
  detectUnsupported();
  Module.syncBuiltinESMExports();
  realImmediate(() => {
    // `node -e` defines these globals, which would confuse libraries that detect their module system.
    for (const name of ["module", "exports", "require", "__filename", "__dirname"]) delete globalThis[name];
    realImmediate(turn, 0);
    Module.runMain(process.argv[1]);
  });
})();
