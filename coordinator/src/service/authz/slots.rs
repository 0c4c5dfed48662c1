//! Which slots a caller may see, and what a slot may reveal.

use std::collections::BTreeSet;

use tagma_core::{
    Diagnostic, ErrorKind,
    access::Label,
    catalog::{Catalog, Lineage},
    schema::Name,
    segment::parse,
};
use tagma_delivery::inputs::DeliveryInputs;
use tagma_slots::{SavedSlot, SlotDocument};

use super::delivery_readers::{key, object_key};
use crate::{
    error::{Error, Result},
    service::Context,
};

impl Context {
    /// Whether the caller has the clearance for a slot's decisions.
    pub(in crate::service) fn is_cleared_for(&self, slot: &SlotDocument) -> bool {
        Label::of(slot.sensitivity).is_within(self.caller.label_limit())
    }

    /// Whether the caller has the clearance for a slot's decisions and for everything that it
    /// reads, which its document names.
    pub(in crate::service) async fn sees_slot(&self, slot: &SlotDocument) -> bool {
        let labels = self.labels_of(&self.catalog()).await;
        let DeliveryInputs(texts) = slot.inputs();
        let limit = self.caller.label_limit();
        let mut exprs = texts.iter().filter_map(|text| parse(text).ok());
        self.is_cleared_for(slot)
            && exprs.all(|expr| labels.lineage.label_of(&expr).is_within(limit))
    }

    /// Whether a slot's decisions would reveal data above its sensitivity, under a whole catalog.
    /// `staged` is the lineage after a change, which lacks the inputs of unchanged SQL.
    pub(in crate::service) async fn exceeds_sensitivity(
        &self,
        slot: &SlotDocument,
        catalog: &Catalog,
        staged: Option<&Lineage>,
    ) -> bool {
        let labels = self.labels_of(catalog).await;
        let DeliveryInputs(texts) = slot.revealed();
        let mut exprs = texts.iter().filter_map(|text| parse(text).ok());
        exprs.any(|expr| {
            // All outcome rows count, so that a decision does not depend on the caller.
            let rows = labels.outcomes.read_by(catalog, &expr, Label::HIGHEST);
            let lineage = staged.unwrap_or(&*labels.lineage);
            let inputs = lineage.with_inputs(Vec::from_iter(lineage.inputs_of(&expr)));
            let current = inputs.iter().map(|input| labels.lineage.label(input));
            let label = current.fold(lineage.label_of(&expr).join(rows), Label::join);
            !label.is_within(Label::of(slot.sensitivity))
        })
    }

    /// Rejects deleting a definition that one of `slots` reads directly.
    ///
    /// # Errors
    /// Conflict, naming the slots that the caller may see.
    pub(in crate::service) async fn refuse_read_by_slots(
        &self,
        slots: &[SavedSlot],
        kind: &str,
        name: &Name,
    ) -> Result<()> {
        let catalog = self.catalog();
        let deleted = Some(key(kind, name));
        let mut users = BTreeSet::new();
        for SavedSlot { document, .. } in slots {
            let lineage = self.lineage_of(&catalog).await;
            let objects = document.inputs().objects(&lineage);
            if objects
                .iter()
                .all(|one| object_key(&catalog, one) != deleted)
            {
                continue;
            }
            users.insert(if self.sees_slot(document).await {
                key("slot", &document.name)
            } else {
                "a slot that you may not see".to_owned()
            });
        }
        if users.is_empty() {
            return Ok(());
        }
        let users = Vec::from_iter(users);
        let listed = users.join(", ");
        let message = format!("{kind} `{name}` is used by {listed}: remove it there first");
        let diagnostic = Diagnostic::in_use(kind, name, &users);
        Err(Error::new(ErrorKind::Conflict, message).with_diagnostic(diagnostic))
    }
}
