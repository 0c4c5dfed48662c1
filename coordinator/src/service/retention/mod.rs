//! Retention: its settings, the trash, and the expiry of anonymous people.

pub(crate) mod anonymous;
pub(crate) mod settings;
pub(crate) mod trash;
