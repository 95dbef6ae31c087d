//! Which server a key belongs to: hash functions and placements, as products and papers have them.
//!
//! The problem: many clients, who do not talk to each other, have to send the same key to the same
//! server, and when a server comes or goes, most keys should stay where they are. The idea of all of it is
//! to compute the place instead of looking it up:
//!
//! ```text
//!   key --function--> hash --placement--> server, and if that one does not fit, the next, ...
//! ```
//!
//! [`functions`] has the first arrow. The second is a [`Placement`], one file for each:
//!
//! | | moves when a server leaves | weights | used by |
//! |---|---|---|---|
//! | [`modulo`] | almost everything | yes | HAProxy `map-based` |
//! | [`ring`] | the leaver's keys only | by points | Chord, Dynamo, Cassandra |
//! | [`haproxy`] | the leaver's keys only | by points | HAProxy `consistent`, `random` |
//! | [`nginx`] | `consistent`: the leaver's keys only | by points | nginx `hash`, `ip_hash` |
//! | [`ketama`] | little more than the leaver's keys | by points | memcached's clients |
//! | [`jump`] | the leaver's keys only | by buckets | sharded stores |
//! | [`rendezvous`] | the leaver's keys only | exact | caches, replicas |
//! | [`maglev`] | little more than the leaver's keys | by turns | packet load balancers |
//!
//! [`bounded`] puts a limit to what a server takes, on any of them, [`choices`] lets a key choose among
//! several, and [`wrong`] holds what is sometimes
//! taught under the name of consistent hashing and is not.
//!
//! Everything here is a pure function of its arguments, in integers, and equal on every machine.

pub mod bounded;
pub mod choices;
pub mod functions;
pub mod haproxy;
pub mod jump;
pub mod ketama;
pub mod maglev;
pub mod modulo;
pub mod nginx;
pub mod rendezvous;
pub mod ring;
pub mod wrong;

#[cfg(test)]
mod tests;

/// A server as placements see it. Servers are told apart by their position in the list that a placement
/// is made of, so that one that is absent keeps its position.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Server {
    /// The number that placements on rings of their own hash: unique, and the same for ever. HAProxy's
    /// `id`.
    pub id: u32,
    /// Its share is its weight among the weights of all that are present. 0 takes no keys.
    pub weight: u32,
    /// Whether it may have keys now.
    pub present: bool,
}

impl Server {
    /// A server that is present.
    #[must_use]
    pub fn new(id: u32, weight: u32) -> Server {
        Server { id, weight, present: true }
    }

    /// So many equal servers, with the ids 1, 2, ...
    #[must_use]
    pub fn equals(count: u32) -> Vec<Server> {
        (1..=count).map(|id| Server::new(id, 1)).collect()
    }

    /// What it counts for now.
    fn present_weight(&self) -> u32 {
        if self.present { self.weight } else { 0 }
    }
}

/// The place of every key.
pub trait Placement {
    /// The candidates for a key in the order in which they are tried: the position of the first server
    /// that fits. Servers may be asked more than once. `None` if no server fits, or none is present.
    ///
    /// Placements with 32 bits use the lower half of the hash.
    fn find(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize>;

    /// The server that a key belongs to: there is one for every key when any server is present.
    fn owner(&self, hash: u64) -> Option<usize> {
        self.find(hash, &mut |_| true)
    }

    /// The first `count` different candidates: the owner, and where replicas go or who comes next.
    fn candidates(&self, hash: u64, count: usize) -> Vec<usize> {
        let mut found = Vec::with_capacity(count);
        if count > 0 {
            self.find(hash, &mut |server| {
                if !found.contains(&server) {
                    found.push(server);
                }
                found.len() == count
            });
        }
        found
    }
}

/// The lower half of a hash.
fn low(hash: u64) -> u32 {
    u32::try_from(hash & 0xffff_ffff).unwrap_or_default()
}
