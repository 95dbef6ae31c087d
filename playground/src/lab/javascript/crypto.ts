// The primitives from which the launcher derives its random numbers.

import { ctr } from "@noble/ciphers/aes.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { Buffer } from "buffer";

import { refuse } from "./guard";

const KEYSTREAM_BLOCKS = 256;

interface Hash {
  update(data: string | Uint8Array): Hash;
  digest(encoding?: BufferEncoding): Buffer | string;
}

export function createHash(algorithm: string): Hash {
  if (algorithm !== "sha256") refuse(`the hash function ${algorithm}`);
  const state = sha256.create();
  const hash: Hash = {
    update: (data) => (state.update(Uint8Array.from(Buffer.from(data))), hash),
    digest: (encoding) => (encoding ? Buffer.from(state.digest()).toString(encoding) : Buffer.from(state.digest())),
  };
  return hash;
}

/** AES-256 in counter mode, from a counter of zero. */
export function createCipheriv(algorithm: string, key: Uint8Array, iv: Uint8Array): { update(data: Uint8Array): Buffer } {
  if (algorithm !== "aes-256-ctr" || iv.some(Boolean)) refuse("crypto.createCipheriv");
  const counter = new DataView(new ArrayBuffer(16));
  let keystream: Uint8Array = new Uint8Array();
  let used = 0;
  const nextByte = (): number => {
    if (used === keystream.length) {
      keystream = ctr(Uint8Array.from(key), new Uint8Array(counter.buffer.slice(0))).encrypt(new Uint8Array(16 * KEYSTREAM_BLOCKS));
      counter.setUint32(12, counter.getUint32(12) + KEYSTREAM_BLOCKS);
      used = 0;
    }
    return keystream[used++];
  };
  return { update: (data) => Buffer.from(Array.from(data, (byte) => byte ^ nextByte())) };
}
