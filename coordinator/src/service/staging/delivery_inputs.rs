//! What deliveries, campaigns and channels read, in the terms of the lineage.

use std::collections::BTreeSet;

use tagma_core::{
    catalog::{DataObject, Lineage},
    schema::Name,
    segment::parse,
};
use tagma_delivery::{
    campaign::{CampaignSpec, Start},
    spec::{DeliverySpec, Goal},
};

/// Segment expressions that together read everything that a delivery or campaign reads, except for
/// addresses.
pub(in crate::service) struct DeliveryInputs(pub(in crate::service) Vec<String>);

impl DeliveryInputs {
    pub(in crate::service) fn of_delivery(spec: &DeliverySpec) -> Self {
        Self::new(
            vec![spec.audience.as_str()],
            &spec.tags(),
            spec.goal.as_ref(),
        )
    }

    pub(in crate::service) fn of_campaign(spec: &CampaignSpec) -> Self {
        let mut inputs = Self::new(spec.expressions(), &spec.tags(), spec.goal.as_ref());
        if let Start::Enters(segment) = &spec.start {
            inputs.0.push(format!("segment('{segment}')"));
        }
        inputs
    }

    pub(in crate::service) fn of_tag(name: &str) -> Self {
        Self(vec![has_value(name)])
    }

    fn new(expressions: Vec<&str>, tags: &[String], goal: Option<&Goal>) -> Self {
        let mut all: Vec<String> = expressions.into_iter().map(str::to_owned).collect();
        all.extend(tags.iter().map(|tag| has_value(tag)));
        if let Some(goal) = goal {
            let rows = format!("SELECT 1 FROM {}", quoted(&goal.table));
            let value = goal.value.as_deref().map(has_value);
            let conditions = goal.filter.iter().chain(&value);
            // The line break ends a trailing comment.
            all.extend(conditions.map(|one| format!("EXISTS ({rows} WHERE {one}\n)")));
            all.push(format!("EXISTS ({rows})"));
        }
        Self(all)
    }

    /// The tables, columns, tags, segments and lists that are read directly.
    pub(in crate::service) fn objects(&self, lineage: &Lineage) -> BTreeSet<DataObject> {
        let exprs = self.0.iter().filter_map(|text| parse(text).ok());
        exprs.flat_map(|expr| lineage.inputs_of(&expr)).collect()
    }
}

fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

fn has_value(name: &str) -> String {
    format!("{} IS NOT NULL", quoted(name))
}

/// What a channel's `address` or `staff` reads: a tag, or a table and its column.
pub(in crate::service) fn address_objects(source: &str) -> Vec<DataObject> {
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
