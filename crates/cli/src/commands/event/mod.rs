//! Business events and metrics.

pub(crate) mod metric;
mod output;
mod verbs;

pub(crate) use self::verbs::{EventVerb, run};
