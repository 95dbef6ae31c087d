// A node's file system. It is held in memory, starts empty and is lost in a crash.
"use strict";

const { posix } = require("path");

const ERRNO = { ok: 0, again: 6, badf: 8, exist: 20, inval: 28, io: 29, isdir: 31, noent: 44, nospc: 51, nosys: 52 };
const TYPE = { device: 2, directory: 3, file: 4 };
const OPEN = { create: 1, directory: 2, exclusive: 4, truncate: 8 };
const FLAG = { append: 1, nonblock: 4 };
// Writes beyond this total succeed, so that logging never fails. Their file becomes unreadable.
const MAX_BYTES = 16 << 20;
const MAX_ENTRIES = 4096;
const MAX_PATH = 4096;

/** @typedef {{type: number, data: Buffer, size: number, isLost?: boolean, device?: string}} Entry */
/** @typedef {{entry: Entry, path: string, position: number, flags: number}} Descriptor */

/** Thrown by a system call that fails. */
class Errno {
  /** @param {number} code */
  constructor(code) {
    this.code = code;
  }
}

/** @param {number} type @param {string} [device] @returns {Entry} */
const emptyEntry = (type, device) => ({ type, data: Buffer.alloc(0), size: 0, device });

class Files {
  constructor() {
    /** @type {Map<string, Entry>} */
    this.entries = new Map(["/", "/tmp"].map((path) => [path, emptyEntry(TYPE.directory)]));
    for (const name of ["stdin", "stdout", "stderr", "null", "random", "urandom"]) {
      this.entries.set(`/dev/${name}`, emptyEntry(TYPE.device, name));
    }
    /** @type {(Descriptor | undefined)[]} */
    this.descriptors = [];
    for (const path of ["/dev/stdin", "/dev/stdout", "/dev/stderr", "/"]) this.open(path, 0, 0);
    this.allocated = 0;
  }

  /** @param {number} fd */
  descriptor(fd) {
    const descriptor = this.descriptors[fd];
    if (!descriptor) throw new Errno(ERRNO.badf);
    return descriptor;
  }

  /** @param {number} fd @param {string} relative */
  resolve(fd, relative) {
    if (relative.length > MAX_PATH) throw new Errno(ERRNO.inval);
    return posix.resolve(this.descriptor(fd).path, relative);
  }

  /** @param {string} path */
  entry(path) {
    const entry = this.entries.get(path);
    if (!entry) throw new Errno(ERRNO.noent);
    return entry;
  }

  /**
   * The parent need not exist, because programs log to folders of their author's machine.
   * @param {string} path @param {number} type
   */
  create(path, type) {
    if (this.entries.has(path)) throw new Errno(ERRNO.exist);
    if (this.entries.size >= MAX_ENTRIES || path.length > MAX_PATH) throw new Errno(ERRNO.nospc);
    this.entries.set(path, emptyEntry(type));
  }

  /** @param {string} path */
  remove(path) {
    const entry = this.entry(path);
    this.entries.delete(path);
    if (!this.descriptors.some((open) => open?.entry === entry)) this.resize(entry, 0);
  }

  /** @param {string} from @param {string} to */
  rename(from, to) {
    const entry = this.entry(from);
    if (entry.type === TYPE.directory) throw new Errno(ERRNO.nosys);
    if (from !== to && this.entries.has(to)) this.remove(to);
    this.entries.delete(from);
    this.entries.set(to, entry);
  }

  /** @param {string} path @param {number} mode @param {number} flags */
  open(path, mode, flags) {
    if (mode & OPEN.create && (mode & OPEN.exclusive || !this.entries.has(path))) this.create(path, TYPE.file);
    const entry = this.entry(path);
    if (mode & OPEN.truncate) this.resize(entry, 0);
    const free = this.descriptors.indexOf(undefined, 3);
    const fd = free < 0 ? this.descriptors.length : free;
    if (fd >= MAX_ENTRIES) throw new Errno(ERRNO.nospc);
    this.descriptors[fd] = { entry, path, position: 0, flags };
    return fd;
  }

  /** @param {Entry} entry @param {number} size */
  resize(entry, size) {
    const wanted = size > entry.data.length ? Math.max(size, 2 * entry.data.length) : size && entry.data.length;
    entry.isLost = size > 0 && (entry.isLost || this.allocated - entry.data.length + wanted > MAX_BYTES);
    const capacity = entry.isLost ? 0 : wanted;
    if (capacity !== entry.data.length) {
      this.allocated += capacity - entry.data.length;
      entry.data = Buffer.concat([entry.data], capacity);
    }
    if (size < entry.size && !entry.isLost) entry.data.subarray(size, entry.size).fill(0);
    entry.size = size;
  }

  /** @param {Descriptor} file @param {Buffer} target */
  read(file, target) {
    const { type, data, size, isLost } = file.entry;
    if (type === TYPE.directory) throw new Errno(ERRNO.isdir);
    if (isLost) throw new Errno(ERRNO.io);
    const count = data.subarray(file.position, size).copy(target);
    file.position += count;
    return count;
  }

  /** @param {Descriptor} file @param {Buffer} source */
  write(file, source) {
    const { entry } = file;
    if (entry.type === TYPE.directory) throw new Errno(ERRNO.isdir);
    if (file.flags & FLAG.append) file.position = entry.size;
    this.resize(entry, Math.max(entry.size, file.position + source.length));
    if (!entry.isLost) source.copy(entry.data, file.position);
    file.position += source.length;
  }
}

module.exports = { ERRNO, FLAG, TYPE, Errno, Files };
