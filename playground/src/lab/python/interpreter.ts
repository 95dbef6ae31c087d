// Runs Pyodide's build of CPython like a process: reading stdin blocks, and a new node starts from a
// copy of the memory, as after a fork. Pyodide's own loader is not used, because it would replace
// asyncio's event loop and `time.sleep`.

import launcher from "../../../../nodes/launchers/launcher.py?text";
import type { Interpreter } from "../messages";
import { Pipes, postRefusal } from "../pipes";
import boot from "./boot.py?text";
import { siphash13 } from "./siphash";

interface Stream {
  fd: number;
  path: string;
}

/** The parts of Emscripten's module object that are used here. */
interface Emscripten {
  HEAPU8: Uint8Array;
  HEAPU32: Uint32Array;
  ENV: Record<string, string>;
  FS: {
    streams: (Stream | null)[];
    mkdirTree(path: string): void;
    writeFile(path: string, data: string | Uint8Array): void;
    open(path: string, flags: string): Stream;
    close(stream: Stream): void;
  };
  addFunction(work: (...args: number[]) => number, signature: string): number;
  stringToNewUTF8(text: string): number;
  stackSave(): number;
  stackRestore(pointer: number): void;
}

type Syscall = (fd: number, vectors: number, count: number, result: number) => number;
type Exports = Record<"Py_InitializeEx" | "PyRun_SimpleString" | "PyHash_GetFuncDef", (argument?: number) => number>;

/** Defined by pyodide.asm.js, which site.ts puts in front of this script. */
const createModule = Reflect.get(globalThis, "_createPyodideModule") as (settings: object) => Promise<Emscripten>;

const STDIO = ["/dev/stdin", "/dev/stdout", "/dev/stderr"];
/** boot.py writes the reason for a refusal to this file. */
const REFUSAL = "/refusal";

export class Python {
  pipes: Pipes | undefined;
  private module!: Emscripten;
  private exports!: Exports;
  private snapshot!: Uint8Array;
  private stackPointer = 0;
  /** Whether the grader has the snapshot, and can give it to other workers. */
  private isShared = false;

  async load({ wasm, stdlib, snapshot }: Interpreter): Promise<void> {
    const compiled = await WebAssembly.compile(wasm);
    this.module = await createModule({
      noInitialRun: true,
      API: { config: {}, runtimeEnv: { IN_BROWSER_WEB_WORKER: true } },
      preRun: [({ ENV }: Emscripten) => Object.assign(ENV, { PYTHONHOME: "/", PYTHONHASHSEED: "0" })],
      // With these, the standard streams are not terminals.
      stdin: () => null,
      stdout: () => {},
      stderr: () => {},
      instantiateWasm: async (imports: WebAssembly.Imports, done: (instance: WebAssembly.Instance, module: WebAssembly.Module) => void) => {
        const instance = await WebAssembly.instantiate(compiled, this.replaceImports(imports));
        this.exports = instance.exports as Exports;
        done(instance, compiled);
      },
    });
    const { module } = this;
    module.FS.mkdirTree("/lib");
    module.FS.mkdirTree("/lab");
    module.FS.writeFile("/lib/python313.zip", new Uint8Array(stdlib));
    module.FS.writeFile("/launcher.py", launcher);
    module.FS.writeFile(REFUSAL, "");
    // Pyodide hashes strings with FNV, so its sets would have another order than a native Python's.
    const hash = module.addFunction((address, length) => siphash13(module.HEAPU8, address >>> 0, length), "iii");
    module.HEAPU32[this.exports.PyHash_GetFuncDef() / 4] = hash;
    await WebAssembly.promising(this.exports.Py_InitializeEx)(0);
    if (!snapshot && (await this.execute(boot)) !== 0) throw new Error("boot.py failed");
    this.isShared = snapshot !== undefined;
    this.snapshot = snapshot ?? module.HEAPU8.slice();
    this.stackPointer = module.stackSave();
  }

  /** Abandons the previous node, whose call stack is never resumed, and runs a new one. */
  async start(source: string): Promise<void> {
    const { module } = this;
    module.HEAPU8.set(this.snapshot);
    module.stackRestore(this.stackPointer);
    for (const stream of module.FS.streams) if (stream) module.FS.close(stream);
    for (const [fd, path] of STDIO.entries()) module.FS.open(path, fd === 0 ? "r" : "w");
    module.FS.writeFile("/lab/node.py", source);
    this.pipes = new Pipes();
    this.pipes.open(this.isShared ? undefined : this.snapshot);
    this.isShared = true;
    await this.execute("run_node()");
    // An exception that the launcher does not catch, such as KeyboardInterrupt.
    this.pipes.exit(1);
  }

  private execute(code: string): Promise<number> {
    return WebAssembly.promising(this.exports.PyRun_SimpleString)(this.module.stringToNewUTF8(code));
  }

  /** The buffers of a `readv` or `writev` call. */
  private buffers(vectors: number, count: number): Uint8Array[] {
    const { HEAPU8, HEAPU32 } = this.module;
    return Array.from({ length: count }, (_, index) => {
      const [address, length] = HEAPU32.subarray((vectors >>> 2) + 2 * index);
      return HEAPU8.subarray(address, address + length);
    });
  }

  private replaceImports(imports: WebAssembly.Imports): WebAssembly.Imports {
    const env = imports["env"];
    const real = { read: env["fd_read"] as Syscall, write: env["fd_write"] as Syscall };
    const pathOf = (fd: number): string | undefined => this.module.FS.streams[fd]?.path;
    const read = async (...[fd, vectors, count, result]: Parameters<Syscall>): Promise<number> => {
      const { pipes } = this;
      if (pathOf(fd) !== "/dev/stdin" || !pipes) return real.read(fd, vectors, count, result);
      if (!pipes.hasInput) await pipes.awaitInput();
      this.module.HEAPU32[result >>> 2] = this.buffers(vectors, count).reduce((sum, buffer) => sum + pipes.read(buffer), 0);
      return 0;
    };
    const write: Syscall = (fd, vectors, count, result) => {
      const path = pathOf(fd);
      if (path !== "/dev/stdout" && path !== "/dev/stderr" && path !== REFUSAL) return real.write(fd, vectors, count, result);
      const buffers = this.buffers(vectors, count);
      for (const buffer of buffers) {
        if (path === REFUSAL) postRefusal(new TextDecoder().decode(buffer));
        else this.pipes?.write(path === "/dev/stdout" ? "stdout" : "stderr", buffer);
      }
      this.module.HEAPU32[result >>> 2] = buffers.reduce((sum, buffer) => sum + buffer.length, 0);
      return 0;
    };
    const exit = new WebAssembly.Suspending((code: number) => new Promise(() => this.pipes?.exit(code)));
    const replaced = { ...env, fd_read: new WebAssembly.Suspending(read), fd_write: write, exit, proc_exit: exit };
    // Only Pyodide's foreign function interface, which is never initialized, uses the sentinel.
    return { ...imports, env: replaced, wasi_snapshot_preview1: replaced, sentinel: { create_sentinel: () => null, is_sentinel: () => 0 } };
  }
}
