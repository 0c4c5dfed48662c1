//! What deliveries, campaigns and channels read, in the terms of the lineage.

use std::collections::BTreeSet;

use tagma_core::{
    catalog::{DataObject, Lineage},
    schema::Name,
    segment::parse,
};

use crate::{
    campaign::{CampaignSpec, RowRead, Start, Step},
    spec::{DeliverySpec, Goal},
};

/// Segment expressions that together read everything that a delivery or campaign reads, except for
/// addresses.
pub struct DeliveryInputs(pub Vec<String>);

impl DeliveryInputs {
    /// Of a send or sync.
    pub fn of_delivery(spec: &DeliverySpec) -> Self {
        Self::new(
            vec![spec.audience.as_str()],
            &spec.tags(),
            spec.goal.as_ref(),
        )
    }

    /// Of a campaign: its start, steps, messages and goal.
    pub fn of_campaign(spec: &CampaignSpec) -> Self {
        let mut inputs = Self::new(spec.expressions(), &spec.tags(), spec.goal.as_ref());
        if let Start::Enters(segment) = &spec.start {
            inputs.0.push(format!("segment('{segment}')"));
        }
        spec.row_reads()
            .iter()
            .for_each(|rows| inputs.add_rows(rows));
        inputs
    }

    /// The part of [`Self::of_campaign`] that one step reads.
    pub fn of_step(spec: &CampaignSpec, step: &Step) -> Self {
        let mut inputs = Self::new(step.expressions().collect(), &spec.tags_of(step), None);
        let reads = spec.row_reads_of(step);
        reads.iter().for_each(|rows| inputs.add_rows(rows));
        inputs
    }

    /// Of a single tag.
    pub fn of_tag(name: &str) -> Self {
        Self(vec![has_value(name)])
    }

    /// Of these expressions, tags and goal, in that order.
    pub fn new(expressions: Vec<&str>, tags: &[String], goal: Option<&Goal>) -> Self {
        let mut all: Vec<String> = expressions.into_iter().map(str::to_owned).collect();
        all.extend(tags.iter().map(|tag| has_value(tag)));
        let mut inputs = Self(all);
        if let Some(goal) = goal {
            inputs.add_rows(&RowRead {
                table: &goal.table,
                conditions: goal.filter.as_deref().into_iter().collect(),
                columns: goal.value.clone().into_iter().collect(),
            });
        }
        inputs
    }

    fn add_rows(&mut self, read: &RowRead<'_>) {
        let rows = format!("SELECT 1 FROM {}", quoted(read.table));
        let columns = read.columns.iter().map(|column| has_value(column));
        let conditions = read.conditions.iter().map(|&one| one.to_owned());
        // The line break ends a trailing comment.
        let exists = |one: String| format!("EXISTS ({rows} WHERE {one}\n)");
        self.0.extend(conditions.chain(columns).map(exists));
        self.0.push(format!("EXISTS ({rows})"));
    }

    /// The tables, columns, tags, segments and lists that are read directly.
    pub fn objects(&self, lineage: &Lineage) -> BTreeSet<DataObject> {
        let exprs = self.0.iter().filter_map(|text| parse(text).ok());
        exprs.flat_map(|expr| lineage.inputs_of(&expr)).collect()
    }
}

/// A name as a quoted identifier of an expression.
pub fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

fn has_value(name: &str) -> String {
    format!("{} IS NOT NULL", quoted(name))
}

/// What a channel's `address` or `staff` reads: a tag, or a table and its column.
pub fn address_objects(source: &str) -> Vec<DataObject> {
    let names = source.split('.').filter_map(|part| Name::new(part).ok());
    match names.collect::<Vec<_>>().as_slice() {
        [tag] => vec![DataObject::Tag(tag.clone())],
        [table, column] => vec![
            DataObject::Table(table.clone()),
            DataObject::Column(table.clone(), column.clone()),
        ],
        _ => Vec::new(),
    }
}
