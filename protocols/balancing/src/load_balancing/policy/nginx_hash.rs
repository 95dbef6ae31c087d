//! nginx's `hash $request_uri`, with or without `consistent`.
//!
//! An unavailable backend stays in the table, and a key that maps to it is hashed again. If 21
//! attempts find no available backend, nginx falls back to round robin.

use rehearsal_protocols_common::hashing::Server;
use rehearsal_protocols_common::hashing::nginx::{Ring, SmoothRoundRobin, WeightedModulo};

use super::super::options::Options;
use super::hash::{Uri, servers};
use super::{PickContext, Pool};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct NginxHash {
    servers: Vec<Server>,
    table: Table,
    fallback: SmoothRoundRobin,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Table {
    Modulo(WeightedModulo),
    Ring(Ring),
}

impl NginxHash {
    pub(super) fn new(pool: &Pool, is_consistent: bool, options: &Options) -> NginxHash {
        let mut servers = servers(pool);
        for server in &mut servers {
            server.present = true;
        }
        let table = if is_consistent {
            let addresses: Vec<_> = (0..servers.len()).map(|n| options.address(n)).collect();
            let named: Vec<_> = addresses.iter().map(String::as_str).zip(servers.clone()).collect();
            Table::Ring(Ring::new(&named))
        } else {
            Table::Modulo(WeightedModulo::new(&servers))
        };
        NginxHash { fallback: SmoothRoundRobin::new(servers.len()), servers, table }
    }

    pub(super) fn pick(&mut self, pool: &Pool, ctx: &PickContext<'_>) -> Option<usize> {
        let uri = Uri::of(ctx.key);
        let fits =
            &mut |n: usize| pool.members()[n].is_usable && pool.has_room(n) && !ctx.has_tried(n);
        let hashed = match &self.table {
            Table::Modulo(table) => table.hash(uri.bytes(), fits),
            Table::Ring(ring) => ring.attempt(Ring::key_hash(uri.bytes()), fits),
        };
        hashed.or_else(|| self.fallback.next(&self.servers, fits))
    }
}
