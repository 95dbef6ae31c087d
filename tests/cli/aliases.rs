//! Checks that a protocol's alias works wherever its name does.

use crate::cli::support::TestDir;

#[test]
#[ignore = "full tier"]
fn an_alias_gives_the_same_run_as_the_name() {
    let dir = TestDir::new();
    let digest =
        |source: &str| dir.run(&["run", source, "--json"]).exits(0).json()["digest"].clone();
    for (alias, name) in [("chain-replication", "counter"), ("abd", "shared-set")] {
        assert!(dir.run_line("list protocols").out.contains(&format!("{name} (also {alias})")));
        assert_eq!(digest(&format!("{alias}/swarm")), digest(&format!("{name}/swarm")));
        dir.run(&["new", alias]).exits(0);
        let file = format!("{alias}.toml");
        let renamed = dir.read(&file).replace(name, alias);
        dir.write("renamed.toml", &renamed);
        assert_eq!(digest("renamed.toml"), digest(&file));
        let set = |file: &str, table: &str| {
            let setting = format!("{table}.timeout=3ms");
            dir.run(&["run", file, "--set", &setting, "--json"]).json()["digest"].clone()
        };
        assert_ne!(set(&file, name), digest(&file));
        assert_eq!(set(&file, alias), set(&file, name));
        assert_eq!(set("renamed.toml", name), set(&file, name));
        dir.write("both.toml", format!("{renamed}\n[{name}]\n"));
        assert!(dir.run_line("run both.toml").exits(2).err.contains("name the same table"));
    }
}
