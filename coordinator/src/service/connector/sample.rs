//! What an import needs from the cluster: access to a database, and the existing definitions.

use serde_json::{Value as Json, json};
use tagma_channels::{SecretValues, StoredSecrets};
use tagma_core::{
    catalog::SAFE_DEFAULTS_LEVEL,
    schema::{IdentifierType, Name, TableSchema},
};

use super::{JobFactory, OperatorLimits, StoredConnector, secrets};
use crate::{error::Result, service::Context};

/// The settings and the limits with which to read a database that has no connector yet.
pub(crate) struct DatabaseAccess {
    /// The database settings as JSON, in which each secret that was entered has the value `stored`.
    pub(crate) settings_json: String,
    pub(crate) limits: OperatorLimits,
}

impl DatabaseAccess {
    /// # Errors
    /// Unavailable while connectors are not running.
    pub(crate) fn new(context: &Context, settings: &Json, entered: SecretValues) -> Result<Self> {
        let document = json!({"database": settings}).to_string();
        let document = secrets::with_stored_settings(&document, &entered);
        let document: Json = serde_json::from_str(&document).unwrap_or_default();
        let stored = StoredSecrets {
            values: entered,
            ..StoredSecrets::default()
        };
        let factory = JobFactory::installed(context)?;
        Ok(Self {
            settings_json: document["database"].to_string(),
            limits: OperatorLimits(factory.limits.0.with_stored(stored)),
        })
    }
}

/// The definitions that an import reuses, as far as the caller may see them.
pub(crate) struct ImportScope {
    pub(crate) tables: Vec<TableSchema>,
    pub(crate) identifier_types: Vec<IdentifierType>,
    /// The tables that have a connector.
    pub(crate) connected: Vec<Name>,
    /// The tables that a business event reads.
    pub(crate) event_tables: Vec<Name>,
    /// Whether a table may declare `required`, and keeps new columns out of a computed key.
    pub(crate) has_safe_defaults: bool,
}

impl ImportScope {
    /// # Errors
    /// Those of [`StoredConnector::all`].
    pub(crate) async fn read(context: &Context) -> Result<Self> {
        let view = context.view().await;
        let catalog = view.visible();
        let tables = catalog.tables.values().filter_map(|one| one.current());
        let connectors = StoredConnector::all(catalog)?.into_iter();
        let events = catalog.business_events.values();
        let events = events.filter_map(|one| one.current());
        // A type that was deleted with its table keeps its entry, but must be declared again.
        let types = catalog.identifiers.values();
        let types = types.filter(|one| !catalog.deleted_identifiers.contains(&one.name));
        Ok(Self {
            tables: tables.cloned().collect(),
            identifier_types: types.cloned().collect(),
            connected: connectors.map(|one| one.document.table).collect(),
            event_tables: events.flat_map(|one| one.tables()).cloned().collect(),
            has_safe_defaults: catalog.level >= SAFE_DEFAULTS_LEVEL,
        })
    }
}
