//! The files of the bundled exercises.

macro_rules! bundled {
    ($($name:literal),*) => {
        &[$(($name, include_str!(concat!("../exercises/", $name)))),*]
    };
}

/// The bundled exercises and their starter programs.
pub(crate) const FILES: &[(&str, &str)] = bundled![
    "paxos.toml",
    "raft.toml",
    "load-balancing.toml",
    "checkpoint-recovery.toml",
    "kafka.toml",
    "quorums.toml",
    "broadcast-lab.toml",
    "broadcast_starter.go",
    "broadcast_starter.js",
    "broadcast_starter.py",
    "register-lab.toml",
    "register_starter.go",
    "register_starter.js",
    "register_starter.py",
    "raft-lab.toml",
    "raft_starter.go",
    "raft_starter.js",
    "raft_starter.py"
];

/// The names of the bundled exercises.
pub fn names() -> impl Iterator<Item = &'static str> {
    FILES.iter().filter_map(|(file, _)| file.strip_suffix(".toml"))
}
