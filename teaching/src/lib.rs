//! Course files, students' submissions and grading, for the `rehearsal` command. This crate is not a
//! stable API. It returns data and never prints.

#[cfg(feature = "class")]
pub mod class;
pub mod course;
pub mod grade;
