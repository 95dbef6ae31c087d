//! `--open`: shows a page in the user's browser.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use super::console;
use super::results::{display_path, is_stdout};

const SYSTEM_OPENER: &str = if cfg!(windows) {
    "rundll32 url.dll,FileProtocolHandler"
} else if cfg!(target_os = "macos") {
    "open"
} else {
    "xdg-open"
};
/// How many times to poll the browser process for an early failure. A browser may run until its
/// window is closed, so one that is still running after the last poll counts as started.
const POLLS: u32 = 100;
const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(clap::Args, Clone, Copy, Debug)]
pub(crate) struct Open {
    /// Open the page in the browser that BROWSER names, or in the default browser
    #[arg(id = "open", long = "open")]
    pub(crate) is_requested: bool,
}

impl Open {
    /// Opens `page` in the browser if `--open` was given. A failure is only a warning, because the
    /// exit code must reflect the verdict.
    pub(crate) fn page(self, page: &Path) {
        if is_stdout(page) {
            return self.warn_unused("the page is written to standard output");
        }
        if !self.is_requested {
            return;
        }
        // An absolute path cannot be mistaken for an option or a URL.
        let page = std::path::absolute(page).unwrap_or_else(|_| Path::new(".").join(page));
        let browsers = std::env::var_os("BROWSER").filter(|list| !list.is_empty());
        let mut errors = Vec::new();
        for browser in std::env::split_paths(&browsers.unwrap_or_else(|| SYSTEM_OPENER.into())) {
            match start(&browser, &page) {
                Ok(()) => return,
                Err(why) => errors.push(format!("`{}`: {why}", display_path(&browser))),
            }
        }
        console::warn(&format!(
            "cannot start a browser ({}); set BROWSER, or open {} yourself",
            errors.join("; "),
            display_path(&page)
        ));
    }

    /// Warns that there is no page to open, if `--open` was given.
    pub(crate) fn warn_unused(self, reason: &str) {
        if self.is_requested {
            console::warn(&format!("--open has no effect: {reason}"));
        }
    }
}

/// Starts `browser`, which is a program or a command with arguments. The page's path replaces `%s`,
/// or else becomes the last argument. No shell is involved.
fn start(browser: &Path, page: &Path) -> Result<(), String> {
    let text = browser.to_string_lossy();
    let mut words = text.split_whitespace();
    let (program, mut arguments) = if browser.is_file() {
        (browser.as_os_str(), Vec::new())
    } else {
        (words.next().unwrap_or_default().as_ref(), words.collect())
    };
    if !arguments.iter().any(|word| word.contains("%s")) {
        arguments.push("%s");
    }
    let fill = |word: &str| match word.split_once("%s") {
        Some((before, after)) => {
            OsString::from_iter([before.as_ref(), page.as_os_str(), after.as_ref()])
        }
        None => word.into(),
    };
    let mut command = Command::new(program);
    command.args(arguments.into_iter().map(fill));
    // Detach the standard streams, so that the browser cannot corrupt `--json` output or keep a
    // pipe open.
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut child = command.spawn().map_err(|error| console::describe_io_error(&error))?;
    for _ in 0..POLLS {
        match child.try_wait().map_err(|error| console::describe_io_error(&error))? {
            Some(status) if status.success() => break,
            Some(status) => return Err(status.to_string()),
            None => std::thread::sleep(POLL_INTERVAL),
        }
    }
    Ok(())
}
