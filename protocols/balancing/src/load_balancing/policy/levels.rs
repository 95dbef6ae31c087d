//! Backends by their load: the least is found at once, however many there are.

use super::view::View;
use super::{Ask, Pick};

/// Join the shortest queue: the backend with the least load, and chance among equals.
///
/// With one balancer that knows every queue it is the best that can be done without knowing how long
/// requests take (Winston 1977). With reports for a load it takes all requests until the next report
/// to the backend that looked best in the last.
///
/// Backends lie on levels, one for each load, so that a pick and a change cost the same for ten and for
/// ten thousand.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ShortestQueue {
    levels: Vec<Vec<u32>>,
    /// Each backend's level and its place there; none while it is not usable.
    places: Vec<Option<(u32, u32)>>,
    /// No level below this one has anybody.
    lowest: usize,
}

/// Loads above this one are taken for equal: that many requests at one backend are a disaster of
/// another kind.
const HIGHEST: u32 = 1 << 20;

impl ShortestQueue {
    pub(super) fn new(view: &View) -> ShortestQueue {
        let places = vec![None; view.members().len()];
        let mut policy = ShortestQueue { levels: Vec::new(), places, lowest: 0 };
        for number in 0..view.members().len() {
            policy.standing_changed(view, number);
        }
        policy
    }

    fn put(&mut self, number: usize, level: Option<u32>) {
        if let Some((level, place)) = self.places[number].take() {
            let level = &mut self.levels[level as usize];
            level.swap_remove(place as usize);
            if let Some(moved) = level.get(place as usize) {
                let (_, its) = self.places[*moved as usize].as_mut().expect("it is on a level");
                *its = place;
            }
        }
        let Some(level) = level.map(|level| level.min(HIGHEST)) else { return };
        let place = level as usize;
        if self.levels.len() <= place {
            self.levels.resize(place + 1, Vec::new());
        }
        self.places[number] = Some((level, self.levels[place].len() as u32));
        self.levels[place].push(number as u32);
        self.lowest = self.lowest.min(place);
    }
}

impl Pick for ShortestQueue {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        while self.levels.get(self.lowest).is_some_and(Vec::is_empty) {
            self.lowest += 1;
        }
        for level in self.levels.iter().skip(self.lowest).filter(|level| !level.is_empty()) {
            let from = ask.draw(level.len());
            let in_turn = level[from..].iter().chain(&level[..from]).map(|number| *number as usize);
            let mut can_take =
                in_turn.filter(|number| view.has_room(*number) && !ask.avoids(*number));
            if let Some(number) = can_take.next() {
                return Some(number);
            }
        }
        None
    }

    fn load_changed(&mut self, view: &View, number: usize) {
        if self.places[number].is_some() {
            self.put(number, Some(view.load(number)));
        }
    }

    fn standing_changed(&mut self, view: &View, number: usize) {
        let level = view.members()[number].is_usable.then(|| view.load(number));
        self.put(number, level);
    }
}
