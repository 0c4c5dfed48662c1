//! Proposes definitions for a user's data: the model of an [import], [business events](events), and
//! the documents of a [project template](template).
//!
//! It changes nothing: it returns documents, which a client then applies.
//!
//! ```
//! use tagma_core::catalog::Catalog;
//! use tagma_mapping::template::{Choices, DocumentState, TemplateRequest, plan};
//!
//! let request = TemplateRequest {
//!     template: "clinic",
//!     language: "en",
//!     choices: &Choices::default(),
//!     proposals: &[],
//!     allows_campaigns: true,
//! };
//! let documents = plan(&Catalog::default(), request)?.documents;
//! let layers = documents.iter().find(|one| one.name == "customer_layer");
//! let layers = layers.expect("every template has layers");
//! assert_eq!(layers.state, DocumentState::LeftOut);
//! assert_eq!(layers.missing[0].key, "purchase");
//! # Ok::<(), tagma_core::error::ServiceError>(())
//! ```

pub mod events;
pub mod import;
mod phrase;
pub mod table_check;
pub mod template;
