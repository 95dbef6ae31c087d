// Stores a scenario and a replay position in the URL fragment, which browsers do not send to the server.

import type { View } from "../../reports/page/src/host";
import { readAddress } from "../../reports/page/src/moves";
import type { Bundled, Scenario } from "./messages";

const FIRST_SCENARIO = "raft/lecture";
/** The name of a text that did not start from a bundled scenario. */
export const UNNAMED = "scenario";
export const MAX_TEXT_BYTES = 1 << 20;

export async function encodeLink({ name, text, point }: Scenario, view?: View): Promise<string> {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream("deflate"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  const packed = base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  const position = view ? `&t=${Math.round(view.now) / 1e9}&from=${Math.round(view.from)}&to=${Math.round(view.to)}&scale=${view.scale}${view.idle ? "&idle" : ""}${view.staged ? "&stage" : ""}` : "";
  return `#scenario=${name}${point > 1 ? `&point=${point}` : ""}${position}&text=${packed}`;
}

export async function decodeLink(hash: string, library: Bundled[]): Promise<{ scenario: Scenario; view: View | undefined }> {
  const fields = new URLSearchParams(hash.slice(1));
  const name = fields.get("scenario") ?? FIRST_SCENARIO;
  const bundled = library.find((one) => one.name === name);
  const packed = fields.get("text");
  const text = packed === null ? bundled?.text : await unpack(packed);
  if (text === undefined) throw new Error(`The playground has no scenario named "${name}".`);
  const point = fields.get("point") ?? "1";
  if (!/^[1-9]\d{0,5}$/.test(point)) throw new Error(`The link has an invalid matrix point, "${point}".`);
  const { time, from, to, scale = "stretched" } = readAddress(hash);
  const hasPosition = time !== undefined && from !== undefined && to !== undefined && to <= Number.MAX_SAFE_INTEGER && to - from >= 1;
  return {
    // The name appears in a shell command and a file name, so only known names are kept.
    scenario: { name: bundled?.name ?? UNNAMED, text, point: Number(point) },
    view: hasPosition ? { now: Math.round(time), from, to, scale, idle: fields.has("idle"), selected: -1, playing: false, full: false, staged: fields.has("stage") } : undefined,
  };
}

async function unpack(packed: string): Promise<string> {
  let size = 0;
  const limit = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, output): void {
      size += chunk.length;
      if (size > MAX_TEXT_BYTES) output.error();
      else output.enqueue(chunk);
    },
  });
  try {
    const bytes = Uint8Array.from(atob(packed.replaceAll("-", "+").replaceAll("_", "/")), (letter) => letter.charCodeAt(0));
    return await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate")).pipeThrough(limit)).text();
  } catch (cause) {
    throw new Error(size > MAX_TEXT_BYTES ? "The scenario in this link exceeds 1 MiB." : "This link is incomplete or damaged. Copy all of it.", { cause });
  }
}
