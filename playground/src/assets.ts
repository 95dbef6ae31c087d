// The site's large files are stored compressed, because many static servers do not compress responses.

export async function fetchCompressed(file: string): Promise<ArrayBuffer> {
  const response = await fetch(file).catch(() => undefined);
  if (!response?.ok) throw new Error(`Cannot download ${file}: ${response ? `HTTP status ${response.status}` : "no response from a web server"}.`);
  const body = await response.arrayBuffer();
  const [first, second] = new Uint8Array(body);
  // If the server sent `Content-Encoding: gzip`, the browser has decompressed it already.
  if (first !== 0x1f || second !== 0x8b) return body;
  return new Response(new Blob([body]).stream().pipeThrough(new DecompressionStream("gzip"))).arrayBuffer();
}
