//! Finds an upstream of an nginx configuration, and the locations that pass requests to it.

mod lexer;
mod location;
mod syntax;
mod upstream;

use rehearsal_experiments::error::Failure;

use super::directive::is_in;
use super::files::{File, Files};
use super::pool::{Pool, choose};
pub(super) use syntax::recognizes;

pub(super) fn read(main: &File, wanted: Option<&str>, files: &mut Files) -> Result<Pool, Failure> {
    let (top, missing) = syntax::parse(main, files)?;
    // A file from `conf.d` has its upstreams at the top level.
    let blocks = top.iter().filter(|block| is_in(block.word(0), "http stream"));
    let (contexts, upstreams): (Vec<_>, Vec<_>) =
        (blocks.map(|block| &block.children).chain([&top]))
            .flat_map(|context| context.iter().map(move |block| (context, block)))
            .filter(|(_, block)| block.word(0) == "upstream")
            .filter(|(_, block)| block.children.iter().any(|line| line.word(0) == "server"))
            .unzip();
    if let ([], [site, ..]) = (&upstreams[..], &missing[..]) {
        let what =
            "the files of this `include` are missing, and no other has an upstream with servers";
        return Err(site.error(what, "copy the whole configuration folder"));
    }
    let index = choose(&upstreams, wanted, "upstream")?;
    let upstream = upstreams[index];
    let mut pool = upstream::read(upstream)?;
    location::apply(contexts[index], &upstream.site, &mut pool)?;
    for site in &missing {
        pool.notes.add(site, "the files of this `include` are missing, and so are their settings");
    }
    if let Some(workers) = top.iter().find(|line| line.word(0) == "worker_processes")
        && workers.word(1) != "1"
        && !upstream.children.iter().any(|line| line.word(0) == "zone")
    {
        let note =
            "without `zone`, each worker balances alone: set `cluster.balancers` to their number";
        pool.notes.add(&workers.site, note);
    }
    let events = top.iter().filter(|block| block.word(0) == "events");
    for line in events.flat_map(|block| &block.children) {
        // A limit at or above nginx's default is in nearly every file, and is rarely reached.
        if line.word(0) == "worker_connections" && line.word(1).parse().is_ok_and(|n: u32| n < 512)
        {
            let note = "`worker_connections` is not modelled (each request in progress uses two)";
            pool.notes.add(&line.site, note);
        }
    }
    Ok(pool)
}
