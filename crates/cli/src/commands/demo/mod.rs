//! The demo's world.

#[cfg(test)]
mod example_tests;
pub(crate) mod generate;
pub(crate) mod load;
pub(crate) mod score;
#[cfg(test)]
mod tests;
mod verb;

pub(crate) use self::verb::{DemoArgs, run};
