//! What `tagma import` prints, as text and as JSON.

use serde::Serialize;
use serde_json::{Value, json};
use tagma_client::thousands;
use tagma_proto::pb::{
    catalog::v1::{BusinessEventPreview, ProposalQuestion},
    ingest::v1::{ImportTable, LoadFigure, ProposeImportResponse, TableSample},
};

use super::source::source_name;
use crate::{
    commands::event::{preview_json, question_json},
    console::Console,
    output::{Grid, text},
};

/// The output of `--output json`.
#[derive(Debug, Default, Serialize)]
pub(super) struct ImportReport {
    pub(super) imported: bool,
    /// Whether the tables' effects are estimates.
    pub(super) dry_run: bool,
    tables: Vec<Value>,
    skipped: Vec<Value>,
    questions: Vec<Value>,
    /// The people in the cluster after the import.
    pub(super) people: Option<u64>,
    /// The figures of a purchase that the import has proposed.
    purchase: Option<Value>,
    /// The other events and the tags that the import has defined.
    pub(super) concepts: Vec<Value>,
    /// The bound consent columns of its tables, as `TABLE.COLUMN`.
    pub(super) consent_columns: Vec<String>,
    /// The files that `--out` has written.
    pub(super) files: Vec<String>,
}

impl ImportReport {
    pub(super) fn new(model: &ProposeImportResponse, samples: &[TableSample]) -> Self {
        let skipped = model.skipped.iter().map(|one| {
            json!({"source": source_name(&samples[one.sample as usize]), "reason": one.reason})
        });
        Self {
            tables: model
                .tables
                .iter()
                .map(|one| table_json(one, samples))
                .collect(),
            skipped: skipped.collect(),
            questions: model.questions.iter().map(question_json).collect(),
            ..Self::default()
        }
    }

    /// `effects` has the figures of each table, in their order.
    pub(super) fn set_effects(&mut self, effects: &[Vec<LoadFigure>]) {
        for (table, figures) in self.tables.iter_mut().zip(effects) {
            table["effect"] = figures.iter().map(figure_json).collect();
        }
    }

    pub(super) fn set_purchase(
        &mut self,
        preview: &BusinessEventPreview,
        questions: &[ProposalQuestion],
    ) {
        self.purchase = Some(preview_json(preview, questions));
    }
}

fn table_json(table: &ImportTable, samples: &[TableSample]) -> Value {
    let target = table.target.clone().unwrap_or_default();
    let sources = table
        .samples
        .iter()
        .map(|one| source_name(&samples[*one as usize]));
    let identifiers = target.identifiers.iter();
    let identifiers = identifiers.map(|one| json!({"type": one.r#type, "column": one.column}));
    json!({
        "table": target.table,
        "new": target.create,
        "sources": Value::from_iter(sources),
        "kind": text(&target.kind),
        "key": target.key,
        "identifiers": Value::from_iter(identifiers),
        "parent": text(&target.parent),
        "lookups": table.lookups,
        "guests_by": target.guests_by,
        "next_file": text(&target.next_file),
        "excluded": target.exclude,
        "concepts": table.concepts,
    })
}

fn figure_json(figure: &LoadFigure) -> Value {
    json!({
        "name": figure.name,
        "event": text(&figure.event),
        "before": figure.before,
        "after": figure.after,
    })
}

/// Prints a line per table, and then what is not loaded.
pub(super) fn describe_model(
    model: &ProposeImportResponse,
    samples: &[TableSample],
    console: &mut Console,
) {
    let mut grid = Grid::new(&[
        "table",
        "kind",
        "key",
        "identifiers",
        "parent",
        "next file",
        "rows",
    ]);
    let mut notes = Vec::new();
    for table in &model.tables {
        let target = table.target.clone().unwrap_or_default();
        let identifiers = target.identifiers.iter();
        let identifiers = identifiers.map(|one| format!("{}={}", one.r#type, one.column));
        let rows = table
            .samples
            .iter()
            .map(|one| samples[*one as usize].row_count);
        if !target.exclude.is_empty() {
            let columns = target.exclude.join(", ");
            notes.push(format!(
                "columns of `{}` that are not loaded: {columns}",
                target.table
            ));
        }
        if !table.concepts.is_empty() {
            let concepts = table.concepts.join(", ");
            notes.push(format!("`{}` provides: {concepts}", target.table));
        }
        grid.row([
            target.table.clone(),
            if target.create {
                target.kind.clone()
            } else {
                "(exists)".to_owned()
            },
            target.key.join(", "),
            Vec::from_iter(identifiers).join(", "),
            target.parent.clone(),
            target.next_file.clone(),
            thousands(rows.sum::<u64>()),
        ]);
    }
    if !model.tables.is_empty() {
        console.summary(&grid);
    }
    for skipped in &model.skipped {
        let name = source_name(&samples[skipped.sample as usize]);
        notes.push(format!("skipped {name}: {}", skipped.reason));
    }
    for note in notes {
        console.note(&note);
    }
}
