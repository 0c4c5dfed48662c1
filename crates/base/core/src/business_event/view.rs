//! The columns of a business event's two views, and their types across all sources.

use std::collections::BTreeMap;

use super::{
    check::{Checked, Located},
    columns::{
        AMOUNT, AMOUNTS, EVENT, IS_ADJUSTMENT, IS_REFUND, NET_AMOUNT, NO_SHOW, OCCURRENCE,
        ORDER_AMOUNT, REFUND, SOURCE, STATUS, TS,
    },
    definition::{BusinessEvent, EventKind, EventSource},
    expression::fixed_name,
    typed_lines::TypedLines,
    typed_source::{PRECISION, TypedSource, TypedValue, wrong_type},
};
use crate::{
    Message, message,
    schema::{Column, ColumnType, Name, TableKind, TableSchema},
    segment::{BindError, Scalar, Scope},
};

pub(super) const OCCURRENCES_SUFFIX: &str = "_occurrences";

/// The digits of the largest 64-bit integer.
const INT_DIGITS: u8 = 19;

/// One of the two relations that a business event defines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventView {
    /// `EVENT`: a row per counted line or refund line.
    Lines,
    /// `EVENT_occurrences`: a row per occurrence. Only SQL reads it.
    Occurrences,
}

impl EventView {
    /// The event and the view that the name of a relation would mean.
    pub fn split(name: &str) -> (&str, Self) {
        match name.strip_suffix(OCCURRENCES_SUFFIX) {
            Some(event) => (event, Self::Occurrences),
            None => (name, Self::Lines),
        }
    }
}

/// A business event whose sources have been resolved and type-checked against their tables.
pub(super) struct TypedEvent {
    /// Each source with its refund table.
    pub(super) sources: Vec<(TypedSource, Option<TypedSource>)>,
    property_types: BTreeMap<Name, ColumnType>,
}

impl TypedEvent {
    pub(super) fn new(event: &BusinessEvent, scope: &dyn Scope) -> Checked<Self> {
        let mut typed = Self {
            sources: Vec::new(),
            property_types: BTreeMap::new(),
        };
        for (position, source) in event.sources.iter().enumerate() {
            let added = typed.add_source(source, &event.sources[..position], scope);
            added.under(&["sources", &position.to_string()])?;
        }
        for position in 0..event.sources.len() {
            let checked = typed.check_yields_to(event, position);
            checked.under(&["sources", &position.to_string(), "yields_to"])?;
        }
        Ok(typed)
    }

    fn check_yields_to(&self, event: &BusinessEvent, position: usize) -> Result<(), Message> {
        let Some(name) = &event.sources[position].yields_to else {
            return Ok(());
        };
        let first = event.yielded_to(position);
        let chain = std::iter::successors(first, |next| event.yielded_to(*next));
        let is_cycle = chain.take(event.sources.len()).any(|next| next == position);
        let length = |number: usize| self.sources[number].0.key.len();
        if is_cycle || length(position) == 0 || first.map(length) != Some(length(position)) {
            return Err(message!(
                "event_yields_to",
                "cannot yield to `{name}`: it must be another source of the event that does not \
                 yield to this one, and both need an `occurrence` with the same number of columns",
                name
            ));
        }
        Ok(())
    }

    fn add_source(
        &mut self,
        source: &EventSource,
        earlier: &[EventSource],
        scope: &dyn Scope,
    ) -> Checked<()> {
        if earlier.iter().any(|other| other.name == source.name) {
            let problem = message!(
                "event_source_repeated",
                "two sources are named `{name}`: give each its own `name`",
                name = source.name
            );
            return Err(problem).under(&["name"]);
        }
        let lines = self.part(source, scope)?;
        let refunds = source.refund_table().map(|table| self.part(table, scope));
        let refunds = refunds.transpose().under(&["refunds"])?;
        let key_length = refunds.as_ref().map_or(0, |refunds| refunds.key.len());
        if key_length != 0 && key_length != lines.key.len() {
            let problem = message!(
                "event_refund_key",
                "the `occurrence` of a refund table must have as many columns as its source's"
            );
            return Err(problem).under(&["refunds", "occurrence"]);
        }
        self.sources.push((lines, refunds));
        Ok(())
    }

    fn part(&mut self, source: &EventSource, scope: &dyn Scope) -> Checked<TypedSource> {
        let typed = TypedSource::new(source, scope)?;
        self.add_properties(&typed.properties)?;
        if let Some(lines) = &typed.lines {
            self.add_properties(&lines.properties).under(&["lines"])?;
        }
        Ok(typed)
    }

    fn add_properties(&mut self, properties: &BTreeMap<Name, TypedValue>) -> Checked<()> {
        for (name, value) in properties {
            let found = value.column_type;
            let known = self.property_types.entry(name.clone()).or_insert(found);
            let common = common_type(*known, found);
            let common = common.ok_or_else(|| wrong_type(name, found, &known.to_string()));
            *known = common.under(&["properties", name.as_str()])?;
        }
        Ok(())
    }

    fn parts(&self) -> impl Iterator<Item = &TypedSource> {
        let sources = self.sources.iter();
        sources.flat_map(|(lines, refunds)| std::iter::once(lines).chain(refunds))
    }

    fn key_type(&self) -> ColumnType {
        let types = self.parts().filter_map(|part| match part.key.as_slice() {
            [] => None,
            [only] => Some(only.column_type),
            _ => Some(ColumnType::Text),
        });
        let same = |left, right| {
            if left == right {
                left
            } else {
                ColumnType::Text
            }
        };
        types.reduce(same).unwrap_or(ColumnType::Text)
    }

    fn amount_type(&self) -> Option<ColumnType> {
        let parts = self.parts();
        let amounts = parts.flat_map(|part| part.amount.iter().chain(&part.refund_column));
        let refunds = self.lines().flat_map(|lines| &lines.refund);
        let types = amounts.chain(refunds).map(|amount| amount.column_type);
        // An adjustment line is a total minus a sum of lines, so the sum's type must fit too.
        let with_lines = self.parts().filter(|part| part.lines.is_some());
        let types = types.chain(with_lines.filter_map(TypedSource::sum_type));
        types.reduce(|left, right| common_type(left, right).unwrap_or(left))
    }

    fn lines(&self) -> impl Iterator<Item = &TypedLines> {
        self.parts().flat_map(|part| &part.lines)
    }

    /// The column `order_amount`, unless the event has no amount or a property of that name.
    pub(super) fn order_amount(&self, event: &BusinessEvent) -> Option<Column> {
        let exists = event.has_amount() && !event.has_property(ORDER_AMOUNT);
        let amount = self.amount_type().filter(|_| exists)?;
        Some(fixed_column(ORDER_AMOUNT, widened(amount, PRECISION)))
    }

    /// The columns of the view of lines.
    pub(super) fn columns(&self, event: &BusinessEvent) -> Vec<Column> {
        let mut columns = vec![
            fixed_column(TS, ColumnType::Timestamp),
            fixed_column(EVENT, ColumnType::Text),
            fixed_column(SOURCE, ColumnType::Text),
            fixed_column(OCCURRENCE, self.key_type()),
            fixed_column(STATUS, ColumnType::Text),
            fixed_column(IS_REFUND, ColumnType::Bool),
        ];
        if let Some(amount) = self.amount_type().filter(|_| event.has_amount()) {
            let subtracts = self.parts().any(|part| part.refund_column.is_some())
                || self.lines().any(|lines| lines.refund.is_some());
            columns.extend([
                fixed_column(AMOUNT, amount),
                fixed_column(REFUND, amount),
                fixed_column(NET_AMOUNT, widened(amount, u8::from(subtracts))),
            ]);
        }
        if event.has_lines() && !event.has_property(IS_ADJUSTMENT) {
            columns.push(fixed_column(IS_ADJUSTMENT, ColumnType::Bool));
        }
        columns.extend(
            event
                .properties()
                .into_iter()
                .map(|name| Column::new(name.clone(), self.property_types[name])),
        );
        columns
    }

    /// Gives a property the display names of the first column that it copies.
    fn label_property(&self, name: &Name, view: &mut TableSchema) {
        let of_orders = self.parts().map(|part| (&part.tables, &part.properties));
        let of_lines = self.lines().map(|lines| (&lines.tables, &lines.properties));
        let mut all = of_orders.chain(of_lines);
        let copied = all.find_map(|(tables, properties)| match &properties.get(name)?.scalar {
            Scalar::Column(read) => tables.find(read).ok(),
            _ => None,
        });
        let Some((table, column)) = copied else {
            return;
        };
        if let Some(display) = table.display_names.get(&column.name) {
            view.display_names.insert(name.clone(), display.clone());
        }
        if let Some(labels) = table.labels.columns.get(&column.name) {
            view.labels.columns.insert(name.clone(), labels.clone());
        }
    }
}

impl BusinessEvent {
    /// The name of its view of occurrences.
    pub fn occurrences_view(&self) -> Name {
        // Only an event that `check` rejects has too long a name.
        let name = Name::new(&format!("{}{OCCURRENCES_SUFFIX}", self.name));
        name.unwrap_or_else(|_| self.name.clone())
    }

    /// A view as the schema of an events table. As in any table, `oneid` is implicit.
    ///
    /// # Errors
    /// [`BindError::Definition`] if the event does not fit the tables of `scope`.
    pub fn view_schema(
        &self,
        view: EventView,
        scope: &dyn Scope,
    ) -> Result<TableSchema, BindError> {
        let typed = TypedEvent::new(self, scope).map_err(|error| error.in_event(&self.name))?;
        let mut schema = events_table(self.name.clone(), typed.columns(self));
        let first = typed.sources.first();
        schema.timezone = first.and_then(|(lines, _)| lines.tables.own.timezone.clone());
        if view == EventView::Occurrences {
            schema.name = self.occurrences_view();
            schema.columns.retain_mut(|column| {
                let is_sum = AMOUNTS.contains(&column.name.as_str());
                if is_sum {
                    column.column_type = widened(column.column_type, PRECISION);
                }
                is_sum || [TS, SOURCE, OCCURRENCE].contains(&column.name.as_str())
            });
        } else {
            schema.event = Some(fixed_name(EVENT));
            schema.labels.display.clone_from(&self.display);
            if !self.display.is_empty() {
                let events = &mut schema.labels.events;
                events.insert(self.name.to_string(), self.display.clone());
            }
            for name in self.properties() {
                typed.label_property(name, &mut schema);
            }
        }
        let columns = schema.columns.iter();
        let labels = columns.filter_map(|one| Some((one.name.clone(), self.label(&one.name)?)));
        schema.labels.columns.extend(labels);
        Ok(schema)
    }

    /// The view of lines, followed by `order_amount`: every column that a query can name.
    ///
    /// # Errors
    /// As [`Self::view_schema`].
    pub fn full_schema(&self, scope: &dyn Scope) -> Result<TableSchema, BindError> {
        let typed = TypedEvent::new(self, scope).map_err(|error| error.in_event(&self.name))?;
        let mut schema = self.view_schema(EventView::Lines, scope)?;
        if let Some(column) = typed.order_amount(self) {
            let label = bilingual("Order amount", "订单金额");
            schema.labels.columns.insert(column.name.clone(), label);
            schema.columns.push(column);
        }
        Ok(schema)
    }

    fn label(&self, column: &Name) -> Option<BTreeMap<String, String>> {
        let is_purchase = self.kind == EventKind::Purchase;
        Some(match column.as_str() {
            TS => bilingual("Time", "时间"),
            EVENT => bilingual("Event", "事件"),
            SOURCE => bilingual("Source", "来源"),
            OCCURRENCE if is_purchase => bilingual("Order", "订单号"),
            OCCURRENCE => bilingual("Occurrence", "编号"),
            STATUS => bilingual("Status", "状态"),
            IS_REFUND => bilingual("Is a refund", "是否退款记录"),
            AMOUNT if is_purchase => bilingual("Amount paid", "实付金额"),
            AMOUNT => bilingual("Amount", "金额"),
            REFUND => bilingual("Refund", "退款金额"),
            NO_SHOW if self.kind == EventKind::Booking => bilingual("No-show", "是否爽约"),
            IS_ADJUSTMENT if !self.has_property(IS_ADJUSTMENT) => {
                bilingual("Is shipping or an adjustment", "是否运费及调整")
            }
            NET_AMOUNT => bilingual("Net amount", "净额"),
            _ => return None,
        })
    }
}

pub(super) fn bilingual(english: &str, chinese: &str) -> BTreeMap<String, String> {
    BTreeMap::from([("en".into(), english.into()), ("zh".into(), chinese.into())])
}

pub(super) fn fixed_column(name: &str, column_type: ColumnType) -> Column {
    Column::new(fixed_name(name), column_type)
}

/// The type that holds the values of both types; `None` if they differ and are not both exact
/// numbers.
fn common_type(left: ColumnType, right: ColumnType) -> Option<ColumnType> {
    if left == right {
        return Some(left);
    }
    let digits = |column_type| match column_type {
        ColumnType::Int => Some((INT_DIGITS, 0)),
        ColumnType::Decimal { precision, scale } => Some((precision - scale, scale)),
        _ => None,
    };
    let (left_whole, left_scale) = digits(left)?;
    let (right_whole, right_scale) = digits(right)?;
    let scale = left_scale.max(right_scale);
    let precision = (left_whole.max(right_whole) + scale).min(PRECISION);
    Some(ColumnType::Decimal { precision, scale })
}

fn widened(mut column_type: ColumnType, digits: u8) -> ColumnType {
    if let ColumnType::Decimal { precision, .. } = &mut column_type {
        *precision = (*precision + digits).min(PRECISION);
    }
    column_type
}

impl TableSchema {
    /// The table `segment_NAME`, in which SQL finds the OneIDs of a saved segment. `None` if that
    /// name is too long.
    pub fn of_segment(segment: &Name) -> Option<Self> {
        let name = Name::new(&format!("segment_{segment}")).ok()?;
        Some(Self {
            time: None,
            ..events_table(name, Vec::new())
        })
    }
}

fn events_table(name: Name, columns: Vec<Column>) -> TableSchema {
    TableSchema {
        columns,
        time: Some(fixed_name(TS)),
        ..TableSchema::new(name, TableKind::Events)
    }
}
