//! Files.
#![allow(unused)]
use crate::host::Engine;
use rehearsal_sim::{effects::Effects, protocol::RecoveredRecord};
#[derive(Clone, Debug)]
pub(crate) struct Record;
pub(crate) struct Fs;
impl Fs {
    pub(crate) fn boot<P: Engine>(disk: &[RecoveredRecord<Record>], fx: &mut Effects<'_, P>) -> Fs {
        Fs
    }
    pub(crate) fn timer<P: Engine>(&mut self, id: u64, fx: &mut Effects<'_, P>) {}
    pub(crate) fn write_failed<P: Engine>(&mut self, lost: u64, fx: &mut Effects<'_, P>) {}
    pub(crate) fn flush<P: Engine>(&mut self, fx: &mut Effects<'_, P>) {}
    pub(crate) fn page_cache(&self) -> Vec<Record> {
        Vec::new()
    }
}
