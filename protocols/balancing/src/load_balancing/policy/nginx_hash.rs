//! nginx's `hash $request_uri`, with or without `consistent`.
//!
//! An unavailable backend stays in the table, and its keys are hashed again. After 21 attempts,
//! nginx falls back to round robin.

use rehearsal_protocols_common::hashing::Server;
use rehearsal_protocols_common::hashing::nginx::{Remainders, Ring, Turns};

use super::super::options::Options;
use super::hash::{Uri, servers};
use super::{Ask, View};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct NginxHash {
    servers: Vec<Server>,
    table: Table,
    fallback: Turns,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Table {
    Modulo(Remainders),
    Ring(Ring),
}

impl NginxHash {
    pub(super) fn new(view: &View, is_consistent: bool, options: &Options) -> NginxHash {
        let mut servers = servers(view);
        servers.iter_mut().for_each(|server| server.present = true);
        let table = if is_consistent {
            let addresses: Vec<_> = (0..servers.len()).map(|n| options.address(n)).collect();
            let named: Vec<_> = addresses.iter().map(String::as_str).zip(servers.clone()).collect();
            Table::Ring(Ring::new(&named))
        } else {
            Table::Modulo(Remainders::new(&servers))
        };
        NginxHash { fallback: Turns::new(servers.len()), servers, table }
    }

    pub(super) fn pick(&mut self, view: &View, ask: &Ask<'_>) -> Option<usize> {
        let uri = Uri::of(ask.key);
        let fits =
            &mut |n: usize| view.members()[n].is_usable && view.has_room(n) && !ask.avoids(n);
        let hashed = match &self.table {
            Table::Modulo(table) => table.hash(uri.bytes(), fits),
            Table::Ring(ring) => ring.attempt(Ring::key_hash(uri.bytes()), fits),
        };
        hashed.or_else(|| self.fallback.next(&self.servers, fits))
    }
}
