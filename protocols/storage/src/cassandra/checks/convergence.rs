//! Tracks every replica's rows, to check repairs and to count the rows that differ at the end.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::invariant::{
    Cluster, EventRef, Evidence, InvariantViolation, Monitor, ObservedEvent,
};

use super::{Event, Key, KeyMap, NodeId, Row, Rows, violation};

struct Session {
    id: u64,
    initiator: NodeId,
    positions: [NodeId; 2],
    /// The merge of both replicas' rows when the repair began.
    expected: Rows,
    started: EventRef,
}

pub(super) struct Convergence {
    cluster: Cluster,
    /// For each key, the ring position, row and latest write of each replica.
    keys: KeyMap<Vec<(NodeId, Row, EventRef)>>,
    /// The ring position of each server.
    positions: Vec<NodeId>,
    /// Whether the data at each ring position is unreadable.
    is_damaged: Vec<bool>,
    /// The latest repair of each initiator.
    sessions: Vec<Session>,
    examined: u64,
    cited: Vec<EventRef>,
}

impl Convergence {
    pub(super) fn new(cluster: &Cluster) -> Convergence {
        Convergence {
            cluster: cluster.clone(),
            keys: KeyMap::default(),
            positions: (0..).map(NodeId).take(cluster.voters).collect(),
            is_damaged: vec![false; cluster.voters],
            sessions: Vec::new(),
            examined: 0,
            cited: Vec::new(),
        }
    }

    fn store(&mut self, position: NodeId, key: Key, row: &Row, event: EventRef) {
        if let Some(replica) = self.keys.entry(key).iter_mut().find(|(at, ..)| *at == position) {
            (replica.1, replica.2) = (row.clone(), event);
        }
    }

    fn recover(&mut self, position: NodeId, rows: &Rows, event: EventRef) {
        self.is_damaged[position.index()] = false;
        self.sessions.retain(|session| !session.positions.contains(&position));
        for (_, replicas) in self.keys.iter_mut() {
            replicas
                .iter_mut()
                .filter(|(at, ..)| *at == position)
                .for_each(|(_, row, _)| *row = Row::Empty);
        }
        for (key, row) in rows {
            self.store(position, *key, row, event);
        }
    }

    fn start_repair(&mut self, id: u64, note: &ObservedEvent<'_, Event>, positions: [NodeId; 2]) {
        let (initiator, started) = (note.node, note.reference());
        let mut expected = Vec::new();
        for (key, replicas) in self.keys.iter() {
            let mut pair = replicas.iter().filter(|(at, ..)| positions.contains(at));
            if let (Some((_, first, _)), Some((_, second, _))) = (pair.next(), pair.next()) {
                let mut row = first.clone();
                row.merge(second);
                expected.push((*key, row));
            }
        }
        self.sessions.retain(|session| session.initiator != initiator);
        self.sessions.push(Session { id, initiator, positions, expected, started });
    }

    fn finish_repair(&mut self, session: &Session) -> Result<(), InvariantViolation> {
        for (key, expected) in &session.expected {
            self.examined += 1;
            let replicas = self.keys.entry(*key).iter();
            let pair = replicas.filter(|(at, ..)| session.positions.contains(at));
            for (position, row, _) in pair.clone() {
                if let Some(cell) = expected.cells().iter().find(|cell| row.lacks(cell)) {
                    self.cited = pair.map(|(.., write)| *write).chain([session.started]).collect();
                    let name = self.cluster.name(*position);
                    return violation(
                        *position,
                        format!("{name} lacks {cell:?} in {key:?} after a repair"),
                    );
                }
            }
        }
        Ok(())
    }
}

impl Monitor<Event> for Convergence {
    fn kinds(&self) -> &'static [&'static str] {
        &["Placed", "Stored", "Purged", "Recovered", "Damaged", "RepairStarted", "RepairFinished"]
    }

    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        let position = self.positions[note.node.index()];
        match *note.event {
            Event::Stored { key, ref row } => self.store(position, key, row, note.reference()),
            Event::Placed { key, ref replicas } if self.keys.entry(key).is_empty() => {
                *self.keys.entry(key) =
                    replicas.iter().map(|at| (*at, Row::Empty, EventRef::default())).collect();
            }
            Event::Purged { .. } => {
                self.sessions.retain(|session| !session.positions.contains(&position));
            }
            Event::Recovered { position, ref rows } => {
                self.positions[note.node.index()] = position;
                self.recover(position, rows, note.reference());
            }
            Event::Damaged => self.is_damaged[position.index()] = true,
            Event::RepairStarted { id, peer } => self.start_repair(id, note, [position, peer]),
            Event::RepairFinished { id, initiator } => {
                let is_it = |session: &Session| (session.id, session.initiator) == (id, initiator);
                if let Some(index) = self.sessions.iter().position(is_it) {
                    let session = self.sessions.swap_remove(index);
                    return self.finish_repair(&session);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(self.examined, "compared rows"))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        let divergent = self.keys.iter().filter(|(_, replicas)| {
            let readable = replicas.iter().filter(|(at, ..)| !self.is_damaged[at.index()]);
            let mut rows = readable.map(|(_, row, _)| row.without_tombstones());
            rows.next().is_some_and(|first| rows.any(|row| row != first))
        });
        run.set_metric("divergent_rows", divergent.count() as u64);
        let mut replicas = self.keys.iter().flat_map(|(_, replicas)| replicas);
        if replicas.all(|(_, row, _)| row.cells().is_empty()) {
            run.unchecked(&["divergent_rows"], "no replica has a row");
        }
        Ok(())
    }

    fn cited_events(&self) -> Vec<EventRef> {
        self.cited.clone()
    }
}
