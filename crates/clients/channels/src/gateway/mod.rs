//! Channels that make one HTTP request for each person, from a template.
//!
//! `custom` reads the template from a channel's settings, and `presets` has those of some vendors.

mod callbacks;
mod client;
pub(crate) mod custom;
mod pattern;
pub(crate) mod presets;
mod request;
mod response;
mod signing;
#[cfg(test)]
mod tests;
