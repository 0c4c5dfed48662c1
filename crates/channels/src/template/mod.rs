//! Templates of message content, in Jinja syntax over a person's tags.

mod content_template;
mod identifiers;
mod jinja;

pub use content_template::{ContentTemplate, RenderError};
