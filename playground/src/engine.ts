// Calls a WebAssembly module. The three `host` imports are its only access to the outside.

import type { Reply, Request } from "./messages";

/** Serves a request synchronously. Throws if the module traps, after which it must not be used again. */
export type Engine = (request: Request | null, onReply: (reply: Reply) => void) => void;

/** plotters links wasm-bindgen to measure text in a page. The reports never call that code, but its imports must exist. */
function unusedImports(module: WebAssembly.Module): WebAssembly.Imports {
  const imports: WebAssembly.Imports = {};
  for (const { module: from, name } of WebAssembly.Module.imports(module)) {
    if (!from.startsWith("__wbindgen")) continue;
    (imports[from] ??= {})[name] = (): never => {
      throw new Error(`the module called ${name}, which the playground does not provide`);
    };
  }
  return imports;
}

export async function instantiate(module: WebAssembly.Module): Promise<Engine> {
  let input: Uint8Array;
  let listener: (reply: Reply) => void;
  // Addresses above 2 GiB arrive as negative numbers.
  const bytes = (address: number, length: number): Uint8Array => new Uint8Array(memory.buffer, address >>> 0, length);
  const host = {
    request_length: (): number => input.length,
    read_request: (address: number): void => bytes(address, input.length).set(input),
    send_message: (address: number, length: number): void => listener(JSON.parse(new TextDecoder().decode(bytes(address, length))) as Reply),
  };
  const { exports } = await WebAssembly.instantiate(module, { ...unusedImports(module), host });
  const { memory, main } = exports as { memory: WebAssembly.Memory; main: () => void };
  return (request, onReply) => {
    input = new TextEncoder().encode(JSON.stringify(request));
    listener = onReply;
    main();
  };
}
