//! Outcome rows are as confidential as their campaign or delivery.
//!
//! `tagma_delivery::visibility` finds their labels. A caller's view applies the labels to queries,
//! and this module stores them in the catalog on the leader.

use std::sync::Arc;

use tagma_core::{
    ErrorKind, Message,
    access::Label,
    catalog::{ApplyDocuments, Catalog, Command},
    message,
    segment::{Expr, parse},
};
use tagma_delivery::inputs::DeliveryInputs;
use tagma_delivery::visibility::{OutcomeLabels, SourceInputs, SourceSpec};
use tokio::sync::Mutex;

use super::View;
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    service::Context,
};

/// The maximum number of labels in one log entry.
const ENTRY_LABELS_MAX: usize = 500;

/// Held while labels are stored, so that two writers do not conflict.
#[derive(Default)]
struct LabelWriter(Mutex<()>);

impl Context {
    /// The labels of the outcome rows. `catalog` must be the whole catalog, not a caller's view.
    pub(in crate::service) async fn outcome_labels(&self, catalog: &Catalog) -> Arc<OutcomeLabels> {
        if catalog.outcomes_table.is_none() {
            return Arc::default();
        }
        self.labels_of(catalog).await.outcomes
    }

    /// On the leader, stores the labels of outcome rows that are new or have changed.
    ///
    /// # Errors
    /// Those of proposing.
    #[tagma_macros::boxed]
    pub(crate) async fn store_outcome_labels(&self) -> Result<()> {
        let writer = self.state::<LabelWriter>();
        let _exclusive = writer.0.lock().await;
        let catalog = self.catalog();
        let labels = self.outcome_labels(&catalog).await;
        for changes in labels.changes().chunks(ENTRY_LABELS_MAX) {
            let command = Command::ChangeRecords(changes.to_vec());
            propose_accepted(&self.raft, command, None).await?;
        }
        Ok(())
    }

    /// The label of an expression's result for this caller. Anything that stores the result must
    /// carry this label.
    #[tagma_macros::boxed]
    pub(in crate::service) async fn result_label(&self, expr: &Expr) -> Label {
        let catalog = self.catalog();
        let labels = self.labels_of(&catalog).await;
        let rows = labels
            .outcomes
            .read_by(&catalog, expr, self.caller.label_limit());
        labels.lineage.label_of(expr).join(rows)
    }

    /// Warns of the tags that omit outcome rows which the caller's own queries include.
    pub(in crate::service) async fn outcome_warnings(
        &self,
        view: &View,
        documents: &ApplyDocuments,
    ) -> Vec<Message> {
        let catalog = view.whole();
        let (labels, limit) = (
            self.outcome_labels(catalog).await,
            self.caller.label_limit(),
        );
        let tags = documents.tags.iter();
        let omitting = tags.filter(|tag| labels.omits_rows_for(catalog, tag, limit));
        let warnings = omitting.map(|tag| {
            message!(
                "outcomes_omitted",
                "tag `{tag}` omits the outcome rows of campaigns and deliveries that are more \
                 sensitive than the tag: declare `sensitivity: restricted` to include all rows",
                tag = tag.name
            )
        });
        warnings.collect()
    }

    /// Rejects definitions that name the outcomes of a hidden campaign or delivery. They would
    /// inherit its label, and so be hidden from their own author, with everything that reads them.
    pub(super) async fn reject_hidden_sources(
        &self,
        catalog: &Catalog,
        documents: &ApplyDocuments,
    ) -> Result<()> {
        let limit = self.caller.label_limit();
        if limit == Label::HIGHEST
            || self
                .named_sources(catalog, documents)
                .await
                .is_within(limit)
        {
            return Ok(());
        }
        Err(hidden_source())
    }

    /// The label of the campaigns and deliveries whose outcome rows these documents name.
    pub(in crate::service) async fn named_sources(
        &self,
        catalog: &Catalog,
        documents: &ApplyDocuments,
    ) -> Label {
        let labels = self.outcome_labels(catalog).await;
        let segments = documents.segments.iter().map(|segment| &segment.expr);
        let exprs = segments.chain(documents.templates.iter().map(|template| &template.expr));
        let tags = documents.tags.iter();
        exprs
            .map(|expr| labels.named_by(catalog, expr))
            .chain(tags.map(|tag| labels.named_by_tag(catalog, tag)))
            .fold(Label::LOWEST, Label::join)
    }

    pub(super) fn source_inputs(&self, spec: SourceSpec<'_>, author: &str) -> SourceInputs {
        let DeliveryInputs(texts) = match spec {
            SourceSpec::Campaign(spec) => DeliveryInputs::of_campaign(spec),
            SourceSpec::Delivery(spec) => DeliveryInputs::of_delivery(spec),
        };
        let author = self.with_grant_of(author).ok();
        SourceInputs {
            exprs: texts.iter().filter_map(|text| parse(text).ok()).collect(),
            limit: author.map(|author| author.caller.label_limit()),
        }
    }
}

pub(super) fn hidden_source() -> Error {
    let message = message!(
        "hidden_outcomes",
        "you may not use the outcomes of a campaign or delivery that is above your clearance: \
         remove its name"
    );
    Error::new(ErrorKind::PermissionDenied, message)
}
