//! What business events and metrics read, for lineage, and a copy of an event without the parts
//! that a caller may not see.
//!
//! In lineage, both views of an event are tables: they share the namespace of tables.

use std::collections::BTreeSet;

use super::{
    columns::{AMOUNTS, IS_ADJUSTMENT, ORDER_AMOUNT},
    definition::{BusinessEvent, EventSource, Refunds},
    expression::{NULL, fixed_name},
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

/// A table of a source, with the lookups that its expressions can read.
#[derive(Clone, Copy)]
struct ExpressionTables<'a> {
    own: &'a Name,
    lookups: &'a [Join],
}

impl ExpressionTables<'_> {
    fn lookup_inputs(self, table: &Name) -> Vec<DataObject> {
        let Some(position) = self.lookups.iter().position(|one| one.table == *table) else {
            return Vec::new();
        };
        let lookup = &self.lookups[position];
        let keys = lookup.through.as_ref().unwrap_or(self.own);
        let earlier = Self {
            lookups: &self.lookups[..position],
            ..self
        };
        let mut inputs = earlier.lookup_inputs(keys);
        inputs.extend(lookup.on.iter().map(|(own, _)| column_of(keys, own)));
        // A dependency on the table covers its key columns.
        inputs.push(DataObject::Table(table.clone()));
        inputs
    }

    fn value_inputs<'v>(self, values: impl IntoIterator<Item = &'v Scalar>) -> Vec<DataObject> {
        let mut inputs = Vec::new();
        for read in values.into_iter().flat_map(Scalar::columns) {
            let table = read.table.as_ref().unwrap_or(self.own);
            inputs.push(column_of(table, &read.name));
            inputs.extend(self.lookup_inputs(table));
        }
        inputs
    }

    fn visible_lookups(self, hidden: &BTreeSet<DataObject>) -> Vec<Join> {
        let is_visible = |lookup: &&Join| {
            let inputs = self.lookup_inputs(&lookup.table);
            !inputs.iter().any(|input| hidden.contains(input))
        };
        self.lookups.iter().filter(is_visible).cloned().collect()
    }
}

impl EventSource {
    fn order_tables(&self) -> ExpressionTables<'_> {
        ExpressionTables {
            own: &self.table,
            lookups: &self.lookups,
        }
    }

    fn line_tables(&self) -> ExpressionTables<'_> {
        ExpressionTables {
            own: self.lines_table().unwrap_or(&self.table),
            lookups: self
                .lines
                .as_ref()
                .map_or(&[], |one| one.lookups.as_slice()),
        }
    }

    /// The tables and columns that determine which lines and occurrences exist.
    fn row_inputs(&self) -> Vec<DataObject> {
        let mut values = Vec::from_iter(&self.filter);
        values.extend(self.status.iter().map(|status| &status.value));
        if let Some(Refunds::Where(condition)) = &self.refunds {
            values.push(condition);
        }
        let mut inputs = vec![DataObject::Table(self.table.clone())];
        let columns = self.time.iter().chain(&self.occurrence);
        inputs.extend(columns.map(|column| column_of(&self.table, column)));
        inputs.extend(self.order_tables().value_inputs(values));
        if let Some(lines) = &self.lines {
            inputs.extend(lines.table.clone().map(DataObject::Table));
            inputs.extend(self.line_tables().value_inputs(&lines.filter));
        }
        inputs
    }

    fn amount_inputs(&self) -> Vec<DataObject> {
        let mut values = Vec::from_iter(self.amount.iter().chain(&self.total));
        if let Some(Refunds::Column(refund)) = &self.refunds {
            values.push(refund);
        }
        let mut inputs = self.order_tables().value_inputs(values);
        if let Some(lines) = &self.lines {
            let values = lines.amount.iter().chain(&lines.refund);
            inputs.extend(self.line_tables().value_inputs(values));
        }
        inputs
    }

    fn hide(&mut self, event: &Name, hidden: &BTreeSet<DataObject>) {
        let is_hidden = |column: &Name| hidden.contains(&column_of(event, column));
        self.properties.retain(|(name, _)| !is_hidden(name));
        self.lookups = self.order_tables().visible_lookups(hidden);
        let hides_amounts = AMOUNTS.map(fixed_name).iter().any(is_hidden);
        let line_lookups = self.line_tables().visible_lookups(hidden);
        if let Some(lines) = &mut self.lines {
            lines.properties.retain(|(name, _)| !is_hidden(name));
            lines.lookups = line_lookups;
            if hides_amounts {
                lines.amount = None;
                lines.refund = None;
            }
        }
        if hides_amounts {
            self.amount = None;
            // Keep a NULL total, so that rows with the same key still form one order.
            self.total = self.total.is_some().then_some(NULL);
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
            if !self.has_property(ORDER_AMOUNT) {
                add(column_of(&self.name, &fixed_name(ORDER_AMOUNT)), inputs);
            }
        }
        if self.has_lines() && !self.has_property(IS_ADJUSTMENT) {
            let name = fixed_name(IS_ADJUSTMENT);
            add(column_of(&self.name, &name), Vec::new());
        }
        for part in self.parts() {
            for (name, value) in &part.properties {
                let inputs = part.order_tables().value_inputs([value]);
                add(column_of(&self.name, name), inputs);
            }
            for (name, value) in part.lines.iter().flat_map(|lines| &lines.properties) {
                let inputs = part.line_tables().value_inputs([value]);
                add(column_of(&self.name, name), inputs);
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

    /// A copy without hidden amounts, properties and lookups. It has the same lines, except for
    /// the adjustment lines that only amounts cause.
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
