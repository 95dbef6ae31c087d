//! Encodes the nodes' timers for the replay. `reports/page/src/countdowns.ts` is the decoder.

use rehearsal_sim::record::Countdown;

use super::bytes::{put_bytes, put_text, put_unsigned};

/// Appends the timer names, and one column each for the start, node, name and duration of the
/// countdowns. Name 0 stands for no timer, and has no duration.
pub(super) fn write(out: &mut Vec<u8>, countdowns: &[Countdown], unit_ns: u64) {
    let mut names: Vec<&str> = Vec::new();
    let [mut starts, mut nodes, mut kinds, mut durations] = [const { Vec::new() }; 4];
    let mut previous = 0;
    for Countdown { node, at_ns, timer } in countdowns {
        let start = at_ns / unit_ns;
        put_unsigned(&mut starts, start - std::mem::replace(&mut previous, start));
        put_unsigned(&mut nodes, u64::from(*node));
        let Some((name, due_ns)) = timer else {
            put_unsigned(&mut kinds, 0);
            continue;
        };
        let kind = names.iter().position(|known| known == name).unwrap_or_else(|| {
            names.push(name);
            names.len() - 1
        });
        put_unsigned(&mut kinds, kind as u64 + 1);
        put_unsigned(&mut durations, (due_ns / unit_ns).saturating_sub(start));
    }
    put_text(out, &names.join("\n"));
    for column in &[starts, nodes, kinds, durations] {
        put_bytes(out, column);
    }
}
