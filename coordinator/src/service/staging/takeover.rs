//! The warning for a console definition that a document from a repository replaces.

use tagma_core::{Message, message};

pub(in crate::service) fn takeover_warning(kind: &str, name: &str) -> Message {
    message!(
        "taken_over",
        "{kind} `{name}` was made in the console: this definition replaces it, and the console can \
         no longer edit it",
        kind,
        name
    )
}
