//! A unique-ID node without threads. Each request takes 20 ms, and IDs come from the random keys of
//! the standard hasher.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

/// The text of a field whose value is a number or a string without punctuation.
fn field<'a>(line: &'a str, name: &str) -> &'a str {
    let rest = line.split_once(&format!("\"{name}\":")).expect("the field exists").1;
    rest.split([',', '}']).next().unwrap_or(rest).trim_matches('"')
}

fn main() {
    for line in std::io::stdin().lines().map_while(Result::ok) {
        let [src, dest, kind, request] =
            ["src", "dest", "type", "msg_id"].map(|name| field(&line, name));
        std::thread::sleep(Duration::from_millis(20));
        let id = RandomState::new().hash_one(0);
        let body = format!(r#"{{"type":"{kind}_ok","in_reply_to":{request},"id":"{id}"}}"#);
        println!(r#"{{"src":"{dest}","dest":"{src}","body":{body}}}"#);
    }
}
