//! Retention: its settings, and the expiry of anonymous people.

pub(crate) mod anonymous;
pub(crate) mod settings;
