//! Kept lists: people by identifier, whoever has it, and frozen segments.

mod all;
mod delete;
mod response;
mod show;
mod verb;
mod write;

pub(crate) use self::response::ListAnswer;
pub(crate) use self::verb::{ListVerb, run};
pub(crate) use self::write::IdentifierFileArgs;
