//! Maps a whole template: leaves out what lacks an input, and then its dependents.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    document::{Node, parse_json_document},
    error::ServiceError,
    schema::{Name, TagKind, UniqueText},
};

use crate::{
    Destination, DocumentState, MappedDocument, MappedProject, MappedTable, MissingInput,
    MissingKind, Template,
    inputs::{Inputs, LeftOut, Targets},
    proposal::Proposal,
    purchase::saved_purchase,
    template::TemplateDocument,
};

impl Template {
    /// Rewrites the documents for `destination`. `choices` has the counterpart of any key of a
    /// [`crate::MappedField`], or an empty string for none. The other keys get a proposal.
    ///
    /// # Errors
    /// Invalid for an unknown key, and for a counterpart that does not exist or does not fit.
    pub fn map(
        &self,
        destination: &Destination,
        choices: &BTreeMap<String, String>,
    ) -> Result<MappedProject, ServiceError> {
        let mut tables = self.mapped_tables(destination, choices)?;
        let mut targets = targets_of(&tables);
        let none = LeftOut::new();
        let inputs = Inputs::new(self, &destination.tables, &targets, &none);
        let purchase = self
            .purchase
            .as_ref()
            .map(|own| own.map(inputs, destination, choices));
        let purchase = purchase.unwrap_or_default();
        for field in tables.iter_mut().flat_map(|table| &mut table.columns) {
            if let Some(target) = purchase.targets.get(&field.key) {
                field.target = Some(target.clone());
            }
        }
        targets.extend(purchase.targets);
        let mut destination = destination.clone();
        destination.tables.extend(purchase.view);
        // Each pass reaches one more level of dependents. Definitions have no cycles.
        let mut left_out = purchase.left_out.clone();
        let mut documents = Vec::new();
        for _ in 0..=self.documents.len() {
            documents.clear();
            for document in &self.documents {
                let inputs = Inputs::new(self, &destination.tables, &targets, &left_out);
                documents.push(map_document(document, inputs, &destination));
            }
            let found = documents
                .iter()
                .filter(|d| d.state == DocumentState::LeftOut);
            let causes = |one: &MappedDocument| BTreeSet::from_iter(one.missing.iter().cloned());
            let found = found.map(|one| ((one.kind, one.name.clone()), causes(one)));
            let found = LeftOut::from_iter(found.chain(purchase.left_out.clone()));
            if found == left_out {
                break;
            }
            left_out = found;
        }
        let is_new = |one: &MappedDocument| matches!(one.state, DocumentState::New(_));
        if !documents.iter().any(|d| d.kind == "campaign" && is_new(d)) {
            documents.retain(|one| one.kind != "channel");
        }
        Ok(MappedProject {
            tables,
            documents: purchase.document.into_iter().chain(documents).collect(),
            notes: purchase.notes,
        })
    }

    /// The counterparts of the tables of the template's purchase, unless a saved purchase reads one
    /// of them. The caller should propose a purchase from their rows.
    ///
    /// # Errors
    /// As [`Self::map`].
    pub fn undefined_purchase_tables(
        &self,
        destination: &Destination,
        choices: &BTreeMap<String, String>,
    ) -> Result<Vec<Name>, ServiceError> {
        let targets = targets_of(&self.mapped_tables(destination, choices)?);
        let none = LeftOut::new();
        let mut inputs = Inputs::new(self, &destination.tables, &targets, &none);
        let tables = self
            .purchase
            .as_ref()
            .map(|own| own.counterparts(&mut inputs));
        Ok(tables
            .filter(|tables| saved_purchase(destination, tables).is_none())
            .unwrap_or_default())
    }

    fn mapped_tables(
        &self,
        destination: &Destination,
        choices: &BTreeMap<String, String>,
    ) -> Result<Vec<MappedTable>, ServiceError> {
        let proposal = Proposal {
            destination,
            used: &self.used_keys(),
            choices,
        };
        proposal.tables(self)
    }

    /// The keys of the tables, columns and events that any document reads.
    fn used_keys(&self) -> BTreeSet<String> {
        let (targets, left_out) = (Targets::new(), LeftOut::new());
        let mut inputs = Inputs::new(self, &[], &targets, &left_out);
        for document in &self.documents {
            inputs.rewritten(document);
        }
        if let Some(purchase) = &self.purchase {
            purchase.read_inputs(&mut inputs);
        }
        inputs.used
    }
}

fn targets_of(tables: &[MappedTable]) -> Targets {
    let mut targets = Targets::new();
    for table in tables {
        let fields = table.columns.iter().chain(&table.events);
        for field in fields.chain([&table.table]) {
            targets.extend(field.target.clone().map(|to| (field.key.clone(), to)));
        }
    }
    targets
}

fn map_document(
    document: &TemplateDocument,
    mut inputs: Inputs<'_>,
    destination: &Destination,
) -> MappedDocument {
    let TemplateDocument { kind, name, .. } = document;
    let left_out = |kind, key: &str| {
        let (key, display) = (key.to_owned(), document.display.clone());
        let cause = MissingInput { kind, key, display };
        (DocumentState::LeftOut, BTreeSet::from([cause]))
    };
    let node = inputs.rewritten(document);
    // No document reads the name tag, so any existing one serves as well.
    let is_name = document.tag.as_ref().and_then(|tag| tag.text) == Some(UniqueText::Name);
    let kinds = document.tag.as_ref().zip(destination.tags.get(name));
    let (state, missing) = if kinds.is_some_and(|(tag, other)| !is_comparable(tag.kind, *other)) {
        left_out(MissingKind::Name, name)
    } else if destination.has(kind, name) || (is_name && destination.has_name_tag) {
        (DocumentState::Exists, BTreeSet::new())
    } else if *kind == "campaign" && !destination.allows_campaigns {
        let (kind, key, display) = (MissingKind::Permission, String::new(), BTreeMap::new());
        let cause = MissingInput { kind, key, display };
        (DocumentState::LeftOut, BTreeSet::from([cause]))
    } else if !inputs.missing.is_empty() {
        (DocumentState::LeftOut, inputs.missing)
    } else if document.tag.is_some() && !is_valid(&node, destination) {
        left_out(MissingKind::Type, name)
    } else {
        (DocumentState::New(node), inputs.omitted)
    };
    MappedDocument {
        kind,
        name: name.clone(),
        display: document.display.clone(),
        state,
        missing: missing.into_iter().collect(),
    }
}

fn is_valid(node: &Node, destination: &Destination) -> bool {
    let json = serde_json::to_value(node).unwrap_or_default();
    parse_json_document(json, &destination.tables).is_ok()
}

/// Whether conditions that were written for a tag of one kind also apply to the other.
fn is_comparable(one: TagKind, other: TagKind) -> bool {
    let family = |kind| match kind {
        TagKind::Decimal { .. } => TagKind::Int,
        TagKind::Text => TagKind::Category,
        TagKind::Timestamp => TagKind::Date,
        other => other,
    };
    family(one) == family(other)
}
