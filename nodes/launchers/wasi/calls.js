// The system calls of WASI preview 1. None of them reaches the host's files, environment or network.
"use strict";

const { ERRNO, FLAG, TYPE, Errno, Files } = require("./files.js");
const { Stop } = require("./machine.js");

const ARGUMENTS = ["node"];
const ENVIRONMENT = ["HOME=/", "PWD=/", "TMPDIR=/tmp"];
const ROOT_FD = 3;
const REALTIME = 0;
const EVENT = { clock: 0, read: 1 };
// A larger write is a short one.
const MAX_WRITE = 1 << 20;

/** @typedef {import("./machine.js").Machine} Machine */
/** @typedef {import("./files.js").Descriptor} Descriptor */
/** @typedef {Record<string, (...args: any[]) => void>} Calls */

/** The module's linear memory. Its fields are little-endian. */
class Memory {
  /** @type {WebAssembly.Memory | undefined} */
  exported;
  bytes = Buffer.alloc(0);
  view = new DataView(this.bytes.buffer);

  /** Growing the memory detaches its buffer, which then has no length. */
  refresh() {
    if (!this.exported) throw new Errno(ERRNO.inval);
    this.bytes = Buffer.from(this.exported.buffer);
    this.view = new DataView(this.exported.buffer);
  }

  /** @param {number} at @param {number} size */
  slice(at, size) {
    if (at < 0 || size < 0 || at + size > this.bytes.length) throw new Errno(ERRNO.inval);
    return this.bytes.subarray(at, at + size);
  }
}

/** @param {string} prefix @param {string[]} strings @param {Memory} memory @returns {Calls} */
function stringCalls(prefix, strings, memory) {
  return {
    [`${prefix}_sizes_get`](count, size) {
      memory.bytes.writeUInt32LE(strings.length, count);
      memory.bytes.writeUInt32LE(strings.join("").length + strings.length, size);
    },
    [`${prefix}_get`](pointers, at) {
      for (const [index, text] of strings.entries()) {
        memory.bytes.writeUInt32LE(at, pointers + 4 * index);
        at += memory.bytes.write(`${text}\0`, at);
      }
    },
  };
}

/** @param {Machine} machine @param {Files} files @param {Memory} memory @returns {Calls} */
function timeCalls(machine, files, memory) {
  /**
   * When a subscription is due. Input has no deadline, and other files are always ready.
   * @param {number} at
   */
  function deadline(at) {
    const { view } = memory;
    const type = view.getUint8(at + 8);
    const id = view.getUint32(at + 16, true);
    if (type !== EVENT.clock) return type === EVENT.read && files.descriptors[id]?.entry.device === "stdin" ? Infinity : 0;
    const timeout = view.getBigUint64(at + 24, true);
    return machine.now + Number(view.getUint8(at + 40) & 1 ? timeout - machine.clock(id === REALTIME) : timeout);
  }
  return {
    clock_res_get: (_id, result) => memory.view.setBigUint64(result, 1000n, true),
    clock_time_get(id, _precision, result) {
      machine.spend();
      memory.view.setBigInt64(result, machine.clock(id === REALTIME), true);
    },
    sched_yield: () => machine.yield(),
    poll_oneoff(subscriptions, events, count, result) {
      if (count <= 0 || count > 4096) throw new Errno(ERRNO.inval);
      const deadlines = [];
      let earliest = Infinity;
      for (let index = 0; index < count; index++) {
        deadlines.push(deadline(subscriptions + 48 * index));
        earliest = Math.min(earliest, deadlines[index]);
      }
      machine.wait(earliest, deadlines.includes(Infinity));
      const { view } = memory;
      let due = 0;
      for (let index = 0; index < count; index++) {
        const isInput = deadlines[index] === Infinity;
        if (isInput ? machine.input.length === 0 : deadlines[index] > machine.now) continue;
        const from = subscriptions + 48 * index;
        const to = events + 32 * due++;
        view.setBigUint64(to, view.getBigUint64(from, true), true);
        for (let at = 8; at < 32; at += 4) view.setUint32(to + at, 0);
        view.setUint8(to + 10, view.getUint8(from + 8));
        if (isInput) view.setUint32(to + 16, machine.input[0].length, true);
      }
      view.setUint32(result, due, true);
    },
  };
}

/** @param {Machine} machine @param {Files} files @param {Memory} memory @returns {Calls} */
function transferCalls(machine, files, memory) {
  /** @param {Descriptor} file @param {number} vectors @param {number} count @param {number} result */
  function read(file, vectors, count, result) {
    const { device } = file.entry;
    if (device === "stdin") {
      machine.wait(file.flags & FLAG.nonblock ? 0 : Infinity, true);
      if (machine.input.length === 0) throw new Errno(ERRNO.again);
    }
    let total = 0;
    for (let at = vectors; at < vectors + 8 * count; at += 8) {
      const target = memory.slice(memory.view.getUint32(at, true), memory.view.getUint32(at + 4, true));
      if (device === "stdin") total += machine.read(target);
      else total += device?.endsWith("random") ? machine.fillRandom(target) : files.read(file, target);
    }
    memory.view.setUint32(result, total, true);
  }
  /** @param {Descriptor} file @param {number} vectors @param {number} count @param {number} result */
  function write(file, vectors, count, result) {
    const { device } = file.entry;
    let total = 0;
    for (let at = vectors; at < vectors + 8 * count; at += 8) {
      const start = memory.view.getUint32(at, true);
      const size = Math.min(memory.view.getUint32(at + 4, true), MAX_WRITE - total);
      if (device === "stdout" || device === "stderr") {
        machine.write(device, memory.bytes.toString("latin1", start, start + size));
      } else if (!device) files.write(file, memory.slice(start, size));
      total += size;
    }
    memory.view.setUint32(result, total, true);
  }
  /** @param {number} fd @param {bigint} offset */
  const at = (fd, offset) => ({ ...files.descriptor(fd), position: Number(BigInt.asUintN(64, offset)) });
  return {
    fd_read: (fd, vectors, count, result) => read(files.descriptor(fd), vectors, count, result),
    fd_write: (fd, vectors, count, result) => write(files.descriptor(fd), vectors, count, result),
    fd_pread: (fd, vectors, count, offset, result) => read(at(fd, offset), vectors, count, result),
    fd_pwrite: (fd, vectors, count, offset, result) => write(at(fd, offset), vectors, count, result),
    fd_tell: (fd, result) => memory.bytes.writeBigUInt64LE(BigInt(files.descriptor(fd).position), result),
    fd_seek(fd, offset, whence, result) {
      const file = files.descriptor(fd);
      const position = [0, file.position, file.entry.size][whence] + Number(offset);
      if (!(position >= 0)) throw new Errno(ERRNO.inval);
      file.position = position;
      memory.bytes.writeBigUInt64LE(BigInt(position), result);
    },
  };
}

/** @param {Files} files @param {Memory} memory @returns {Calls} */
function fileCalls(files, memory) {
  /** @param {number} fd @param {number} at @param {number} size */
  const path = (fd, at, size) => files.resolve(fd, memory.slice(at, size).toString("latin1"));
  /** @param {import("./files.js").Entry} entry @param {number} result */
  function stat({ type, size }, result) {
    const fields = memory.slice(result, 64).fill(0);
    fields[16] = type;
    fields[24] = 1;
    fields.writeBigUInt64LE(BigInt(size), 32);
  }
  return {
    fd_prestat_get(fd, result) {
      if (fd !== ROOT_FD) throw new Errno(ERRNO.badf);
      memory.slice(result, 8).fill(0).writeUInt32LE("/".length, 4);
    },
    fd_prestat_dir_name: (_fd, at) => memory.bytes.write("/", at),
    fd_fdstat_get(fd, result) {
      const { entry, flags } = files.descriptor(fd);
      // All rights, including that to seek, which tells C and Rust that a device is not a terminal.
      const fields = memory.slice(result, 24).fill(0, 0, 8).fill(255, 8);
      fields[0] = entry.type;
      fields[2] = flags;
    },
    fd_fdstat_set_flags: (fd, flags) => (files.descriptor(fd).flags = flags),
    fd_filestat_get: (fd, result) => stat(files.descriptor(fd).entry, result),
    fd_filestat_set_size: (fd, size) => files.resize(files.descriptor(fd).entry, Number(BigInt.asUintN(64, size))),
    fd_sync: (fd) => files.descriptor(fd),
    fd_datasync: (fd) => files.descriptor(fd),
    fd_close(fd) {
      files.descriptor(fd);
      files.descriptors[fd] = undefined;
    },
    path_open(fd, _lookup, at, size, mode, _rights, _inherited, flags, result) {
      memory.bytes.writeUInt32LE(files.open(path(fd, at, size), mode, flags), result);
    },
    path_filestat_get: (fd, _lookup, at, size, result) => stat(files.entry(path(fd, at, size)), result),
    path_create_directory: (fd, at, size) => files.create(path(fd, at, size), TYPE.directory),
    path_remove_directory: (fd, at, size) => files.remove(path(fd, at, size)),
    path_unlink_file: (fd, at, size) => files.remove(path(fd, at, size)),
    path_rename: (fd, at, size, toFd, to, toSize) => files.rename(path(fd, at, size), path(toFd, to, toSize)),
  };
}

/** @param {Calls[string]} call @param {Memory} memory */
function withErrno(call, memory) {
  return (/** @type {unknown[]} */ ...args) => {
    try {
      if (memory.bytes.length === 0) memory.refresh();
      call(...args);
      return ERRNO.ok;
    } catch (error) {
      if (error instanceof Errno) return error.code;
      throw error;
    }
  };
}

/**
 * Runs a module until it exits, which throws `Stop`.
 * @param {WebAssembly.Module} compiled @param {Machine} machine
 */
function run(compiled, machine) {
  const memory = new Memory();
  const files = new Files();
  /** @type {Calls} */
  const calls = {
    ...stringCalls("args", ARGUMENTS, memory),
    ...stringCalls("environ", ENVIRONMENT, memory),
    ...timeCalls(machine, files, memory),
    ...transferCalls(machine, files, memory),
    ...fileCalls(files, memory),
    random_get: (at, size) => machine.fillRandom(memory.slice(at, size)),
    proc_exit(code) {
      throw new Stop("exit", `exited with code ${code}`);
    },
  };
  const imports = Object.create(null);
  for (const { name } of WebAssembly.Module.imports(compiled)) {
    const call = Object.hasOwn(calls, name) ? calls[name] : undefined;
    imports[name] = call ? withErrno(call, memory) : () => ERRNO.nosys;
  }
  const { exports } = new WebAssembly.Instance(compiled, { wasi_snapshot_preview1: imports });
  memory.exported = /** @type {WebAssembly.Memory} */ (exports.memory);
  /** @type {() => void} */ (exports._start)();
  calls.proc_exit(0);
}

module.exports = { run };
