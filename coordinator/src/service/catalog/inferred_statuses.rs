//! Adds the well-known status values in a write to the business events that read its table, before
//! the rows are stored.

use std::sync::Arc;

use tagma_cells::RowLimit;
use tagma_core::{
    ErrorKind,
    business_event::{BusinessEvent, EventSource},
    catalog::{ApplyDocuments, Catalog, DefinitionKind, DefinitionRef, SAFE_DEFAULTS_LEVEL},
    schema::Name,
};
use tagma_mapping::events::{infer_statuses, status_column};

use super::{apply::random_request, definitions::CatalogService};
use crate::{
    error::Result,
    sequencer::{RawWrite, RowValue},
    service::ingest::load_effect::distinct_strings,
};

/// Attempts to update one business event while other writes or clients change definitions.
const ATTEMPTS: u32 = 8;

impl CatalogService {
    /// Adds the well-known statuses of a write to the business events that read its table. A
    /// failure is only logged: the write continues, and results report the status as unclassified.
    #[tagma_macros::boxed]
    pub(crate) async fn classify_statuses(&self, write: &RawWrite) {
        let catalog = self.context.catalog();
        let table = Name::new(&write.table.to_lowercase());
        let Some(table) = table.ok().filter(|_| catalog.level >= SAFE_DEFAULTS_LEVEL) else {
            return;
        };
        let has_status = |part: &EventSource| part.table == table && status_column(part).is_some();
        let mut events = catalog.business_events_at(catalog.applied);
        events.retain(|event| event.parts().any(has_status));
        if events.is_empty() {
            return;
        }
        // Invalid rows are reported when the write is prepared.
        let batch = RowLimit::of_write(1).read(write.rows_ipc.clone()).ok();
        let values = |column: &Name| {
            let found = batch.as_ref().map(|rows| distinct_strings(rows, column));
            let mut found = found.unwrap_or_default();
            for row in &write.rows {
                if let Some(RowValue::Text(text)) = row.0.get(column.as_str()) {
                    found.insert(text.clone());
                }
            }
            found
        };
        let infer = |event: &mut BusinessEvent| infer_statuses(event, &table, &values);
        let system = Self::new(self.context.acting_for(Arc::default()));
        for event in events {
            if let Err(error) = system.update_event(&event.name, &infer).await {
                tracing::warn!(event = %event.name, %error, "cannot classify a new status");
            }
        }
    }

    /// Applies an idempotent `change` to a business event, and retries after a conflict.
    pub(super) async fn update_event(
        &self,
        name: &Name,
        change: &(dyn Fn(&mut BusinessEvent) + Sync),
    ) -> Result<()> {
        let mut attempt = 1;
        loop {
            let catalog = self.context.catalog();
            let Some(stored) = catalog.business_event_at(name.as_str(), catalog.applied) else {
                return Ok(());
            };
            let mut event = stored.clone();
            change(&mut event);
            if event == *stored {
                return Ok(());
            }
            match self.replace_event(&catalog, event).await {
                Err(error) if error.kind() == ErrorKind::Conflict && attempt < ATTEMPTS => {
                    attempt += 1;
                }
                result => return result,
            }
        }
    }

    /// Replaces a business event and keeps its origin. Fails if any definition has changed since
    /// `catalog`.
    async fn replace_event(&self, catalog: &Catalog, event: BusinessEvent) -> Result<()> {
        self.context.leads().await;
        let definition = DefinitionRef::new(DefinitionKind::BusinessEvent, &event.name);
        let mut documents = ApplyDocuments {
            planned: Some(catalog.defined),
            author: catalog.last_change(&definition).map(|last| last.author),
            business_events: vec![event],
            ..ApplyDocuments::default()
        };
        let view = self.context.view().await;
        Box::pin(self.expand_tags(&view, &mut documents)).await?;
        let defined = self.context.sequencer.define(documents, random_request());
        defined.await.map(drop)
    }
}
