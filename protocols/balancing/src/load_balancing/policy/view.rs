//! What a balancer knows of its backends: its own books, and perhaps what they reported.

use rehearsal_sim::prefetch;

/// Weights are counted in sixteenths, so that a backend that warms up can have a part of its weight
/// (`BE_WEIGHT_SCALE` in HAProxy).
pub const SCALE: u32 = 16;

/// The heaviest weight, in whole units (HAProxy's `weight`, 0 to 256).
pub const HEAVIEST: u32 = 256;

/// What hardly changes of one backend, as a balancer sees it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Member {
    /// The weight that was configured, in whole units.
    pub share: u16,
    /// The weight that counts now, in sixteenths: less than the share while it warms up.
    pub weight: u16,
    /// Whether it may get new requests: it is up, does not drain, and has a weight.
    pub is_usable: bool,
}

/// All backends, as a balancer sees them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct View {
    members: Vec<Member>,
    /// How many requests of this balancer each has. A hundred balancers have a hundred thousand of these, and
    /// look at two or three of them for a request: there is nothing else beside them.
    loads: Vec<u32>,
    /// The most that each may have.
    most: u32,
    /// Whether all weigh the same, as far as that is known without looking at them.
    are_equal: bool,
    /// Those that are usable, in no order, and where each stands there.
    usable: Vec<u32>,
    places: Vec<u32>,
    /// Whether all were usable from the beginning on: then each stands at the place of its number.
    are_in_order: bool,
    /// How many requests each said it has, from all balancers together, where loads are that.
    reported: Option<Vec<u32>>,
    /// How many requests all of them have.
    in_flight: u32,
}

impl View {
    /// Backends of these weights, all of them usable, with room for `most` requests each.
    pub fn new(shares: impl IntoIterator<Item = u32>, most: u32, by_reports: bool) -> View {
        let member = |share: u32| Member {
            share: small(share),
            weight: small(share * SCALE),
            is_usable: share > 0,
        };
        let members: Vec<Member> = shares.into_iter().map(member).collect();
        let count = members.len();
        let mut view = View {
            loads: vec![0; count],
            most,
            are_equal: members.iter().all(|member| member.weight == members[0].weight),
            are_in_order: members.iter().all(|member| member.is_usable),
            members,
            usable: Vec::new(),
            places: vec![0; count],
            reported: by_reports.then(|| vec![0; count]),
            in_flight: 0,
        };
        for (number, member) in (0..).zip(&view.members) {
            if member.is_usable {
                view.places[number as usize] = view.usable.len() as u32;
                view.usable.push(number);
            }
        }
        view
    }

    /// Fetches how many requests a backend has.
    #[inline]
    pub fn prefetch(&self, member: usize) {
        prefetch::element(&self.loads, member);
    }

    /// Every backend, in order.
    pub fn members(&self) -> &[Member] {
        &self.members
    }

    /// Those that may get requests, in no order.
    pub fn usable(&self) -> &[u32] {
        &self.usable
    }

    /// The one at a place among those that may get requests.
    #[inline]
    pub fn usable_at(&self, place: usize) -> usize {
        if self.are_in_order { place } else { self.usable[place] as usize }
    }

    /// How loaded a backend is, as far as this balancer knows: what policies compare.
    pub fn load(&self, member: usize) -> u32 {
        match &self.reported {
            Some(reported) => reported[member],
            None => self.loads[member],
        }
    }

    /// Whether one backend has less to do for its weight than another, as far as this balancer knows.
    #[inline]
    pub fn has_less(&self, one: usize, other: usize) -> bool {
        let [load, others] = [one, other].map(|member| self.load(member));
        if self.are_equal {
            return load < others;
        }
        let [weight, its] = [one, other].map(|member| u64::from(self.members[member].weight));
        u64::from(load) * its < u64::from(others) * weight
    }

    /// How many requests of this balancer a backend has.
    #[inline]
    pub fn carried(&self, member: usize) -> u32 {
        self.loads[member]
    }

    /// The most requests of this balancer that any backend may have.
    pub fn most(&self) -> u32 {
        self.most
    }

    /// How many requests of this balancer all backends have together.
    pub fn in_flight(&self) -> u32 {
        self.in_flight
    }

    /// Whether a backend can take one more.
    pub fn has_room(&self, member: usize) -> bool {
        self.most == u32::MAX || self.loads[member] < self.most
    }

    /// A request goes to a backend, or one that was there has ended.
    pub fn carries(&mut self, member: usize, in_flight: u32) {
        let before = std::mem::replace(&mut self.loads[member], in_flight);
        self.in_flight = self.in_flight - before + in_flight;
    }

    /// A backend said how many requests it has.
    pub fn reports(&mut self, member: usize, load: u32) {
        self.reported.iter_mut().for_each(|reported| reported[member] = load);
    }

    /// A backend counts for less, or for more.
    pub fn weighs(&mut self, member: usize, weight: u32) {
        self.members[member].weight = small(weight);
        self.are_equal = false;
    }

    /// A backend may get requests from now on, or none any more.
    pub fn admits(&mut self, member: usize, is_usable: bool) {
        if self.members[member].is_usable == is_usable {
            return;
        }
        self.members[member].is_usable = is_usable;
        self.are_in_order = false;
        if is_usable {
            self.places[member] = self.usable.len() as u32;
            self.usable.push(member as u32);
            return;
        }
        let place = self.places[member] as usize;
        self.usable.swap_remove(place);
        if let Some(moved) = self.usable.get(place) {
            self.places[*moved as usize] = place as u32;
        }
    }
}

fn small(weight: u32) -> u16 {
    u16::try_from(weight).expect("weights are at most 256 whole units")
}
