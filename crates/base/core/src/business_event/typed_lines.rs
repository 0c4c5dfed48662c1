//! The `lines` of a source, with its names resolved and its expressions typed.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    check::{Checked, Located},
    definition::{EventSource, SourceLines},
    derived_tables::name_taken,
    expression::column,
    typed_source::{SourceTables, TypedValue, table},
};
use crate::{
    Message, message,
    schema::{Column, LineJoin, LineLink, Name, ParentLink, TableSchema},
    segment::{Join, Scalar, Scope},
};

/// The typed `lines` of a source. Its expressions name the columns as the lines' own table does,
/// not as the joined table does.
pub(super) struct TypedLines {
    pub(super) tables: SourceTables,
    pub(super) link: LineLink,
    pub(super) filter: Option<Scalar>,
    pub(super) amount: Option<TypedValue>,
    pub(super) refund: Option<TypedValue>,
    pub(super) properties: BTreeMap<Name, TypedValue>,
}

impl TypedLines {
    pub(super) fn new(
        lines: &SourceLines,
        orders: &SourceTables,
        scope: &dyn Scope,
    ) -> Checked<Self> {
        let own = match &lines.table {
            Some(name) => table(name, scope).under(&["table"])?,
            None => orders.own.clone(),
        };
        let link = if lines.table.is_some() {
            child_link(&own, &orders.own).under(&["table"])?
        } else {
            LineLink::SameTable
        };
        let tables = SourceTables::new(own, &lines.lookups, &orders.lookups, scope)?;
        let filter = lines.filter.as_ref().map(|one| tables.condition(one));
        let amount = lines.amount.as_ref().map(|one| tables.number(one));
        let refund = lines.refund.as_ref().map(|one| tables.number(one));
        let typed = Self {
            link,
            filter: filter.transpose().under(&["where"])?,
            amount: amount.transpose().under(&["amount"])?,
            refund: refund.transpose().under(&["refund"])?,
            properties: tables.properties(&lines.properties)?,
            tables,
        };
        typed.check_column_names()?;
        Ok(typed)
    }

    /// Checks that each column that is read after the join still has a valid name with its prefix.
    fn check_column_names(&self) -> Result<(), Message> {
        let values = self.properties.values().chain(&self.refund);
        let read = values.flat_map(|value| value.scalar.columns());
        let read = read.filter(|one| one.table.is_none()).map(|one| &one.name);
        let lookups = self.tables.lookups.iter().map(|(join, _)| join);
        let direct = lookups.filter(|join| join.through.is_none());
        let keys = direct.flat_map(|join| &join.on).map(|(own, _)| own);
        match read.chain(keys).find(|name| joined_name(name).is_none()) {
            Some(name) => Err(name_taken(&format!("{}{name}", LineJoin::LINE_PREFIX))),
            None => Ok(()),
        }
    }

    /// The lines' columns as the joined table has them.
    pub(super) fn joined_columns(&self) -> impl Iterator<Item = Column> {
        self.tables
            .own
            .source_columns()
            .filter_map(|own| Some(Column::new(joined_name(&own.name)?, own.column_type)))
    }

    /// The lines' lookups, with their columns renamed as in the joined table.
    pub(super) fn joined_lookups(&self) -> Vec<(Join, TableSchema)> {
        let mut lookups = self.tables.lookups.clone();
        for (join, _) in lookups.iter_mut().filter(|one| one.0.through.is_none()) {
            for (own, _) in &mut join.on {
                *own = checked_name(own);
            }
        }
        lookups
    }
}

/// Rewrites a property or the refund of the lines to use the column names of the joined table.
pub(super) fn joined_value(value: &TypedValue) -> Scalar {
    value.scalar.map_columns(&|read| match read.table {
        Some(_) => Scalar::Column(read.clone()),
        None => column(&checked_name(&read.name)),
    })
}

fn joined_name(name: &Name) -> Option<Name> {
    Name::new(&format!("{}{name}", LineJoin::LINE_PREFIX)).ok()
}

fn checked_name(name: &Name) -> Name {
    joined_name(name).expect("`TypedLines::new` has checked its length")
}

fn child_link(child: &TableSchema, orders: &TableSchema) -> Result<LineLink, Message> {
    let parent = child.parent.as_ref().filter(|one| one.table == orders.name);
    match parent.map(|parent| &parent.link) {
        Some(ParentLink::Key(_)) => Ok(LineLink::Child),
        Some(ParentLink::Array(_)) => Ok(LineLink::Array),
        None => Err(message!(
            "event_lines_table",
            "`{table}` is not a child of `{parent}`: declare its `parent`, or omit `lines.table` \
             if the lines are the rows of `{parent}`",
            table = child.name,
            parent = orders.name
        )),
    }
}

/// The columns that identify an occurrence of a source that reads `orders`.
pub(super) fn occurrence<'a>(
    source: &'a EventSource,
    orders: &'a TableSchema,
    link: Option<LineLink>,
) -> Result<&'a [Name], Message> {
    let is_default = source.occurrence.is_empty() && source.lines_table().is_some();
    let key = if is_default {
        &orders.key
    } else {
        &source.occurrence
    };
    if link == Some(LineLink::Child) && BTreeSet::from_iter(key) != BTreeSet::from_iter(&orders.key)
    {
        return Err(message!(
            "event_order_key",
            "with a child table, `occurrence` must be the key of `{table}`: remove it",
            table = orders.name
        ));
    }
    if key.is_empty() && source.has_orders() {
        return Err(message!(
            "event_order_without_key",
            "`lines` and `total` need `occurrence`: add the columns that identify an order"
        ));
    }
    Ok(key)
}
