//! Reading stored results that an editor has re-saved, or that are too large.

use std::fs::{self, File};

use crate::cli::support::TestDir;

#[test]
fn resaved_summaries_are_read() {
    let dir = TestDir::new();
    let run = dir.run_line("run ping.toml --json").exits(0).out;
    let sweep = dir.run_line("sweep ping.toml --seeds 0 --json").exits(0).out;
    for (file, json) in [("1/run.json", run), ("sweep-1/sweep.json", sweep)] {
        let text = format!("\u{feff}{}\r\n", json.trim());
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        dir.write(&format!("saved/utf16/{file}"), utf16);
        dir.write(&format!("saved/bom/{file}"), text);
    }
    assert!(dir.run_line("report saved").exits(0).out.contains("(2 runs, 2 sweeps)"));
    dir.run_line("sweep ping.toml --seeds 0 --against saved/utf16/sweep-1/sweep.json").exits(0);
}

#[test]
fn oversize_results_are_refused() {
    let dir = TestDir::new();
    let refused = |line| assert!(dir.run_line(line).exits(2).err.contains("the limit of"));
    for file in ["big/1/run.json", "big/1/record.json.gz", "big/sweep-1/sweep.json"] {
        dir.write(file, "");
        File::create(dir.path(file)).unwrap().set_len(513 << 20).unwrap();
        refused("report big");
        let sweep = dir.run(&["sweep", "ping.toml", "--seeds", "0", "--against", file]);
        assert!(sweep.exits(2).err.contains("the limit of"));
        fs::remove_file(dir.path(file)).unwrap();
    }
    // The last four bytes of a gzip file are its uncompressed size.
    dir.write("big/1/record.json.gz", vec![0x30; 1 << 20]);
    refused("trace big/1");
}
