//! Names the file operations that a crash lost.

use std::collections::BTreeMap;
use std::sync::Arc;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::protocol::{Defect, NodeId};
use rehearsal_sim::record::{Health, StatusChange};

use super::{Fs, Record};
use crate::host::Engine;

/// A violation lists this many restarts, and this many operations of each.
const SHOWN: usize = 4;

#[derive(Default)]
pub(crate) struct Losses {
    /// All changes that each crashed process had made, whether durable or not.
    crashed: BTreeMap<NodeId, Vec<Record>>,
    /// The node, the incarnation and a description of each restart that lost some.
    notes: Vec<(NodeId, u64, String)>,
}

impl Losses {
    pub(crate) fn crash(&mut self, id: NodeId, fs: &Fs) {
        self.crashed.insert(id, [fs.log.clone(), fs.page_cache()].concat());
    }

    /// Compares the disk of a node that starts with the changes of its previous process.
    pub(crate) fn boot<P: Engine>(
        &mut self,
        id: NodeId,
        name: &str,
        fs: &Fs,
        fx: &mut Effects<'_, P>,
    ) {
        let Some(changes) = self.crashed.remove(&id) else { return };
        let is_kept = |change: &Record| {
            let on_disk = fs.log.iter().rfind(|one| Arc::ptr_eq(&one.change, &change.change));
            on_disk.is_some_and(|one| one.defect != Some(Defect::Torn))
        };
        // A tear from an earlier crash is not a loss of this one.
        let last_kept = changes.iter().rposition(|one| one.defect.is_some() || is_kept(one));
        let lost = &changes[last_kept.map_or(0, |last| last + 1)..];
        if lost.is_empty() {
            return;
        }
        let mut lines = Vec::from_iter(lost.iter().take(SHOWN).map(|one| format!("{one:?}")));
        lines.extend((lost.len() > SHOWN).then(|| format!("and {} more", lost.len() - SHOWN)));
        fx.log(format!("lost or torn: {}", lines.join("; ")).into());
        let (restart, lines) = (fx.incarnation(), lines.join("\n  "));
        let note =
            format!("\nnote: {name} lost these changes before restart {restart}:\n  {lines}");
        self.notes.push((id, restart, note));
    }

    /// The latest losses from crashes up to `until_ns`, each after a line break.
    pub(crate) fn notes(&self, changes: &[StatusChange], until_ns: u64) -> String {
        let crashes = |id: NodeId| {
            let own = changes.iter().filter(|one| one.node == id.0 && one.at_ns <= until_ns);
            own.filter(|one| one.health == Health::Down).count() as u64
        };
        let earlier = self.notes.iter().filter(|(id, restart, _)| *restart <= crashes(*id));
        let notes: Vec<_> = earlier.map(|(.., note)| note.as_str()).collect();
        notes[notes.len().saturating_sub(SHOWN)..].concat()
    }
}
