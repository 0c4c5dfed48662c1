//! [`propose`]: from samples and answers to an [`ImportModel`].

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    error::ServiceResult,
    schema::{Name, TableKind, TableSchema, looks_sensitive},
};

use super::{
    ColumnLink, ImportModel, PlannedTable, SkippedSource, TableLink, TableSample,
    keys::correct_guessed_keys,
    links::link_sources,
    order_tables::add_order_tables,
    orders::{self, LoadedTable, PURCHASE_TOPIC},
    people,
    roles::{Decision, SourceRole, decide_roles},
    source::{Link, Source, sources},
};
use crate::events::{
    Content,
    questions::{Questionnaire, purchase_question_table},
    words,
};
use crate::phrase::Phrase;

/// What an import is proposed from.
#[derive(Debug, Clone, Copy)]
pub struct ImportRequest<'a> {
    /// The sources. Their order does not affect the tables.
    pub samples: &'a [TableSample],
    /// The user's answers, by the key of their question.
    pub answers: &'a BTreeMap<String, String>,
    /// The existing tables.
    pub tables: &'a [TableSchema],
    /// The existing identifier types.
    pub identifier_types: &'a [Name],
    /// The region of phone numbers without a country code. Empty: unknown.
    pub phone_region: &'a str,
    /// Whether the samples are tables of a database, and not files.
    pub is_database: bool,
}

/// Proposes what to do with each sample.
///
/// # Errors
/// `Invalid` for an answer that the source's columns rule out, or to a question that neither the
/// tables nor their purchase can have.
pub fn propose(request: &ImportRequest<'_>) -> ServiceResult<ImportModel> {
    let mut asked = Questionnaire {
        answers: request.answers,
        questions: Vec::new(),
    };
    let mut sources = sources(request);
    link_sources(&mut sources, request.is_database, &mut asked)?;
    let mut decisions = decide_roles(request, &sources, &mut asked)?;
    if !request.is_database {
        add_order_tables(request, &mut sources, &mut decisions, &mut asked);
        correct_guessed_keys(&mut sources, &mut decisions);
    }
    let mut order = Vec::from_iter(0..sources.len());
    order.sort_by_key(|position| {
        let role = decisions[*position].role;
        // Further lines join the table that exists.
        (
            role,
            role == Some(SourceRole::Lines) && sources[*position].existing.is_none(),
        )
    });
    let mut model = ImportModel::default();
    let mut loaded: Vec<LoadedTable<'_>> = Vec::new();
    for position in order {
        let source = &sources[position];
        if decisions[position].role == Some(SourceRole::Skip) {
            let skipped = source.samples.iter().map(|sample| SkippedSource {
                sample: *sample,
                reason: decisions[position].reason.clone(),
            });
            model.skipped.extend(skipped);
            continue;
        }
        let mut table = new_table(&sources, &decisions, position);
        if let Some(existing) = source.existing {
            keep_definition(&mut table, existing, request.tables);
            let exports = source.samples.iter().map(|one| &request.samples[*one]);
            let mut names = exports.flat_map(|one| &one.columns).map(|one| &one.name);
            table.gains_columns = existing.allows_new_columns()
                && names.any(|name| !existing.accepts(name) && !table.excluded.contains(name));
        }
        match loaded
            .iter_mut()
            .find(|one| !request.is_database && is_part_of(source, &table, one))
        {
            Some(first) => {
                // Each part may number its lines from 1.
                if !first.table.exists && first.table.key.len() == 1 {
                    first.table.key.clear();
                }
                first.table.samples.extend(table.samples);
            }
            None => loaded.push(LoadedTable { source, table }),
        }
    }
    for position in 0..loaded.len() {
        let one = &loaded[position];
        let has_refunds = orders::is_refunds(one.source)
            && one.table.time.is_some()
            && !one.table.identifiers.is_empty();
        if !one.table.exists
            && (has_refunds || one.source.repeats_orders || one.order_rank(&loaded).is_some())
        {
            loaded[position].table.guests_by = guests_by(one);
        }
    }
    model.purchase_tables =
        orders::purchase_tables(&loaded, &sources, &mut asked, &mut model.warnings)?;
    model.tables = Vec::from_iter(loaded.into_iter().map(|one| one.table));
    // An answer about a role can make the question about the purchase unnecessary.
    let mut answers = request.answers.clone();
    answers.retain(|key, _| key.rsplit('.').next() != Some(PURCHASE_TOPIC));
    // The purchase is proposed after the loads.
    answers.retain(|key, _| {
        let table = purchase_question_table(key);
        // A source is skipped until its required question has an answer.
        let waiting = asked.questions.iter().filter(|one| one.is_required);
        let names = model.tables.iter().map(|one| &one.name);
        let mut names = names.chain(waiting.map(|one| &one.table));
        !names.any(|name| table == Some(name.as_str()))
    });
    let checked = Questionnaire {
        answers: &answers,
        questions: asked.questions,
    };
    model.questions = checked.finish()?;
    for question in &mut model.questions {
        let is_loaded = model.tables.iter().any(|one| one.name == question.table);
        question.is_open &= is_loaded || !question.key.contains(".link.");
    }
    Ok(model)
}

/// Whether a source has further lines of the same orders as `first`, as another sheet can.
fn is_part_of(source: &Source<'_>, table: &PlannedTable, first: &LoadedTable<'_>) -> bool {
    let names =
        |source: &Source<'_>| BTreeSet::from_iter(source.fields.iter().map(|one| one.name.clone()));
    let is_of_orders = |source| !orders::is_payments_or_refunds(source);
    !table.exists
        && table.parent.is_some()
        && table.parent == first.table.parent
        && names(source) == names(first.source)
        && is_of_orders(source)
        && is_of_orders(first.source)
}

fn new_table(sources: &[Source<'_>], decisions: &[Decision], position: usize) -> PlannedTable {
    let source = &sources[position];
    let decision = &decisions[position];
    let is_activity = decision.role == Some(SourceRole::Activity);
    let kind = match decision.role {
        Some(SourceRole::Reference) => TableKind::Reference,
        Some(SourceRole::Customers) => TableKind::Attributes,
        _ if is_activity && source.noun.is_customer_table() => TableKind::Attributes,
        _ if decision.keeps_key(source) => TableKind::Keyed,
        // A child is always keyed. If it has no key, a load computes one.
        Some(SourceRole::Lines) => TableKind::Keyed,
        _ if source.time().is_some() && !people::is_per_customer(source) => TableKind::Events,
        _ if decision.needs_computed_key => TableKind::Keyed,
        _ => TableKind::Attributes,
    };
    let name_of = |field: usize| source.fields[field].name.clone();
    let table_link = |link: Link| TableLink {
        table: sources[link.target].name.clone(),
        on: vec![ColumnLink {
            column: name_of(link.field),
            key: sources[link.target].fields[link.target_field].name.clone(),
        }],
    };
    let mut lookups = source.links.clone();
    lookups.retain(|link| {
        decisions[link.target].role == Some(SourceRole::Reference)
            && sources[link.target].key == [link.target_field]
    });
    lookups.sort_by_key(|link| link.target);
    lookups.dedup_by_key(|link| link.target);
    let has_time = is_activity && kind != TableKind::Attributes;
    let mut table = PlannedTable {
        key: source.names(if kind.has_key() { &source.key[..] } else { &[] }),
        identifiers: decision.identifiers.clone(),
        time: source.time().filter(|_| has_time).map(name_of),
        updated: source.updated().map(name_of),
        parent: decision.parent.map(table_link),
        lookups: Vec::from_iter(lookups.into_iter().map(table_link)),
        excluded: source.excluded.clone(),
        is_state: is_state(source).filter(|_| is_activity),
        ..PlannedTable::new(source.name.clone(), source.samples.clone(), kind)
    };
    table.sensitive = sensitive_columns(source, &table);
    table
}

/// See [`PlannedTable::is_state`]. A further list of members may have balances too.
fn is_state(source: &Source<'_>) -> Option<bool> {
    match source.content {
        _ if source.noun.is_customer_table() => None,
        Some(Content::Cards) => {
            (people::traits(source) < 2 || !people::is_per_customer(source)).then_some(true)
        }
        Some(_) => Some(false),
        None => (orders::has_order_name(source) && source.time().is_some()).then_some(false),
    }
}

/// Identifiers are hidden already, and hiding a key or a link would hide the whole table.
fn sensitive_columns(source: &Source<'_>, table: &PlannedTable) -> Vec<Name> {
    let mut fields = source.fields_where(|field| {
        let example = field.values.first().copied().unwrap_or_default();
        let is_identifier = table
            .identifiers
            .iter()
            .any(|one| one.column == *field.name);
        let unnumbered = field.phrase.snake.trim_end_matches(char::is_numeric);
        let is_personal = looks_sensitive(&Phrase::new(unnumbered).snake, example)
            || field.rank(&words::CONTACT).is_some()
            || people::has_phones(field);
        is_personal
            && field.column_type.can_look_sensitive()
            && !is_identifier
            && !table.key.contains(field.name)
    });
    fields.retain(|field| source.links.iter().all(|link| link.field != *field));
    source.names(&fields)
}

fn keep_definition(table: &mut PlannedTable, existing: &TableSchema, all: &[TableSchema]) {
    table.exists = true;
    table.kind = existing.kind;
    table.key.clone_from(&existing.key);
    table.time = existing.time.clone().filter(|_| existing.parent.is_none());
    table.sensitive.clear();
    if let Some(guests) = &existing.guests {
        table.guests_by.clone_from(&guests.by);
    }
    table.parent = existing.parent.as_ref().and_then(|parent| {
        let parent = all.iter().find(|one| one.name == parent.table)?;
        let columns = existing.parent_key()?.iter().zip(&parent.key);
        let on = columns.map(|(column, key)| ColumnLink {
            column: column.clone(),
            key: key.clone(),
        });
        Some(TableLink {
            table: parent.name.clone(),
            on: on.collect(),
        })
    });
}

/// The columns that the rows of an order share, if an order may lack its customer.
fn guests_by(loaded: &LoadedTable<'_>) -> Vec<Name> {
    let LoadedTable { source, table } = loaded;
    let mut columns = table
        .identifiers
        .iter()
        .filter_map(|one| source.field_named(&one.column));
    if source.is_complete && columns.any(|column| source.fields[column].identifies_every_row()) {
        return Vec::new();
    }
    match orders::order_number(source).map(|number| source.fields[number].name) {
        Some(number) if table.stores(number) => vec![number.clone()],
        // Without an order number, the purchase groups lines by their time.
        None if table.key.is_empty() => Vec::from_iter(table.time.clone()),
        _ => table.key.clone(),
    }
}
