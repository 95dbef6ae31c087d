//! Independent random streams: one ChaCha8 sequence for each seed, purpose and owner.

use std::fmt;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use super::{Keyed, KeyedPurpose, Probability, Seed, scale, width};
use crate::time::{Span, SpanRange};

/// The use of a random [`Stream`]. Streams with different purposes are independent.
///
/// Stored seeds depend on the discriminants, so they must never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u32)]
pub enum Purpose {
    /// The delays of timers that are armed with a range. One stream per node.
    Timer = 1,
    /// A protocol's own random choices. One stream per node.
    Pick = 2,
    /// The arrival times of an open-loop workload.
    Arrival = 3,
    /// The kind of each operation.
    Mix = 4,
    /// The key of each operation.
    Key = 5,
    /// The think times of a closed-loop workload. One stream per user.
    Think = 6,
    /// Disk latencies. One stream per node.
    Disk = 7,
    /// The timing and targets of faults. One stream per fault occurrence.
    Fault = 8,
    /// Scenario generation: the fault types, sizes and limits of a swarm run.
    Swarm = 9,
    /// The random number that a service receives when it builds an operation.
    Ask = 10,
    /// Processing times. One stream per node.
    Processor = 20,
    /// Clock offset and drift. One stream per node.
    Clock = 21,
    /// Process start-up times. One stream per node.
    Start = 22,
    /// The up and down times of a crash loop. One stream per fault occurrence and node.
    Loop = 23,
    /// Which unsynced writes survive a crash. One stream per node.
    Remains = 32,
    /// Like `Timer`, for a protocol that embeds another one.
    OuterTimer = 33,
    /// Like `Pick`, for a protocol that embeds another one.
    OuterPick = 34,
    /// The duration and order of a workload's rate phases.
    Phase = 41,
    /// Whether each operation accesses a hot key.
    HotKey = 42,
    /// Request sizes.
    Size = 43,
}

/// A sequence of random numbers for one purpose and one owner.
///
/// The generator is created on first use, so an unused stream costs only a few words. Skipping a
/// number only increments a counter. Two streams are equal if they will produce the same numbers.
#[derive(Clone)]
pub struct Stream {
    seed: Seed,
    purpose: Purpose,
    owner: u32,
    /// The number of values that were skipped since the last one that was generated.
    skipped: u64,
    generator: Option<Box<Generator>>,
}

/// The size of the output buffer in bytes, which holds sixteen values.
const BUFFER_BYTES: usize = 128;

/// Skipping more values than this seeks in the cipher. Seeking discards both this buffer and the
/// cipher's, so it is slower for short distances.
const SEEK_THRESHOLD: u64 = 100;

/// A ChaCha8 generator with buffered output.
#[derive(Clone)]
struct Generator {
    /// The offset of the next value in `buffer`. It equals the buffer's length if the buffer is
    /// exhausted.
    next: usize,
    buffer: [u8; BUFFER_BYTES],
    cipher: ChaCha8Rng,
}

impl Generator {
    #[inline]
    fn next_u64(&mut self) -> u64 {
        if self.next == BUFFER_BYTES {
            self.refill();
        }
        let bytes = self.buffer[self.next..].first_chunk().expect("the buffer holds whole values");
        self.next += size_of::<u64>();
        u64::from_le_bytes(*bytes)
    }

    /// Skips `draws` values, by seeking if there are many and by consuming the buffer otherwise.
    fn advance(&mut self, mut draws: u64) {
        if draws > SEEK_THRESHOLD {
            let word = 2 * u128::from(self.drawn() + draws);
            self.cipher.set_word_pos(word);
            self.next = BUFFER_BYTES;
            return;
        }
        loop {
            let buffered = (BUFFER_BYTES - self.next) / size_of::<u64>();
            match usize::try_from(draws).expect("long distances are handled by seeking") {
                few if few <= buffered => {
                    self.next += few * size_of::<u64>();
                    return;
                }
                _ => draws -= buffered as u64,
            }
            self.refill();
        }
    }

    #[inline(never)]
    fn refill(&mut self) {
        self.cipher.fill_bytes(&mut self.buffer);
        self.next = 0;
    }

    /// Returns the number of values consumed so far, including skipped ones.
    fn drawn(&self) -> u64 {
        let words = u64::try_from(self.cipher.get_word_pos()).expect("no run consumes 2^63 values");
        words / 2 - ((BUFFER_BYTES - self.next) / size_of::<u64>()) as u64
    }
}

/// Pads the seed to a 256-bit cipher key, so that these streams differ from those of other programs
/// that seed ChaCha8 with a small number.
const KEY_PADDING: &[u8; 24] = b"rehearsal: named streams";

impl Stream {
    /// Creates the stream for `purpose` and `owner`, positioned at its start.
    pub const fn new(seed: Seed, purpose: Purpose, owner: u32) -> Stream {
        Stream { seed, purpose, owner, skipped: 0, generator: None }
    }

    /// Returns 64 uniform bits that depend only on the seed, the owner and `key`, and not on the
    /// position of the stream. They come from a link to a node that cannot exist.
    pub(crate) fn keyed(&self, key: u32) -> u64 {
        Keyed::new(self.seed).pair(KeyedPurpose::Delay, self.owner, u32::MAX, 0, key, 0)[0]
    }

    /// Returns the next 64 uniform bits.
    #[inline]
    pub fn next_u64(&mut self) -> u64 {
        match &mut self.generator {
            Some(generator) if self.skipped == 0 => generator.next_u64(),
            Some(_) => self.catch_up(),
            None => self.initialize(),
        }
    }

    /// Consumes the next value without generating it.
    #[inline]
    pub fn skip(&mut self) {
        self.skipped += 1;
    }

    /// Advances the generator past the skipped values and returns the next one.
    #[cold]
    fn catch_up(&mut self) -> u64 {
        let skipped = std::mem::take(&mut self.skipped);
        let generator = self.generator.as_mut().expect("the generator was created on first use");
        generator.advance(skipped);
        generator.next_u64()
    }

    /// Creates the generator and returns the next value. The seed forms the cipher key, and the
    /// purpose and owner form the nonce.
    #[cold]
    fn initialize(&mut self) -> u64 {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&self.seed.0.to_le_bytes());
        key[8..].copy_from_slice(KEY_PADDING);
        let mut cipher = ChaCha8Rng::from_seed(key);
        cipher.set_stream(u64::from(self.purpose as u32) << 32 | u64::from(self.owner));
        self.generator =
            Some(Box::new(Generator { next: BUFFER_BYTES, buffer: [0; BUFFER_BYTES], cipher }));
        self.catch_up()
    }

    /// Returns an exactly uniform number in `0..n`. Panics if `n` is zero.
    ///
    /// This uses multiplication with rejection sampling, which retries with a probability below
    /// n/2^64 (Lemire 2019, "Fast random integer generation in an interval").
    #[inline]
    pub fn below(&mut self, n: u64) -> u64 {
        assert!(n > 0, "there is no number below 0 to draw");
        loop {
            let draw = self.next_u64();
            let low = draw.wrapping_mul(n);
            if low >= n || low >= n.wrapping_neg() % n {
                return scale(draw, n);
            }
        }
    }

    /// Returns a uniform duration in `lo..hi`, or `lo` if the range is fixed.
    ///
    /// A fixed range also consumes one value, so the shrinker can replace a range with a constant
    /// without shifting later values.
    #[inline]
    pub fn span_in(&mut self, range: SpanRange) -> Span {
        match width(range) {
            0 | 1 => {
                self.skip();
                range.lo
            }
            width => Span(range.lo.0 + self.below(width)),
        }
    }

    /// Returns `true` with the given probability. Always consumes one value.
    #[inline]
    pub fn chance(&mut self, probability: Probability) -> bool {
        probability.hits(self.next_u64())
    }

    /// Shuffles `items` uniformly with the Fisher-Yates algorithm.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.index(last + 1));
        }
    }

    /// Returns a uniform index in `0..len`. Panics if `len` is zero.
    pub fn index(&mut self, len: usize) -> usize {
        usize::try_from(self.below(len as u64)).expect("the index is below a usize")
    }

    /// Returns the number of values consumed so far, including skipped ones.
    pub fn drawn(&self) -> u64 {
        self.generator.as_ref().map_or(0, |generator| generator.drawn()) + self.skipped
    }

    /// Returns the state that determines all future values.
    fn identity(&self) -> (Seed, Purpose, u32, u64) {
        (self.seed, self.purpose, self.owner, self.drawn())
    }
}

impl PartialEq for Stream {
    fn eq(&self, other: &Stream) -> bool {
        self.identity() == other.identity()
    }
}

impl Eq for Stream {}

impl fmt::Debug for Stream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stream")
            .field("seed", &self.seed)
            .field("purpose", &self.purpose)
            .field("owner", &self.owner)
            .field("drawn", &self.drawn())
            .finish()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn stream(purpose: Purpose, owner: u32) -> Stream {
        Stream::new(Seed(42), purpose, owner)
    }

    fn first(n: usize, mut stream: Stream) -> Vec<u64> {
        (0..n).map(|_| stream.next_u64()).collect()
    }

    #[test]
    fn the_first_draws_never_change() {
        assert_eq!(
            first(8, stream(Purpose::Timer, 0)),
            [
                4_300_275_212_509_499_169,
                7_452_928_588_967_641_802,
                11_444_729_209_227_822_225,
                298_097_088_176_188_839,
                899_444_917_823_805_623,
                13_069_512_420_487_339_737,
                7_974_421_463_650_996_534,
                11_900_753_571_933_726_225
            ]
        );
        assert_eq!(
            first(2, stream(Purpose::Swarm, u32::MAX)),
            [6_596_176_975_436_556_389, 14_384_878_909_652_026_040]
        );
    }

    #[test]
    fn purpose_numbers_never_change() {
        use Purpose::*;
        let all = [Timer, Pick, Arrival, Mix, Key, Think, Disk, Fault, Swarm, Ask];
        let numbers: Vec<u32> = all.into_iter().map(|purpose| purpose as u32).collect();
        assert_eq!(numbers, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    }

    #[test]
    fn seed_purpose_and_owner_each_select_a_different_stream() {
        let streams = [
            stream(Purpose::Timer, 1),
            stream(Purpose::Timer, 2),
            stream(Purpose::Pick, 1),
            Stream::new(Seed(43), Purpose::Timer, 1),
        ];
        for (i, one) in streams.iter().enumerate() {
            for other in &streams[..i] {
                let (a, b) = (first(64, one.clone()), first(64, other.clone()));
                assert!(a.iter().all(|draw| !b.contains(draw)), "{one:?} overlaps {other:?}");
            }
        }
    }

    #[test]
    fn streams_are_independent() {
        let alone = first(100, stream(Purpose::Pick, 3));
        let (mut pick, mut timer) = (stream(Purpose::Pick, 3), stream(Purpose::Timer, 3));
        let mixed: Vec<u64> = (0..100)
            .map(|i| {
                for _ in 0..i % 7 {
                    timer.next_u64();
                }
                pick.next_u64()
            })
            .collect();
        assert_eq!(alone, mixed);
    }

    #[test]
    fn a_clone_continues_from_the_same_position() {
        let mut original = stream(Purpose::Fault, 9);
        assert_eq!((original.drawn(), original.generator.is_none()), (0, true));
        for n in 1..200 {
            original.next_u64();
            assert_eq!(original.drawn(), n);
        }
        let mut copy = original.clone();
        assert_eq!(copy, original);
        assert_eq!(copy.next_u64(), original.next_u64());
        copy.next_u64();
        assert_ne!(copy, original);
        assert!(format!("{copy:?}").ends_with("purpose: Fault, owner: 9, drawn: 201 }"));
    }

    /// Skipping a value is equivalent to generating and discarding it, at any position and
    /// distance.
    #[test]
    fn skipping_is_equivalent_to_discarding() {
        let all = first(200, stream(Purpose::Timer, 3));
        let mut skipping = stream(Purpose::Timer, 3);
        for (nth, draw) in (0u64..).zip(&all) {
            assert_eq!(skipping.drawn(), nth);
            if nth % 7 < 3 || nth % 31 == 0 {
                skipping.skip();
            } else {
                assert_eq!(skipping.next_u64(), *draw);
            }
        }
        let all_of = first(3_000, stream(Purpose::Timer, 3));
        for far in [1, 15, 16, 17, 99, 100, 101, 1_000, 2_500] {
            let mut seeking = stream(Purpose::Timer, 3);
            assert_eq!(seeking.next_u64(), all_of[0]);
            (0..far).for_each(|_| seeking.skip());
            assert_eq!(seeking.next_u64(), all_of[far + 1]);
            assert_eq!(seeking.drawn(), far as u64 + 2);
        }
        let mut plain = stream(Purpose::Timer, 3);
        let mut skipped = plain.clone();
        plain.next_u64();
        skipped.skip();
        assert_eq!(plain, skipped);
        assert_eq!((plain.next_u64(), skipped.next_u64()), (all[1], all[1]));
    }

    /// Creates the bare cipher as a reference, without the stream's buffering and skipping.
    fn plain(seed: u64, purpose: Purpose, owner: u32) -> ChaCha8Rng {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&seed.to_le_bytes());
        key[8..].copy_from_slice(b"rehearsal: named streams");
        let mut cipher = ChaCha8Rng::from_seed(key);
        cipher.set_stream(u64::from(purpose as u32) << 32 | u64::from(owner));
        cipher
    }

    #[derive(Clone, Debug)]
    enum Action {
        Next(u8),
        Skip(u8),
        /// Replaces the stream with its clone.
        Clone,
        Equal,
    }

    fn actions() -> impl Strategy<Value = Vec<Action>> {
        let count = || prop_oneof![4 => 1u8..3, 1 => 1u8..40];
        let one = prop_oneof![
            4 => count().prop_map(Action::Next),
            3 => count().prop_map(Action::Skip),
            1 => Just(Action::Clone),
            1 => Just(Action::Equal),
        ];
        proptest::collection::vec(one, 0..60)
    }

    proptest! {
        /// After any sequence of reads, skips and clones, the stream's n-th value is the cipher's
        /// n-th value.
        #[test]
        fn a_stream_matches_the_bare_cipher(seed: u64, owner: u32, actions in actions()) {
            let mut stream = Stream::new(Seed(seed), Purpose::Disk, owner);
            let mut cipher = plain(seed, Purpose::Disk, owner);
            let mut drawn = 0;
            for step in actions {
                match step {
                    Action::Next(n) => for _ in 0..n {
                        prop_assert_eq!(stream.next_u64(), cipher.next_u64());
                        drawn += 1;
                    },
                    Action::Skip(n) => for _ in 0..n {
                        stream.skip();
                        cipher.next_u64();
                        drawn += 1;
                    },
                    Action::Clone => stream = stream.clone(),
                    Action::Equal => {
                        let mut same = Stream::new(Seed(seed), Purpose::Disk, owner);
                        (0..drawn).for_each(|_| same.skip());
                        prop_assert_eq!(&same, &stream);
                        same.next_u64();
                        prop_assert_ne!(&same, &stream);
                    }
                }
                prop_assert_eq!(stream.drawn(), drawn);
            }
        }
    }

    /// Without rejection sampling, the residues modulo 3 would have probabilities 1/2, 1/4 and 1/4.
    #[test]
    fn ranges_are_unbiased_even_when_they_are_huge() {
        let mut stream = stream(Purpose::Pick, 0);
        let mut residues = [0_u32; 3];
        for _ in 0..30_000 {
            residues[usize::try_from(stream.below(3 << 62) % 3).unwrap()] += 1;
        }
        assert!(residues.iter().all(|n| n.abs_diff(10_000) < 330), "{residues:?}");
        assert!((35_000..45_000).contains(&stream.drawn()), "a quarter of the values are rejected");
    }

    #[test]
    fn small_ranges_are_uniform() {
        let mut stream = stream(Purpose::Pick, 1);
        let mut seen = [0_u32; 10];
        for _ in 0..100_000 {
            seen[stream.index(10)] += 1;
        }
        assert!(seen.iter().all(|n| n.abs_diff(10_000) < 400), "{seen:?}");
    }

    #[test]
    #[should_panic(expected = "there is no number below 0 to draw")]
    fn an_empty_range_panics() {
        stream(Purpose::Pick, 0).below(0);
    }

    #[test]
    fn spans_stay_in_their_range_and_fixed_ones_consume_a_draw() {
        let mut stream = stream(Purpose::Timer, 5);
        let range = SpanRange { lo: Span(10), hi: Span(13) };
        let mut seen = [false; 3];
        for _ in 0..100 {
            seen[usize::try_from(stream.span_in(range).0 - 10).unwrap()] = true;
        }
        assert_eq!(seen, [true; 3]);
        assert_eq!(stream.span_in(Span(7).into()), Span(7));
        assert_eq!(stream.drawn(), 101);
    }

    #[test]
    fn bernoulli_trials_match_their_probability() {
        let mut stream = stream(Purpose::Fault, 0);
        let quarter = Probability::from_f64(0.25).unwrap();
        let hits = (0..40_000).filter(|_| stream.chance(quarter)).count();
        assert!(hits.abs_diff(10_000) < 350, "{hits}");
        assert!(stream.chance(Probability::ALWAYS) && !stream.chance(Probability::NEVER));
        assert_eq!(stream.drawn(), 40_002);
    }

    #[test]
    fn shuffles_are_uniform() {
        let mut stream = stream(Purpose::Pick, 2);
        let mut seen = std::collections::BTreeMap::<[u8; 4], u32>::new();
        for _ in 0..48_000 {
            let mut items = [0, 1, 2, 3];
            stream.shuffle(&mut items);
            *seen.entry(items).or_default() += 1;
        }
        assert_eq!(seen.len(), 24);
        assert!(seen.values().all(|n| n.abs_diff(2_000) < 180), "{seen:?}");
        stream.shuffle(&mut [0_u8; 0]);
        stream.shuffle(&mut [0]);
        assert_eq!(stream.drawn(), 3 * 48_000, "fewer than two items consume no value");
    }
}
