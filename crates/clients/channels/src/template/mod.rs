//! Templates of message content, in Jinja syntax over a person's tags.

mod calls;
mod content_template;
mod formats;
mod guards;
mod inputs;
mod jinja;
mod labels;
mod lexer;
mod links;
mod query_values;
mod scan;
mod scopes;

pub use content_template::{ContentTemplate, RenderError};
pub use inputs::{EventProperties, MessageValues, Rendered, TemplateInputs};
pub use links::LinkBuilder;
