//! Writes a gallery's output folder. It overwrites only pages that rehearsal generated, and deletes
//! nothing.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use rehearsal_store::files::unwritable_file;

use crate::cli::overwrite::Kind;
use crate::cli::results::{display_path, put_file, write_file};
use crate::cli::{Failure, console, interrupt, print};

/// The file name of the gallery's front page.
pub(super) const INDEX: &str = "index.html";

/// The output folder of a gallery.
pub(super) struct Folder(PathBuf);

impl Folder {
    /// Creates the folder if needed, and checks that every page can be written there. Reports on
    /// stderr how many pages will be replaced.
    pub(super) fn open(path: &Path, pages: &[&str]) -> Result<Folder, Failure> {
        let help = "choose another folder with --out DIR";
        interrupt::with_write_lock(|| fs::create_dir_all(path)).map_err(|error| {
            let why = match error.kind() {
                std::io::ErrorKind::AlreadyExists | std::io::ErrorKind::NotADirectory => {
                    "a file is in the way".to_owned()
                }
                _ => console::describe_io_error(&error),
            };
            Failure::new(format!("cannot create the folder {}: {why}", display_path(path)), help)
        })?;
        let files: BTreeSet<OsString> = pages.iter().chain(&[INDEX]).map(OsString::from).collect();
        let mut replaced = 0;
        for file in &files {
            let file = path.join(file);
            let exists = file.symlink_metadata().is_ok();
            match Kind::Page.may_replace(&file) {
                Ok(true) => replaced += u64::from(exists),
                Ok(false) => {
                    let what =
                        format!("{} exists and is not a rehearsal page", display_path(&file));
                    return Err(Failure::new(what, format!("move it, or {help}")));
                }
                Err(error) => {
                    let what = format!(
                        "cannot write {}: {}",
                        display_path(&file),
                        console::describe_io_error(&error)
                    );
                    return Err(Failure::new(what, help));
                }
            }
        }
        let folder = Folder(path.to_owned());
        folder.print_changes(replaced, folder.unlinked_pages(&files));
        // Fail before the simulations start if the folder is not writable.
        crate::cli::results::probe_file(&folder.index(), &[])?;
        Ok(folder)
    }

    /// Counts the generated pages in the folder that are not part of this gallery.
    fn unlinked_pages(&self, files: &BTreeSet<OsString>) -> u64 {
        let entries = fs::read_dir(&self.0).into_iter().flatten().flatten();
        let is_other = |entry: &fs::DirEntry| {
            let path = entry.path();
            let is_page = path.extension().is_some_and(|extension| extension == "html");
            is_page
                && !files.contains(&entry.file_name())
                && matches!(Kind::Page.may_replace(&path), Ok(true))
        };
        entries.filter(is_other).count() as u64
    }

    fn print_changes(&self, replaced: u64, unlinked_pages: u64) {
        let folder = display_path(&self.0);
        if replaced > 0 {
            console::err(&format!("replacing {} in {folder}\n", print::counted(replaced, "page")));
        }
        if unlinked_pages > 0 {
            let pages = print::counted(unlinked_pages, "other page");
            console::err(&format!(
                "{pages} in {folder} will be kept but not linked from the new index\n"
            ));
        }
    }

    /// The path of the index page.
    pub(super) fn index(&self) -> PathBuf {
        self.0.join(INDEX)
    }

    pub(super) fn put(&self, file: &str, page: &str) -> Result<(), Failure> {
        put_file(&self.0.join(file), page)
    }

    /// Writes a page and calls `record`, without an interrupt between the two.
    pub(super) fn put_and_record(
        &self,
        file: &str,
        page: &str,
        record: impl FnOnce(),
    ) -> Result<(), Failure> {
        let path = self.0.join(file);
        interrupt::with_write_lock(|| write_file(&path, page.as_bytes()).map(|()| record()))
            .map_err(|error| unwritable_file(&path, &error))
    }

    pub(super) fn put_index(&self, page: &str) -> Result<(), Failure> {
        put_file(&self.index(), page)
    }

    /// Writes the index from the interrupt handler. [`Folder::put_index`] would deadlock there,
    /// because the handler already holds the lock of [`interrupt::with_write_lock`].
    pub(super) fn put_index_on_interrupt(&self, page: &str) -> std::io::Result<()> {
        write_file(&self.index(), page.as_bytes())
    }
}
