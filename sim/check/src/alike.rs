//! Equal things, found by code that is compiled once and not for each type of thing.

use std::cmp::Ordering;

/// Puts the places of equal things together: the groups in the order of the things, the places of a
/// group ascending.
pub(super) fn alike(
    mut places: Vec<usize>,
    compare: &dyn Fn(usize, usize) -> Ordering,
) -> Vec<Vec<usize>> {
    places.sort_by(|a, b| compare(*a, *b).then(a.cmp(b)));
    places.chunk_by(|a, b| compare(*a, *b).is_eq()).map(<[usize]>::to_vec).collect()
}

#[cfg(test)]
mod tests {
    use super::alike;

    #[test]
    fn equal_things_are_found_in_their_order() {
        let things = ["b", "a", "c", "a", "b"];
        let places = vec![4, 0, 3, 1];
        let groups = alike(places, &|a, b| things[a].cmp(things[b]));
        assert_eq!(groups, [[1, 3], [0, 4]]);
        assert!(alike(Vec::new(), &|_, _| unreachable!("nothing to compare")).is_empty());
    }
}
