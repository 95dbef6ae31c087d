"""Checks that the generated guard rejects breaking changes and accepts compatible ones."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from generate import generate

SAMPLE = Path(__file__).with_name("sample.rs").read_text()
UNSTABLE = ["sample::internal", "sample::Engine::tune"]

# The text to replace in the sample, its replacement, and the expected compiler error.
BREAKING = {
    "removed path": ("pub use crate::Point;", "", "E0432"),
    "removed macro": ("#[macro_export]", "", "E0432"),
    "removed hidden item": ("pub fn hidden", "fn hidden", "E0603"),
    "changed re-export of an unstable module": ("depth: i8", "depth: i16", "E0308"),
    "removed sibling of an unstable method": ("pub fn run", "fn run", "E0624"),
    "added field": ("x: i32,", "x: i32, pub y: i32,", "E0027"),
    "added private field": ("x: i32,", "x: i32, y: i32,", "inaccessible fields"),
    "boxed field": ("x: i32", "x: Box<i32>", "E0308"),
    "added variant": ("Empty,", "Empty, Square,", "E0004"),
    "added variant field": ("(f32)", "(f32, f32)", "E0023"),
    "added non_exhaustive": ("pub enum Shape", "#[non_exhaustive] pub enum Shape", "E0004"),
    "added function bound": ("V: Clone", "V: Clone + Send", "E0277"),
    "added impl bound": ("impl<T>", "impl<T: 'static>", "E0310"),
    "changed return type": ("&'static str", "&'static String", "E0308"),
    "changed constant type": ("u16", "u32", "E0308"),
    "changed alias": ("u64", "u32", "E0308"),
    "changed default parameter": ("T = char", "T = u8", "E0308"),
    "removed async": ("async fn connect", "fn connect", "E0277"),
    "changed async result": ("Option<i128>", "Option<isize>", "E0308"),
    "changed async method": ("port: u128", "port: usize", "E0053"),
    "removed const": ("const fn", "fn", "E0015"),
    "added required method": ("fn stop", "fn start(&self); fn stop", "E0046"),
    "removed default body": ("stop(&self) {}", "stop(&self);", "E0046"),
    "added supertrait": ("Node:", "Node: Send +", "E0277"),
    "removed supertrait": (": std::fmt::Debug", "", "E0277"),
    "added associated bound": (": Default", ": Default + Send", "E0277"),
    "removed associated bound": (": Default", "", "E0277"),
    "lost dyn compatibility": ("fn stop", "fn visit<T>(&self) {} fn stop", "E0038"),
    "removed impl": ("Clone, Debug", "Debug", "E0277"),
    "lost auto trait": ("value: T,", "value: T, shared: std::rc::Rc<()>,", "E0277"),
}

COMPATIBLE = {
    "added provided method": ("fn stop", "fn start(&self) {} fn stop"),
    "added field of an opaque struct": ("value: T,", "value: T, count: u8,"),
    "added variant of a non-exhaustive enum": ("First,", "First, Second,"),
    "removed function bound": ("V: Clone", "V"),
    "removed unstable module": ("pub mod internal", "mod internal"),
    "removed item of an unstable module": ("pub fn helper() {}", ""),
    "removed unstable method": ("pub fn tune(&self) {}", ""),
}


class GuardTest(unittest.TestCase):
    """Compiles the sample's guard against changed copies of the sample."""

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        options = ["-Zunstable-options", "--output-format=json", "--document-hidden-items"]
        subprocess.run(
            ["rustdoc", "-", "--edition=2024", "--crate-name=sample", "-o", self.folder, *options],
            input=SAMPLE.encode(),
            env={**os.environ, "RUSTC_BOOTSTRAP": "1"},
            check=True,
        )
        self.guard = generate([self.folder / "sample.json"], UNSTABLE)

    def errors(self, name: str, source: str, *options: str) -> str:
        """Type-checks a crate and returns the compiler's errors."""
        command = ["rustc", "-", "--edition=2024", "--crate-type=lib", "--emit=metadata"]
        command += ["-Awarnings", "-L.", f"--crate-name={name}", *options]
        result = subprocess.run(
            command, input=source, cwd=self.folder, capture_output=True, text=True, check=False
        )
        return f"exit {result.returncode}: {result.stderr}" if result.returncode else ""

    def guard_errors(self, old: str, new: str, *options: str) -> str:
        """Edits the sample, which must still compile, and returns the guard's errors."""
        self.assertEqual(SAMPLE.count(old), 1)
        self.assertEqual(self.errors("sample", SAMPLE.replace(old, new), *options), "")
        return self.errors("guard", self.guard, "--extern=sample")

    def test_breaking_changes_are_rejected(self) -> None:
        for name, (old, new, error) in BREAKING.items():
            with self.subTest(name):
                self.assertIn(error, self.guard_errors(old, new))

    def test_compatible_changes_are_accepted(self) -> None:
        for name, (old, new) in COMPATIBLE.items():
            with self.subTest(name):
                self.assertEqual(self.guard_errors(old, new), "")

    def test_an_unknown_unstable_path_is_an_error(self) -> None:
        with self.assertRaisesRegex(LookupError, "sample::missing"):
            generate([self.folder / "sample.json"], ["sample::missing"])

    def test_items_can_move_to_another_crate(self) -> None:
        self.assertEqual(self.errors("moved", SAMPLE), "")
        self.assertEqual(self.guard_errors(SAMPLE, "pub use moved::*;", "--extern=moved"), "")


if __name__ == "__main__":
    unittest.main()
