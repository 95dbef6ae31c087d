//! Reads the files of measurements that a scenario refers to. `docs/guides/input-files.md` describes
//! the limits and the CSV dialects.

pub(crate) mod column;
pub(crate) mod numbers;
pub(crate) mod rows;

use crate::files::{self, OpenedFile, Origin};
use crate::report::Finding;
use crate::source::Site;
use crate::{diagnose, text};

pub(crate) const MAX_LINES: usize = 2_000_000;
pub(crate) const MAX_TITLE_ROWS: usize = 100;
const MAX_LINE_MIB: usize = 4;
const MAX_BYTES: u64 = 128 << 20;
/// The magic numbers of zip (xlsx and ods), xls and gzip files.
const BINARY_SIGNATURES: [&[u8]; 3] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0", b"\x1f\x8b"];

/// Opens and decodes the file `name`, which the scenario at `origin` refers to at `site`. It may have
/// a header and `limit` more lines.
pub(crate) fn open(
    origin: &Origin,
    name: &str,
    site: &Site,
    limit: usize,
) -> Result<(OpenedFile, String), Finding> {
    let found = files::open_relative(origin, name, site, MAX_BYTES)?;
    let unreadable = |cause: &str| diagnose::unreadable(Some(site.clone()), name, cause);
    let text = text::decode_lossy(&found.bytes).map_err(|error| unreadable(&error.to_string()))?;
    if BINARY_SIGNATURES.iter().any(|signature| found.bytes.starts_with(signature)) {
        return Err(unreadable("it is a workbook or an archive; save it as CSV"));
    }
    let lines = text.as_bytes().split(|byte| matches!(byte, b'\n' | b'\r'));
    for (index, line) in lines.filter(|line| !line.is_empty()).enumerate() {
        if index > limit {
            return Err(diagnose::too_many_lines(site.clone(), limit, limit < MAX_LINES));
        }
        if line.len() > MAX_LINE_MIB << 20 {
            return Err(unreadable(&format!("a line exceeds the limit of {MAX_LINE_MIB} MiB")));
        }
    }
    Ok((found, text))
}
