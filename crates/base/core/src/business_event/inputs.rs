//! What events and metrics read, for lineage, and an event without its hidden parts.
//!
//! In lineage, both views of an event are tables: they share the namespace of tables.

use std::collections::BTreeSet;

use super::{
    columns::AMOUNTS,
    definition::{BusinessEvent, EventSource, Refunds},
    expression::fixed_name,
    metric::{Metric, MetricDefinition, MetricRef},
};
use crate::{
    catalog::DataObject,
    schema::Name,
    segment::{Join, Scalar},
};

fn column_of(table: &Name, column: &Name) -> DataObject {
    DataObject::Column(table.clone(), column.clone())
}

fn lookup_inputs(table: &Name, lookup: &Join) -> Vec<DataObject> {
    let own = lookup.on.iter().map(|(own, _)| column_of(table, own));
    // A table includes its key.
    own.chain([DataObject::Table(lookup.table.clone())])
        .collect()
}

impl EventSource {
    fn value_inputs(&self, value: &Scalar) -> Vec<DataObject> {
        let mut inputs = Vec::new();
        for read in value.columns() {
            let table = read.table.as_ref().unwrap_or(&self.table);
            inputs.push(column_of(table, &read.name));
            if let Some(lookup) = self.lookups.iter().find(|one| one.table == *table) {
                inputs.extend(lookup_inputs(&self.table, lookup));
            }
        }
        inputs
    }

    /// What decides which lines and occurrences exist.
    fn row_inputs(&self) -> Vec<DataObject> {
        let mut values = Vec::from_iter(&self.filter);
        values.extend(self.status.iter().map(|status| &status.value));
        if let Some(Refunds::Where(condition)) = &self.refunds {
            values.push(condition);
        }
        let mut inputs = vec![DataObject::Table(self.table.clone())];
        let columns = self.time.iter().chain(&self.occurrence);
        inputs.extend(columns.map(|column| column_of(&self.table, column)));
        inputs.extend(values.into_iter().flat_map(|one| self.value_inputs(one)));
        inputs
    }

    fn amount_inputs(&self) -> Vec<DataObject> {
        let mut values = Vec::from_iter(&self.amount);
        if let Some(Refunds::Column(refund)) = &self.refunds {
            values.push(refund);
        }
        Vec::from_iter(values.into_iter().flat_map(|one| self.value_inputs(one)))
    }

    fn hide(&mut self, event: &Name, hidden: &BTreeSet<DataObject>) {
        let is_hidden = |column: &Name| hidden.contains(&column_of(event, column));
        self.properties.retain(|(name, _)| !is_hidden(name));
        self.lookups.retain(|lookup| {
            let inputs = lookup_inputs(&self.table, lookup);
            !inputs.iter().any(|input| hidden.contains(input))
        });
        if AMOUNTS.map(fixed_name).iter().any(is_hidden) {
            self.amount = None;
            self.refunds
                .take_if(|one| matches!(one, Refunds::Column(_)));
        }
        if let Some(Refunds::Table(refunds)) = &mut self.refunds {
            refunds.hide(event, hidden);
        }
    }
}

impl BusinessEvent {
    /// The objects that it defines, each with what it reads directly. An object can repeat.
    pub fn lineage(&self) -> Vec<(DataObject, Vec<DataObject>)> {
        let whole = DataObject::Table(self.name.clone());
        let occurrences = self.occurrences_view();
        let rows = self.parts().flat_map(EventSource::row_inputs);
        let mut objects = vec![
            (whole.clone(), Vec::from_iter(rows)),
            (DataObject::Rows(self.name.clone()), vec![whole.clone()]),
            (DataObject::Table(occurrences.clone()), vec![whole.clone()]),
            (DataObject::Rows(occurrences.clone()), vec![whole.clone()]),
        ];
        let mut add = |column: DataObject, mut inputs: Vec<DataObject>| {
            inputs.push(whole.clone());
            objects.push((column, inputs));
        };
        if self.has_amount() {
            // Any two amounts reveal the third, so they share one label.
            let inputs = Vec::from_iter(self.parts().flat_map(EventSource::amount_inputs));
            for name in AMOUNTS.map(fixed_name) {
                add(column_of(&self.name, &name), inputs.clone());
                add(column_of(&occurrences, &name), inputs.clone());
            }
        }
        for part in self.parts() {
            for (name, value) in &part.properties {
                add(column_of(&self.name, name), part.value_inputs(value));
            }
        }
        for metric in self.built_in_metrics() {
            let inputs = metric.inputs();
            add(
                DataObject::Metric(MetricRef {
                    event: Some(self.name.clone()),
                    name: metric.name,
                }),
                inputs,
            );
        }
        objects
    }

    /// A copy without hidden amounts, properties and lookups. It has the same lines.
    pub(crate) fn hiding(&self, hidden: &BTreeSet<DataObject>) -> Self {
        let mut visible = self.clone();
        for source in &mut visible.sources {
            source.hide(&self.name, hidden);
        }
        visible
    }
}

impl DataObject {
    /// A metric that has its own document.
    pub fn stored_metric(name: Name) -> Self {
        Self::Metric(MetricRef { event: None, name })
    }
}

impl Metric {
    /// What it reads directly: an event and its columns, or other metrics.
    pub fn inputs(&self) -> Vec<DataObject> {
        match &self.definition {
            MetricDefinition::Measure(measure) => {
                let columns = measure.read().columns.into_iter();
                let columns = columns.map(|name| DataObject::Column(measure.event.clone(), name));
                Vec::from_iter(columns.chain([DataObject::Table(measure.event.clone())]))
            }
            MetricDefinition::Formula(formula) => {
                let operands = formula.columns().into_iter();
                operands.map(|one| DataObject::Metric(one.into())).collect()
            }
        }
    }
}
