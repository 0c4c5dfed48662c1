//! Definitions in YAML.

pub(crate) mod apply;
pub(crate) mod change;
mod change_output;
mod cross_check;
pub(crate) mod delete;
pub(crate) mod get;
pub(crate) mod plan;
mod plan_file;
mod plan_response;
pub(crate) mod policy;
mod source_files;
pub(crate) mod validate;
