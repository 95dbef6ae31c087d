//! openraft's log store: a write-ahead log in one file, with a copy in memory.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::sync::Arc;

use openraft::RaftLogReader;
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::type_config::alias::{EntryOf, LogIdOf, VoteOf};
use rehearsal_tokio::fs::File;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::sync::Mutex;

use crate::{Mistake, Types, disk};

const PATH: &str = "log";

#[derive(Serialize, Deserialize)]
enum Line {
    Vote(VoteOf<Types>),
    Entry(EntryOf<Types>),
    /// Removes the entries from this index on.
    Truncate(u64),
    Purge(LogIdOf<Types>),
}

#[derive(Default)]
struct Contents {
    vote: Option<VoteOf<Types>>,
    purged: Option<LogIdOf<Types>>,
    entries: BTreeMap<u64, EntryOf<Types>>,
}

impl Contents {
    fn apply(&mut self, line: Line) {
        match line {
            Line::Vote(vote) => self.vote = Some(vote),
            Line::Entry(entry) => _ = self.entries.insert(entry.log_id.index, entry),
            Line::Truncate(index) => _ = self.entries.split_off(&index),
            Line::Purge(last) => {
                self.entries = self.entries.split_off(&(last.index + 1));
                self.purged = Some(last);
            }
        }
    }

    /// The shortest log with these contents.
    fn encode(&self) -> Vec<u8> {
        let head = self.vote.map(Line::Vote).into_iter().chain(self.purged.map(Line::Purge));
        let lines = head.chain(self.entries.values().cloned().map(Line::Entry));
        lines.flat_map(|line| disk::encode(&line)).collect()
    }
}

#[derive(Clone)]
pub(crate) struct Reader(Arc<Mutex<Contents>>);

impl RaftLogReader<Types> for Reader {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        Ok(self.0.lock().await.entries.range(range).map(|(_, entry)| entry.clone()).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.0.lock().await.vote)
    }
}

pub(crate) struct Log {
    contents: Arc<Mutex<Contents>>,
    file: File,
    mistake: Option<Mistake>,
}

impl Log {
    /// Recovers the log. A corrupt line may have been acknowledged, so it is an error.
    pub(crate) async fn open(mistake: Option<Mistake>) -> io::Result<Log> {
        let mut contents = Contents::default();
        let data = disk::read(PATH).await?.unwrap_or_default();
        for line in data.split_inclusive(|byte| *byte == b'\n') {
            match disk::decode(line) {
                Ok(line) => contents.apply(line),
                Err(error) if line.ends_with(b"\n") => return Err(error),
                Err(_torn) => break,
            }
        }
        // This drops a torn line, and syncs what a killed process left in the page cache.
        let file = disk::replace(PATH, &contents.encode(), mistake).await?;
        Ok(Log { contents: Arc::new(Mutex::new(contents)), file, mistake })
    }

    async fn write(&mut self, line: Line) -> io::Result<()> {
        self.file.write_all(&disk::encode(&line)).await?;
        self.contents.lock().await.apply(line);
        self.file.flush().await
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Reader;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let Contents { purged, entries, .. } = &*self.contents.lock().await;
        let last_log_id = entries.values().next_back().map(|entry| entry.log_id).or(*purged);
        Ok(LogState { last_purged_log_id: *purged, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Reader {
        Reader(Arc::clone(&self.contents))
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        self.write(Line::Vote(*vote)).await?;
        if self.mistake == Some(Mistake::VoteNotSynced) {
            return Ok(());
        }
        self.file.sync_data().await
    }

    async fn append<I>(&mut self, entries: I, flushed: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>> + Send,
        I::IntoIter: Send,
    {
        for entry in entries {
            self.write(Line::Entry(entry)).await?;
        }
        if self.mistake == Some(Mistake::AckBeforeSync) {
            let file = self.file.try_clone().await?;
            tokio::spawn(async move { file.sync_data().await });
        } else {
            self.file.sync_data().await?;
        }
        flushed.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        self.write(Line::Truncate(last.map_or(0, |last| last.index + 1))).await?;
        self.file.sync_data().await
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> io::Result<()> {
        self.contents.lock().await.apply(Line::Purge(last));
        let data = self.contents.lock().await.encode();
        self.file = disk::replace(PATH, &data, self.mistake).await?;
        Ok(())
    }
}
