//! The ring of consistent hashing, with virtual nodes.
//!
//! Servers and keys are hashed to points of one circle, and a key belongs to the first server at or after
//! its point, clockwise (Karger et al., *Consistent Hashing and Random Trees*, STOC 1997, section 4; with
//! a server's keys on the next one, as in Chord, SIGCOMM 2001, section 4). When a server leaves, its arcs
//! fall to whoever comes next, and nothing else moves.
//!
//! ```text
//!           b          key k belongs to c, the next clockwise;
//!       k .---. a      without c, to a.
//!        (     )
//!       c `---' b      An arc's length varies as much as its mean: with one point a server, one of ten
//!           a          has three times its share. More points (virtual nodes) make the shares even.
//! ```
//!
//! With v points on each of n servers a share has the Beta distribution (v, (n - 1) v): its deviation is
//! sqrt((n - 1) / (n v + 1)) of the mean.

use super::{Placement, Server};
use crate::digest;

/// Points on a circle, sorted, each with the position of its server.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Circle<Point>(Vec<(Point, usize)>);

impl<Point: Copy + Ord> Circle<Point> {
    /// Of points that coincide, the one that was given first comes first.
    pub(super) fn new(mut points: Vec<(Point, usize)>) -> Circle<Point> {
        points.sort_by_key(|(point, _)| *point);
        Circle(points)
    }

    /// Keeps one point, the first, of those that coincide.
    pub(super) fn distinct(mut self) -> Circle<Point> {
        self.0.dedup_by_key(|(point, _)| *point);
        self
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn get(&self, index: usize) -> (Point, usize) {
        self.0[index]
    }

    /// The index of the first point at or after `hash`, clockwise. There must be one.
    pub(super) fn at_or_after(&self, hash: Point) -> usize {
        self.0.partition_point(|(point, _)| *point < hash) % self.len()
    }

    /// Goes around once from the point with this index, to the first server that fits.
    pub(super) fn walk(&self, from: usize, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        let servers = self.0[from..].iter().chain(&self.0[..from]);
        servers.map(|(_, server)| *server).find(|server| fits(*server))
    }
}

/// A ring of 2^64 places.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Ring(Circle<u64>);

impl Ring {
    /// Puts so many points on it for each unit of a server's weight. Where they are depends on the
    /// server's id alone.
    #[must_use]
    pub fn new(servers: &[Server], virtual_nodes: u32) -> Ring {
        let mut points = Vec::new();
        for (position, server) in servers.iter().enumerate() {
            let count = u64::from(server.present_weight()) * u64::from(virtual_nodes);
            let point = |number| (digest::of(&[u64::from(server.id), number]), position);
            points.extend((0..count).map(point));
        }
        Ring(Circle::new(points))
    }

    /// How much of the circle belongs to each of so many servers, in 2^64ths: what their shares tend to
    /// with many keys.
    #[must_use]
    pub fn arcs(&self, servers: usize) -> Vec<u128> {
        let mut arcs = vec![0; servers];
        for index in 0..self.0.len() {
            let (point, server) = self.0.get(index);
            let before = index.checked_sub(1).unwrap_or(self.0.len() - 1);
            let arc = point.wrapping_sub(self.0.get(before).0);
            // A single point has the whole circle.
            arcs[server] += if self.0.len() == 1 { 1 << 64 } else { u128::from(arc) };
        }
        arcs
    }
}

impl Placement for Ring {
    fn find(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        if self.0.len() == 0 {
            return None;
        }
        self.0.walk(self.0.at_or_after(hash), fits)
    }
}
