//! The library that `self_test.py` releases and then changes.

pub mod prelude {
    pub use crate::Point;
}

#[macro_export]
macro_rules! nothing {
    () => {};
}

#[doc(hidden)]
pub fn hidden() {}

pub const LIMIT: u16 = 1;

pub type Id = u64;

#[derive(Clone, Debug)]
pub struct Point {
    pub x: i32,
}

pub struct Opaque<T = char> {
    value: T,
}

impl<T> Opaque<T> {
    pub const fn get(&self, _key: &str) -> &T {
        &self.value
    }
}

pub enum Shape {
    Empty,
    Circle(f32),
}

#[non_exhaustive]
pub enum Open {
    First,
}

pub fn consume<V: Clone>(_value: V) {}

pub fn label() -> &'static str {
    unimplemented!()
}

pub trait Node: std::fmt::Debug {
    type Message: Default;
    fn step(&self, message: Self::Message);
    fn stop(&self) {}
}

pub mod internal {
    pub fn helper() {}

    pub struct Limits {
        pub depth: i8,
    }
}

pub use internal::Limits;

pub struct Engine;

impl Engine {
    pub fn run(&self) {}
    pub fn tune(&self) {}
}

pub async fn connect() -> Option<i128> {
    None
}

#[allow(async_fn_in_trait)]
pub trait App {
    async fn serve(port: u128);
}
