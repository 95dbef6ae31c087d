// Instantiates the grader's WebAssembly module.

import type { Reply, Request } from "./messages";

export interface Instance {
  /** Serves the request. */
  main: () => void;
  memory: (address: number, length: number) => Uint8Array;
}

/** An instance serves one request. The imports that it must not call, such as plotters' wasm-bindgen, throw. */
export async function instantiate(module: WebAssembly.Module, request: Request, onReply: (reply: Reply) => void, process: WebAssembly.ModuleImports = {}): Promise<Instance> {
  const input = new TextEncoder().encode(JSON.stringify(request));
  const memory = (address: number, length: number): Uint8Array => new Uint8Array((exports["memory"] as WebAssembly.Memory).buffer, address >>> 0, length);
  const imports: WebAssembly.Imports = {
    process: { ...process },
    host: {
      request_length: () => input.length,
      read_request: (address: number) => memory(address, input.length).set(input),
      send_message: (address: number, length: number) => onReply(JSON.parse(new TextDecoder().decode(memory(address, length))) as Reply),
    },
  };
  for (const { module: from, name } of WebAssembly.Module.imports(module)) {
    (imports[from] ??= {})[name] ??= (): never => {
      throw new Error(`the grader called the missing import ${name}`);
    };
  }
  const { exports } = await WebAssembly.instantiate(module, imports);
  return { main: exports["main"] as () => void, memory };
}
