// SipHash-1-3 with a zero key: the string hash of a native Python with PYTHONHASHSEED=0.

/** The state, as the low and the high half of each of four 64-bit words. */
const v = new Int32Array(8);
const INITIAL = Int32Array.of(0x70736575, 0x736f6d65, 0x6e646f6d, 0x646f7261, 0x6e657261, 0x6c796765, 0x79746573, 0x74656462);

/** Computes `a += b; b = rotate_left(b, bits) ^ a` on the words at these offsets. */
function mix(a: number, b: number, bits: number): void {
  const [low, high] = [v[b], v[b + 1]];
  const sum = (v[a] >>> 0) + (low >>> 0);
  v[a] = sum;
  v[a + 1] += high + (sum > 0xffffffff ? 1 : 0);
  v[b] = ((low << bits) | (high >>> (32 - bits))) ^ v[a];
  v[b + 1] = ((high << bits) | (low >>> (32 - bits))) ^ v[a + 1];
}

function swapHalves(a: number): void {
  const low = v[a];
  v[a] = v[a + 1];
  v[a + 1] = low;
}

function round(): void {
  mix(0, 2, 13);
  swapHalves(0);
  mix(4, 6, 16);
  mix(0, 6, 21);
  mix(4, 2, 17);
  swapHalves(4);
}

/** The low 32 bits of the hash of `length` bytes at `start`. */
export function siphash13(bytes: Uint8Array, start: number, length: number): number {
  v.set(INITIAL);
  for (let at = 0; at <= length; at += 8) {
    let low = 0;
    let high = at + 8 > length ? length << 24 : 0;
    for (let index = 0; index < 8 && at + index < length; index++) {
      if (index < 4) low |= bytes[start + at + index] << (8 * index);
      else high |= bytes[start + at + index] << (8 * index - 32);
    }
    v[6] ^= low;
    v[7] ^= high;
    round();
    v[0] ^= low;
    v[1] ^= high;
  }
  v[4] ^= 0xff;
  for (let count = 0; count < 3; count++) round();
  return v[0] ^ v[2] ^ v[4] ^ v[6];
}
