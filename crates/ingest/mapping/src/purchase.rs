//! Finds the counterpart of a template's purchase: the user's own, or one that is proposed.
//!
//! Documents read the purchase like a table. Its keys (`EVENT`, `EVENT.COLUMN` and `EVENT:SOURCE`)
//! cannot be chosen: they follow from the counterparts of its sources' tables and columns.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    ErrorKind, Message, ToMessage,
    business_event::{
        BusinessEvent, Definitions, EventKind, EventSource, EventView, Refunds, StatusClass,
        column, parse_expression,
    },
    document::ToDocument,
    error::ServiceError,
    message,
    schema::{Column, Name, TableSchema},
    segment::{BindError, Scalar, print_scalar},
};

use crate::{
    Destination, DocumentState, MappedDocument, MissingInput, MissingKind,
    inputs::{Inputs, LeftOut, PURCHASE_PART, Targets},
    proposal::{names, type_fits},
    synonyms::similarity,
    template::{column_display, is_event_column},
    tokens::literal,
};

/// A template's business event. Its sources have their tables' names, its amounts are columns, and
/// its properties are columns of the same name.
#[derive(Debug)]
pub(crate) struct TemplatePurchase {
    pub(crate) event: BusinessEvent,
    pub(crate) view: TableSchema,
}

/// What becomes of a template's purchase.
#[derive(Default)]
pub(crate) struct MappedPurchase {
    pub(crate) document: Option<MappedDocument>,
    /// The view of the counterpart.
    pub(crate) view: Option<TableSchema>,
    /// For its own keys and its sources' amounts. The target of a source is a list of literals.
    pub(crate) targets: Targets,
    /// The causes for its keys without a target.
    pub(crate) left_out: LeftOut,
    pub(crate) notes: Vec<Message>,
}

struct PurchaseMapper<'a> {
    own: &'a TemplatePurchase,
    inputs: Inputs<'a>,
    destination: &'a Destination,
    choices: &'a BTreeMap<String, String>,
    mapped: MappedPurchase,
}

impl TemplatePurchase {
    pub(crate) fn new(event: BusinessEvent, tables: &[TableSchema]) -> Result<Self, ServiceError> {
        let view = view_of(&event, tables);
        let mut view = view.map_err(|error| ServiceError::wrap(ErrorKind::Internal, &error))?;
        let read = event.tables();
        for table in tables.iter().filter(|table| read.contains(&table.name)) {
            view.sensitivity.extend(table.sensitivity.clone());
        }
        Ok(Self { event, view })
    }

    /// Looks up every key that the sources read.
    pub(crate) fn read_inputs(&self, inputs: &mut Inputs<'_>) {
        for source in &self.event.sources {
            let properties = source.properties.iter().map(|(_, value)| value);
            for value in source.filter.iter().chain(&source.amount).chain(properties) {
                inputs.scalar(source, value);
            }
        }
    }

    /// The counterparts of its sources' tables.
    pub(crate) fn counterparts(&self, inputs: &mut Inputs<'_>) -> Vec<Name> {
        let sources = self.event.sources.iter();
        let tables = sources.filter_map(|source| inputs.source_table(source));
        let mut tables = Vec::from_iter(tables.map(|table| table.name.clone()));
        tables.dedup();
        tables
    }

    pub(crate) fn map<'a>(
        &'a self,
        inputs: Inputs<'a>,
        destination: &'a Destination,
        choices: &'a BTreeMap<String, String>,
    ) -> MappedPurchase {
        let mut mapper = PurchaseMapper {
            own: self,
            inputs,
            destination,
            choices,
            mapped: MappedPurchase::default(),
        };
        mapper.mapped.document = Some(mapper.document());
        mapper.mapped
    }
}

impl<'a> Inputs<'a> {
    fn source_table(&mut self, source: &EventSource) -> Option<&'a TableSchema> {
        self.table(self.template.table(source.table.as_str())?)
    }

    /// An expression of a source over its table's counterpart. `None`: something is missing.
    fn scalar(&mut self, source: &EventSource, value: &Scalar) -> Option<Scalar> {
        let table = self.template.table(source.table.as_str());
        let (text, missing) = self.attempt(|own| own.row_condition(&print_scalar(value), table));
        let value = parse_expression(&text).ok().filter(|_| missing.is_empty());
        self.missing.extend(missing);
        value
    }
}

impl PurchaseMapper<'_> {
    fn document(&mut self) -> MappedDocument {
        let own = self.own;
        let saved = saved_purchase(self.destination, &own.counterparts(&mut self.inputs));
        let event = saved.cloned().unwrap_or_else(|| self.new_event());
        let mut missing = BTreeSet::new();
        for source in &own.event.sources {
            missing.extend(self.link_source(source, &event));
        }
        let key = own.view.name.to_string();
        let view = (!event.sources.is_empty()).then(|| view_of(&event, &self.destination.tables));
        if let Some(Err(error)) = &view {
            self.mapped.notes.push(error.to_message());
            missing.insert(MissingInput {
                kind: MissingKind::Type,
                key: event.name.to_string(),
                display: event.display.clone(),
            });
        }
        let state = if let Some(Ok(view)) = view {
            for column in &own.view.columns {
                self.link_column(column, &event, &view);
            }
            self.mapped.targets.insert(key, event.name.to_string());
            self.mapped.view = Some(view);
            self.mapped.notes.insert(0, event.describe());
            if saved.is_some() {
                missing.clear();
                DocumentState::Exists
            } else {
                DocumentState::New(event.to_document())
            }
        } else {
            self.mapped
                .left_out
                .insert((PURCHASE_PART, key), missing.clone());
            DocumentState::LeftOut
        };
        if !event.confirmed && state != DocumentState::LeftOut {
            self.mapped.notes.push(message!(
                "template_purchase_unconfirmed",
                "`{event}` is a proposal: its figures are labelled as unconfirmed until you check \
                 and confirm it",
                event = event.name
            ));
        }
        MappedDocument {
            kind: "business_event",
            name: event.name.to_string(),
            display: event.display,
            state,
            missing: missing.into_iter().collect(),
        }
    }

    fn new_event(&mut self) -> BusinessEvent {
        let own = &self.own.event;
        let numbered = (2..u32::MAX).map(|number| format!("purchase_{number}"));
        let mut names = std::iter::once("purchase".to_owned()).chain(numbered);
        let name = names.find(|name| !self.destination.has("business_event", name));
        let name = name.and_then(|name| Name::new(&name).ok());
        let mut event = BusinessEvent {
            name: name.expect("a numbered name is free"),
            confirmed: false,
            sources: Vec::new(),
            ..own.clone()
        };
        // All sources give a property the name that it has in the first.
        let mut property_names: BTreeMap<&Name, Name> = BTreeMap::new();
        for wanted in &own.sources {
            let is_new = |one: &EventSource| event.sources.iter().all(|old| old.table != one.table);
            let Some(mut source) = self.new_source(wanted).filter(is_new) else {
                continue;
            };
            for (name, value) in &wanted.properties {
                let Some(value) = self.inputs.scalar(wanted, value) else {
                    continue;
                };
                let proposed = property_with(&source, &value).unwrap_or(name).clone();
                let name = property_names.entry(name).or_insert(proposed).clone();
                set_property(&mut source, name, value);
            }
            event.sources.push(source);
        }
        if !event.has_amount() {
            event.kind = EventKind::Other;
        }
        event
    }

    /// The user's choices take precedence over the proposal, and that over similar names.
    fn new_source(&mut self, wanted: &EventSource) -> Option<EventSource> {
        let table = self.inputs.source_table(wanted)?;
        let mut source = match &self.destination.proposed_purchase {
            // A proposal omits a table that repeats the orders of another.
            Some(event) => event
                .sources
                .iter()
                .find(|one| one.table == table.name)?
                .clone(),
            None => EventSource::new(table.name.clone()),
        };
        // Another column may belong to a line, and so cannot replace an order's total.
        if let Some(amount) = &wanted.amount
            && !source.has_orders()
            && (source.amount.is_none() || self.choices.contains_key(&key_of(wanted, amount)))
        {
            source.amount = self.inputs.scalar(wanted, amount);
        }
        let prefix = format!("{}:", wanted.table);
        let is_chosen = self.choices.keys().any(|key| key.starts_with(&prefix));
        if let Some(filter) = &wanted.filter
            && (is_chosen || !selects_events(&source, table))
        {
            let filter = self.inputs.scalar(wanted, filter)?;
            // Otherwise the template's event stands for every row.
            if table.event.is_some() {
                source.filter = Some(filter);
                source
                    .status
                    .take_if(|status| reads_event(&status.value, table));
                if let Some(Refunds::Where(rows)) = &wanted.refunds
                    && let Some(rows) = self.inputs.scalar(wanted, rows)
                {
                    set_refund_rows(&mut source, rows)?;
                }
            }
        }
        if !source.has_amount() {
            source.refunds = None;
        }
        Some(source)
    }

    /// Returns why the source has no counterpart in `event`, if it has none.
    fn link_source(
        &mut self,
        wanted: &EventSource,
        event: &BusinessEvent,
    ) -> BTreeSet<MissingInput> {
        let key = format!("{}:{}", self.own.view.name, wanted.name);
        let (table, mut missing) = self.inputs.attempt(|inputs| {
            if let Some(filter) = &wanted.filter {
                inputs.scalar(wanted, filter);
            }
            inputs.source_table(wanted)
        });
        let is_counterpart = |one: &&EventSource| table.is_some_and(|own| own.name == one.table);
        let sources = Vec::from_iter(event.sources.iter().filter(is_counterpart));
        if let Some(first) = sources.first() {
            let literals = Vec::from_iter(sources.iter().map(|one| literal(one.name.as_str())));
            self.mapped.targets.insert(key, literals.join(", "));
            self.link_amount(wanted, first, &event.name);
            return BTreeSet::new();
        }
        if let Some(table) = table.filter(|_| missing.is_empty()) {
            missing.insert(MissingInput {
                kind: MissingKind::Source,
                key: table.name.to_string(),
                display: table.labels.display.clone(),
            });
        }
        self.mapped
            .left_out
            .insert((PURCHASE_PART, key), missing.clone());
        missing
    }

    /// Makes the mapping show the amount that is in effect.
    fn link_amount(&mut self, wanted: &EventSource, source: &EventSource, event: &Name) {
        let Some(amount) = &wanted.amount else {
            return;
        };
        let key = key_of(wanted, amount);
        let defined = source.amount.as_ref().or(source.total.as_ref());
        let is_chosen = self.choices.contains_key(&key);
        if is_chosen && self.inputs.scalar(wanted, amount).as_ref() != defined {
            self.mapped.notes.push(message!(
                "template_amount_defined",
                "the choice for `{key}` has no effect, because `{event}` already defines the \
                 amount: change that business event instead",
                key = &key,
                event
            ));
        }
        if let Some(Scalar::Column(found)) = defined {
            self.mapped.targets.insert(key, found.name.to_string());
        }
    }

    fn link_column(&mut self, wanted: &Column, event: &BusinessEvent, view: &TableSchema) {
        let own = self.own;
        let name = &wanted.name;
        let key = format!("{}.{name}", own.view.name);
        let is_property = own.event.properties().contains(&name);
        let found = if is_property {
            self.property(wanted, event, view)
        } else {
            view.column(name.as_str()).map(|_| name.clone())
        };
        if let Some(found) = found {
            self.mapped.targets.insert(key, found.to_string());
            return;
        }
        // Of the built-in columns, only amounts can be absent.
        let ((), mut missing) = self.inputs.attempt(|inputs| {
            let source = &own.event.sources[0];
            let property = is_property.then(|| column(name));
            if let Some(value) = property.as_ref().or(source.amount.as_ref()) {
                inputs.scalar(source, value);
            }
        });
        if missing.is_empty() {
            missing.insert(MissingInput {
                kind: MissingKind::Property,
                key: name.to_string(),
                display: column_display(&own.view, name.as_str()),
            });
        }
        self.mapped.left_out.insert((PURCHASE_PART, key), missing);
    }

    /// The property that has the mapped column or else, as one from a catalogue, a similar name.
    fn property(
        &mut self,
        wanted: &Column,
        event: &BusinessEvent,
        view: &TableSchema,
    ) -> Option<Name> {
        let value = column(&wanted.name);
        let mut is_chosen = false;
        for own in &self.own.event.sources {
            is_chosen |= self.choices.contains_key(&key_of(own, &value));
            if property_with(own, &value).is_some()
                && let Some(table) = self.inputs.source_table(own)
                && let Some(source) = event.sources.iter().find(|one| one.table == table.name)
                && let Some(value) = self.inputs.scalar(own, &value)
                && let Some(name) = property_with(source, &value)
            {
                return Some(name.clone());
            }
        }
        if is_chosen {
            return None;
        }
        let display = column_display(&self.own.view, wanted.name.as_str());
        let own = names(wanted.name.as_str(), &display);
        let scored = event.properties().into_iter().filter_map(|name| {
            let fits = type_fits(wanted.column_type, view.column(name.as_str())?.column_type);
            let display = column_display(view, name.as_str());
            let score = similarity(&own, &names(name.as_str(), &display));
            (fits && score > 0).then_some((score, name))
        });
        scored.max().map(|(_, name)| name.clone())
    }
}

/// The purchase that reads the earliest of `tables`, and preferably a confirmed one.
pub(crate) fn saved_purchase<'d>(
    destination: &'d Destination,
    tables: &[Name],
) -> Option<&'d BusinessEvent> {
    tables.iter().find_map(|table| {
        let events = destination.business_events.iter();
        let purchases = events.filter(|event| event.kind == EventKind::Purchase);
        let found = purchases.filter(|event| event.sources.iter().any(|one| one.table == *table));
        found.min_by_key(|event| !event.confirmed)
    })
}

fn view_of(event: &BusinessEvent, tables: &[TableSchema]) -> Result<TableSchema, BindError> {
    let scope = Definitions {
        tables,
        ..Definitions::default()
    };
    event.view_schema(EventView::Lines, &scope)
}

/// The key of a column of a template's source.
fn key_of(source: &EventSource, column: &Scalar) -> String {
    format!("{}.{}", source.table, print_scalar(column))
}

fn property_with<'s>(source: &'s EventSource, value: &Scalar) -> Option<&'s Name> {
    let found = source.all_properties().find(|(_, own)| own == value);
    found.map(|(name, _)| name)
}

/// Names a column, where the source or its lines already have it.
fn set_property(source: &mut EventSource, name: Name, value: Scalar) {
    let is_other = |old: &(Name, Scalar)| old.0 != name && old.1 != value;
    source.properties.retain(is_other);
    let mut properties = &mut source.properties;
    if let Some(lines) = &mut source.lines {
        let is_of_lines = lines.properties.iter().any(|old| old.1 == value);
        lines.properties.retain(is_other);
        if is_of_lines {
            properties = &mut lines.properties;
        }
    }
    properties.push((name, value));
}

/// Makes the rows that satisfy `rows` refunds. A source of orders reads them as a table.
fn set_refund_rows(source: &mut EventSource, rows: Scalar) -> Option<()> {
    if !source.has_orders() {
        source.refunds = Some(Refunds::Where(rows));
        return Some(());
    }
    let all = print_scalar(source.filter.as_ref()?);
    let orders = format!("({all}) AND NOT ({})", print_scalar(&rows));
    source.filter = Some(parse_expression(&orders).ok()?);
    if source.total.is_some() {
        source.refunds = Some(Refunds::Table(Box::new(EventSource {
            filter: Some(rows),
            time: source.time.clone(),
            occurrence: source.occurrence.clone(),
            amount: source.total.clone(),
            ..EventSource::new(source.table.clone())
        })));
    }
    Some(())
}

fn reads_event(value: &Scalar, table: &TableSchema) -> bool {
    value
        .columns()
        .iter()
        .any(|one| is_event_column(table, one.name.as_str()))
}

/// Whether a source says which of its table's events are purchases.
fn selects_events(source: &EventSource, table: &TableSchema) -> bool {
    let counts = |class: &StatusClass| *class == StatusClass::Counted;
    let status = source
        .status
        .iter()
        .filter(|one| one.classes.values().any(counts));
    let mut values = status.map(|one| &one.value).chain(&source.filter);
    values.any(|value| reads_event(value, table))
}
