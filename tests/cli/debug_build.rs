//! A debug build points to the optimised one, once and only before long work.

use crate::cli::support::{CommandOutput, TestDir, words};

#[test]
fn the_note_precedes_only_long_work() {
    let dir = TestDir::new();
    for (line, is_long) in [
        ("list", false),
        ("run ping.toml", false),
        ("run raft/leader-crash --no-trace", false),
        ("sweep missing.toml", false),
        ("sweep ping.toml --seeds 3..5 --bug stale-answer", true),
        ("explore ping/explore --runs 2", true),
        ("run ping.toml --no-trace --set duration=1h --set workload.stop=100s", true),
    ] {
        let mut command = dir.command(&[]);
        command.args(words(line)).env_remove("REHEARSAL_NO_BUILD_NOTE");
        let CommandOutput { out, err, .. } = CommandOutput::of(&command.output().unwrap());
        let notes = [out, err].map(|text| text.matches("this is a debug build").count());
        assert_eq!(notes, [0, usize::from(is_long && cfg!(debug_assertions))], "{line}");
    }
}
