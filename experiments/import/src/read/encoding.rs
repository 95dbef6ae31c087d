//! Turns a file into a stream of UTF-8: it may be compressed, or UTF-16 as PowerShell writes it.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read};

use flate2::bufread::MultiGzDecoder;

/// Reads a UTF-16 code unit in one byte order.
type CodeUnit = fn([u8; 2]) -> u16;

type Stream<'a> = BufReader<Box<dyn Read + 'a>>;

pub(super) fn decode<'a>(input: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let mut stream: Stream<'a> = BufReader::new(Box::new(input));
    if stream.fill_buf()?.starts_with(b"\x1f\x8b") {
        stream = BufReader::new(Box::new(MultiGzDecoder::new(stream)));
    }
    let (mark, unit): (usize, Option<CodeUnit>) = match stream.fill_buf()? {
        [0xef, 0xbb, 0xbf, ..] => (3, None),
        [0xff, 0xfe, ..] => (2, Some(u16::from_le_bytes)),
        [0xfe, 0xff, ..] => (2, Some(u16::from_be_bytes)),
        [b'[' | b'{', 0, ..] => (0, Some(u16::from_le_bytes)),
        [0, b'[' | b'{', ..] => (0, Some(u16::from_be_bytes)),
        head if head.iter().take(64).any(|byte| *byte < b'\t' || (0xe..0x20).contains(byte)) => {
            return Err(io::Error::other("it is binary, such as Protobuf or ZIP, and not JSON"));
        }
        _ => (0, None),
    };
    stream.consume(mark);
    Ok(match unit {
        Some(unit) => Box::new(Utf16 { stream, unit, decoded: VecDeque::new() }),
        None => Box::new(stream),
    })
}

struct Utf16<'a> {
    stream: Stream<'a>,
    unit: fn([u8; 2]) -> u16,
    decoded: VecDeque<u8>,
}

impl Read for Utf16<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let units = std::iter::from_fn(|| {
            let mut pair = [0; 2];
            self.stream.read_exact(&mut pair).ok().map(|()| (self.unit)(pair))
        });
        let wanted = buffer.len().saturating_sub(self.decoded.len());
        for character in char::decode_utf16(units).take(wanted) {
            let character = character.map_err(|_| io::Error::other("invalid UTF-16"))?;
            self.decoded.extend(character.encode_utf8(&mut [0; 4]).as_bytes());
        }
        self.decoded.read(buffer)
    }
}
