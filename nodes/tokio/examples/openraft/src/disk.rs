//! The file format, which is one checksummed JSON value per line, and atomic replacement.

use std::io::{self, ErrorKind};

use rehearsal_tokio::fs::{self, File};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::AsyncWriteExt;

use crate::Mistake;

pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
    let json = serde_json::to_string(value).expect("the value has only plain data");
    format!("{json} {:08x}\n", crc32fast::hash(json.as_bytes())).into_bytes()
}

/// Decodes a line without looking at its last byte, which is normally the newline.
pub(crate) fn decode<T: DeserializeOwned>(line: &[u8]) -> io::Result<T> {
    let (json, trailer) = line.split_at(line.len().saturating_sub(10));
    if !trailer.starts_with(format!(" {:08x}", crc32fast::hash(json)).as_bytes()) {
        return Err(io::Error::new(ErrorKind::InvalidData, "wrong checksum"));
    }
    Ok(serde_json::from_slice(json)?)
}

/// Reads a file, unless it does not exist.
pub(crate) async fn read(path: &str) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Replaces a file atomically and durably, and returns it for appending.
pub(crate) async fn replace(path: &str, data: &[u8], mistake: Option<Mistake>) -> io::Result<File> {
    let temporary = format!("{path}.tmp");
    let mut file = File::create(&temporary).await?;
    file.write_all(data).await?;
    file.flush().await?;
    if mistake != Some(Mistake::RenameBeforeSync) {
        file.sync_all().await?;
    }
    fs::rename(&temporary, path).await?;
    if mistake != Some(Mistake::DirectoryNotSynced) {
        File::open(".").await?.sync_all().await?;
    }
    Ok(file)
}
