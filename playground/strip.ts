// Removes wasm-bindgen's metadata from a module. plotters links it in, and only wasm-bindgen's own tool reads it.

const [CUSTOM, EXPORTS] = [0, 7];
const HEADER_BYTES = 8;

/** An unsigned LEB128 number, and the offset after it. */
function readNumber(bytes: Buffer, at: number): [number, number] {
  if (bytes[at] < 128) return [bytes[at], at + 1];
  const [high, end] = readNumber(bytes, at + 1);
  return [high * 128 + bytes[at] - 128, end];
}

const encoded = (value: number): number[] => (value < 128 ? [value] : [128 + (value % 128), ...encoded(Math.floor(value / 128))]);

function ownExports(section: Buffer): Buffer {
  const kept: Buffer[] = [];
  for (let [, at] = readNumber(section, 0); at < section.length; ) {
    const [length, name] = readNumber(section, at);
    // The name is followed by the export's kind and index.
    const [, end] = readNumber(section, name + length + 1);
    if (!section.toString("latin1", name, name + length).startsWith("__wb")) kept.push(section.subarray(at, end));
    at = end;
  }
  return Buffer.concat([Buffer.from(encoded(kept.length)), ...kept]);
}

export function strip(module: Buffer): Buffer {
  const parts = [module.subarray(0, HEADER_BYTES)];
  for (let at = HEADER_BYTES; at < module.length; ) {
    const [id, [size, start]] = [module[at], readNumber(module, at + 1)];
    const section = module.subarray(start, (at = start + size));
    const body = id === EXPORTS ? ownExports(section) : section;
    if (id !== CUSTOM) parts.push(Buffer.from([id, ...encoded(body.length)]), body);
  }
  return Buffer.concat(parts);
}
