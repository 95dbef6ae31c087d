//! Variable-length encoding and compression of replay data.

use std::io::Write as _;

use flate2::Compression;
use flate2::write::DeflateEncoder;

/// Seven bits a byte, the lowest first; all but the last byte have the eighth set.
#[inline(always)]
pub(super) fn put_unsigned(out: &mut Vec<u8>, number: u64) {
    if number < 0x80 { out.push(number.to_le_bytes()[0]) } else { put_long(out, number) }
}

fn put_long(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

/// Small numbers of either sign stay short: 0, -1, 1, -2, ... are 0, 1, 2, 3, ...
#[inline(always)]
pub(super) fn put_signed(out: &mut Vec<u8>, number: i64) {
    put_unsigned(out, ((number << 1) ^ (number >> 63)).cast_unsigned());
}

/// Bytes behind their count.
pub(super) fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_unsigned(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// A text behind the count of its bytes.
pub(super) fn put_text(out: &mut Vec<u8>, text: &str) {
    put_bytes(out, text.as_bytes());
}

/// Packs bytes by the method of RFC 1951, without a header.
pub(super) fn deflate(bytes: &[u8]) -> Vec<u8> {
    // The best level saves a sixth of the size, and takes twenty times as long.
    let mut packed = DeflateEncoder::new(Vec::new(), Compression::fast());
    packed.write_all(bytes).expect("memory takes bytes");
    packed.finish().expect("memory takes bytes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_short_where_they_are_small() {
        let signed = |number| {
            let mut out = Vec::new();
            put_signed(&mut out, number);
            out
        };
        assert_eq!([signed(0), signed(-1), signed(1), signed(-64)], [[0], [1], [2], [127]]);
        assert_eq!(signed(64), [0x80, 1]);
        assert_eq!(signed(i64::MIN).len(), 10);
    }
}
