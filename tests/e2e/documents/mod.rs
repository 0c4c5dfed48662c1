//! Tags without SQL, previews, and documents that are edited as the console edits them.

pub(crate) mod editor;
mod edits;
mod forms;
mod orders;
