//! Combines tables of orders, refunds and products into the definition of a purchase.

use std::{collections::BTreeMap, iter::once};

use tagma_core::{
    ErrorKind, Message,
    business_event::{BusinessEvent, Definitions, EventKind, EventSource, Refunds},
    error::{ServiceError, ServiceResult as Result},
    message,
    schema::{Name, TableKind, TableSchema},
    segment::nearest,
    sql_text::quoted,
};

use super::{
    amounts::{is_refund_table, money_columns, refund_columns},
    cents::{divide_cents, has_cents},
    concepts::Headers,
    host::Host,
    lines::{has_only_unnamed_numbers, line_tables, orders_of},
    lookups::{Linker, link_columns},
    prepaid::holds_top_ups,
    properties::{SourcePart, add_properties, share_with_refunds},
    questions::{
        Question, Questionnaire, REFUNDS_TOPIC, invalid, none_option, plain_option,
        purchase_question_table,
    },
    sample::Sample,
    source::{SourceRole, derive, expression, order_columns, time_columns},
    words::{self, is_number},
};

/// What to propose.
#[derive(Debug, Clone, Default)]
pub struct ProposalRequest {
    /// The tables to add. Empty: the saved event's, or else the one most like orders.
    pub tables: Vec<Name>,
    /// The event; `None`: the saved purchase, or else `purchase`.
    pub name: Option<Name>,
    /// The user's answers, by [`Question::key`].
    pub answers: BTreeMap<String, String>,
}

/// A definition, and the decisions behind it.
#[derive(Debug, Clone)]
pub struct Proposal {
    /// It is confirmed only if it extends a confirmed event.
    pub event: BusinessEvent,
    /// The decisions that have alternatives.
    pub questions: Vec<Question>,
    /// What the definition omits.
    pub warnings: Vec<Message>,
    /// The equations that the sample shows between the amounts, and the amounts that are not used.
    pub evidence: Vec<Message>,
}

/// What a table contributes to a purchase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum TableRole {
    /// A source, or its lines.
    Orders,
    /// The refunds of a source.
    Refunds,
    /// Properties.
    Products,
}

impl TableRole {
    /// Its name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The role that its names suggest for a table that no event reads yet.
pub fn table_role(saved: &Definitions<'_>, table: &TableSchema) -> Option<TableRole> {
    let mut events = saved.events.iter();
    if events.any(|event| event.tables().contains(&&table.name)) {
        return None;
    }
    if let Some(orders) = orders_of(saved, table) {
        // A proposal does not change a confirmed source.
        let mut confirmed = saved.events.iter().filter(|event| event.confirmed);
        let is_kept = confirmed.any(|event| event.tables().contains(&&orders.name));
        let is_likely = !is_kept && order_likeness(saved, orders).is_some();
        return is_likely.then_some(TableRole::Orders);
    }
    let Some(purchase) = saved_event(saved, EventKind::Purchase) else {
        return order_likeness(saved, table).map(|_| TableRole::Orders);
    };
    if table.kind == TableKind::Reference {
        let mut names = Vec::new();
        for source in &purchase.sources {
            names.push(&source.table);
            names.extend(source.lines_table());
            let lookups = source.lines.iter().flat_map(|lines| &lines.lookups);
            names.extend(lookups.map(|lookup| &lookup.table));
        }
        let mut tables = names
            .iter()
            .filter_map(|name| named_table(saved, name).ok());
        let is_linked = tables.any(|own| !link_columns(own, table).is_empty());
        is_linked.then_some(TableRole::Products)
    } else if holds_refunds(table) {
        Some(TableRole::Refunds)
    } else {
        // An amount alone does not make a second source: the first one may have the same money.
        let is_named = |[is_named, ..]: [bool; 5]| is_named || holds_top_ups(table);
        let is_likely = order_likeness(saved, table).is_some_and(is_named);
        is_likely.then_some(TableRole::Orders)
    }
}

/// Of several events of a kind, a confirmed one, and then the one that is named after the kind.
pub(super) fn saved_event<'s>(
    saved: &Definitions<'s>,
    kind: EventKind,
) -> Option<&'s BusinessEvent> {
    let events = saved.events.iter().filter(|one| one.kind == kind);
    events.min_by_key(|one| (!one.confirmed, one.name.as_str() != kind.name()))
}

pub(super) fn named_table<'s>(saved: &Definitions<'s>, name: &Name) -> Result<&'s TableSchema> {
    let found = saved.tables.iter().find(|table| table.name == *name);
    found.ok_or_else(|| {
        let known = saved.tables.iter().map(|table| table.name.as_str());
        ServiceError::unknown("table", name.as_str(), nearest(name.as_str(), known))
    })
}

/// Built-in tables have no identifiers.
pub(crate) fn can_be_source(table: &TableSchema) -> bool {
    matches!(table.kind, TableKind::Events | TableKind::Keyed)
        && !table.identifiers.is_empty()
        && !time_columns(table).is_empty()
}

fn holds_refunds(table: &TableSchema) -> bool {
    let is_dated_child = table.parent.is_some() && !time_columns(table).is_empty();
    (can_be_source(table) || is_dated_child)
        && is_refund_table(table)
        && (!refund_columns(table).is_empty() || has_only_unnamed_numbers(table))
}

/// The warning for a table that is requested with orders, but gives them neither lines nor refunds.
fn unusable_companion(table: &TableSchema, requested: &[Name]) -> Option<Message> {
    let parent = table.parent.as_ref();
    let is_companion = parent.is_some_and(|parent| requested.contains(&parent.table))
        || (requested.len() > 1 && words::REFUND_TABLE.fits_table(table));
    is_companion.then(|| {
        message!(
            "proposal_table_omitted",
            "`{table}` is omitted: lines need a product or an amount, and refunds need a customer, \
             a time and an amount",
            table = table.name
        )
    })
}

/// The signs that a table holds orders, the strongest first; `None` if it probably does not.
fn order_likeness(saved: &Definitions<'_>, table: &TableSchema) -> Option<[bool; 5]> {
    let has_order_name = words::ORDER_TABLE.fits_table(table);
    let is_named = has_order_name || !order_columns(table).is_empty();
    let mut tables = once(table).chain(line_tables(saved, table));
    let (owner, amount) = tables.find_map(|one| {
        let mut columns = money_columns(one);
        if one.name != table.name {
            columns.extend(words::LIST_PRICE.columns(one, is_number));
        }
        Some((one, *columns.first()?))
    })?;
    let is_paid = words::PAID.fits(owner, amount);
    let is_likely = is_named || is_paid || words::AMOUNT.fits(owner, amount);
    let headers = Headers::of(table);
    let is_plain = headers.content().is_none();
    let is_named = is_named && is_plain;
    let signs = [
        is_named,
        is_plain,
        has_order_name,
        is_paid,
        table.event.is_none(),
    ];
    let is_suitable = can_be_source(table) && !holds_refunds(table) && headers.may_have_sales();
    (is_likely && is_suitable).then_some(signs)
}

/// The table that is most like orders, and the tables of top-ups. Empty: none is like orders.
fn likely_orders<'s>(saved: &Definitions<'s>) -> Vec<&'s TableSchema> {
    let tables = saved.tables.iter().rev();
    let likely = tables.filter(|one| order_likeness(saved, one).is_some());
    let Some(best) = likely.max_by_key(|one| order_likeness(saved, one)) else {
        return Vec::new();
    };
    let others = saved.tables.iter().filter(|one| one.name != best.name);
    let top_ups = others.filter(|one| holds_top_ups(one) && can_be_source(one));
    once(best).chain(top_ups).collect()
}

/// The saved event that the request extends, or a new one without sources.
fn starting_point(saved: &Definitions<'_>, name: Option<&Name>) -> Result<BusinessEvent> {
    let event = |name: &Name| saved.events.iter().find(|one| one.name == *name);
    if let Some(found) = name.map_or_else(|| saved_event(saved, EventKind::Purchase), event) {
        return Ok(found.clone());
    }
    let is_free = |name: &Name| event(name).is_none() && named_table(saved, name).is_err();
    let defaults = ["purchase", "purchase_event"].map(|name| Name::new(name).ok());
    let names = name.map_or(defaults, |name| [Some(name.clone()), None]);
    let Some(free) = names.into_iter().flatten().find(is_free) else {
        let message = message!(
            "proposal_name_in_use",
            "a table has the event's name: choose another"
        );
        return Err(ServiceError::new(ErrorKind::AlreadyExists, message));
    };
    let mut event = BusinessEvent::new(free, EventKind::Purchase, Vec::new());
    event.confirmed = false;
    if name.is_none_or(|name| name.as_str() == "purchase") {
        event.display.insert("en".to_owned(), "Purchase".to_owned());
        event.display.insert("zh".to_owned(), "购买".to_owned());
    }
    Ok(event)
}

/// Proposes a purchase; `None` if no table looks like orders. The sources of a saved event are
/// kept, except that the requested ones are derived again while it is unconfirmed.
///
/// # Errors
/// NotFound for an unknown table; Invalid for an unsuitable table or answer; those of the host.
pub async fn propose(
    host: &dyn Host,
    saved: &Definitions<'_>,
    request: &ProposalRequest,
) -> Result<Option<Proposal>> {
    let event = starting_point(saved, request.name.as_ref())?;
    let mut names = request.tables.clone();
    if names.is_empty() {
        names.extend(event.sources.iter().map(|source| source.table.clone()));
    }
    let mut orders = Vec::new();
    let mut refunds = Vec::new();
    let mut warnings = Vec::new();
    for name in &names {
        let table = named_table(saved, name)?;
        if request
            .answers
            .contains_key(&format!("{name}.{REFUNDS_TOPIC}"))
            && !time_columns(table).is_empty()
        {
            refunds.push(table);
            continue;
        }
        let table = orders_of(saved, table).unwrap_or(table);
        if table.kind == TableKind::Reference || orders.contains(&table) {
            continue;
        }
        if holds_refunds(table) {
            refunds.push(table);
        } else if let Some(warning) = unusable_companion(table, &request.tables) {
            warnings.push(warning);
        } else if can_be_source(table) {
            orders.push(table);
        } else {
            return Err(invalid(message!(
                "proposal_unsuitable_table",
                "table `{name}` cannot hold purchases: choose an `events` or `keyed` table that \
                 has a date or a time",
                name
            )));
        }
    }
    if orders.is_empty() && event.sources.is_empty() {
        orders = likely_orders(saved);
        if orders.is_empty() {
            return Ok(None);
        }
    }
    orders.sort_by_key(|table| holds_top_ups(table));
    if refunds.is_empty() && (request.tables.is_empty() || event.sources.is_empty()) {
        refunds = saved
            .tables
            .iter()
            .filter(|one| holds_refunds(one))
            .collect();
    }
    let before = event.sources.clone();
    let mut draft = EventDraft {
        host,
        saved,
        event,
        samples: BTreeMap::new(),
        warnings,
        evidence: Vec::new(),
        questionnaire: Questionnaire {
            answers: &request.answers,
            questions: Vec::new(),
        },
    };
    for table in orders {
        draft.add_orders(table, &refunds).await?;
    }
    draft.exclude_card_payments().await?;
    for table in refunds {
        draft.add_refunds(table).await?;
    }
    for source in 0..draft.event.sources.len() {
        let is_derived = draft.samples.contains_key(&source);
        draft.add_lookups(source, &request.tables).await?;
        if is_derived {
            draft.add_catalogue_price(source)?;
        }
        if !before.contains(&draft.event.sources[source]) {
            share_with_refunds(&mut draft.event.sources[source], saved);
        }
        // As its document will say when it is saved.
        let source = &mut draft.event.sources[source];
        source.matches_refunds = source.can_match_refunds();
    }
    draft
        .event
        .check(saved)
        .map_err(|error| invalid(error.message))?;
    draft.note_unlinked(&request.tables)?;
    let questions = draft.questionnaire.finish()?;
    let is_listed = |one: &Question| purchase_question_table(&one.key).is_some();
    debug_assert!(questions.iter().all(is_listed), "a topic is not listed");
    Ok(Some(Proposal {
        event: draft.event,
        questions,
        warnings: draft.warnings,
        evidence: draft.evidence,
    }))
}

pub(super) struct EventDraft<'a> {
    pub(super) host: &'a dyn Host,
    pub(super) saved: &'a Definitions<'a>,
    pub(super) event: BusinessEvent,
    /// Of the sources that were derived, by position.
    pub(super) samples: BTreeMap<usize, Sample>,
    warnings: Vec<Message>,
    evidence: Vec<Message>,
    pub(super) questionnaire: Questionnaire<'a>,
}

impl EventDraft<'_> {
    async fn add_orders(&mut self, table: &TableSchema, refunds: &[&TableSchema]) -> Result<()> {
        let known = self
            .event
            .sources
            .iter()
            .position(|one| one.table == table.name);
        if known.is_some() && self.event.confirmed {
            return Ok(());
        }
        let mut children = line_tables(self.saved, table);
        children.retain(|child| !refunds.contains(child));
        let role = SourceRole::Orders(&children);
        let mut derived = derive(self.host, table, role, &mut self.questionnaire).await?;
        if let Some(known) = known {
            keep_choices(self.event.sources.remove(known), &mut derived.source);
        } else if !self.event.sources.is_empty() && !self.accepts_source(table, &derived).await? {
            return Ok(());
        }
        let position = known.unwrap_or(self.event.sources.len());
        let saved = self.saved;
        let of_lines = lines_table(saved, &derived.source)?;
        let event = &mut self.event;
        event.sources.insert(position, derived.source);
        let [lines, own] = parts(position);
        add_properties(event, lines, of_lines, derived.line_properties, saved);
        add_properties(event, own, table, derived.properties, saved);
        self.samples.insert(position, derived.sample);
        self.warnings.extend(derived.warning);
        self.evidence.extend(derived.evidence);
        Ok(())
    }

    /// Whether a table that may repeat another's money becomes a source.
    pub(super) fn decide_to_add(
        &mut self,
        table: &TableSchema,
        text: Message,
        is_likely: bool,
        is_doubtful: bool,
    ) -> Result<bool> {
        let no = message!("proposal_same_orders", "no, omit this table");
        let yes = message!("proposal_other_orders", "yes, count both tables");
        let mut options = vec![("no".to_owned(), no), ("yes".to_owned(), yes)];
        options.rotate_left(usize::from(is_likely));
        let asked = &mut self.questionnaire;
        let chosen = asked.decide(&table.name, "add", text, options, is_doubtful)?;
        Ok((chosen == 0) == is_likely)
    }

    fn note_unlinked(&mut self, requested: &[Name]) -> Result<()> {
        for table in requested {
            let is_reference = named_table(self.saved, table)?.kind == TableKind::Reference;
            if is_reference && !self.event.tables().contains(&table) {
                self.warnings.push(message!(
                    "proposal_not_linked",
                    "`{table}` is not linked, because no property of the event matches its key. \
                     An event whose amount is the total of an order has no products",
                    table
                ));
            }
        }
        Ok(())
    }

    async fn add_refunds(&mut self, table: &TableSchema) -> Result<()> {
        if self.event.tables().contains(&&table.name) {
            return Ok(());
        }
        let number = self.column_with_orders(table).await?;
        let role = SourceRole::Refunds(number);
        let mut derived = derive(self.host, table, role, &mut self.questionnaire).await?;
        let parent = table.parent.as_ref().map(|parent| &parent.table);
        let mut tables = self.event.sources.iter().map(|one| &one.table);
        let matched = match tables.position(|one| Some(one) == parent) {
            None => self.source_with_orders_of(&derived).await?,
            own => own,
        };
        let sources = &mut self.event.sources;
        // A source that has refunds may record the same ones.
        let has_refunds = |one: &EventSource| {
            one.refunds.is_some()
                || one
                    .lines
                    .as_ref()
                    .is_some_and(|lines| lines.refund.is_some())
        };
        let likely = matched.filter(|one| !has_refunds(&sources[*one]));
        let mut targets = vec![None];
        targets.extend((0..sources.len()).map(Some));
        targets.sort_by_key(|target| *target != likely);
        let options = targets.iter().map(|target| {
            target.map_or_else(none_option, |one| plain_option(sources[one].name.as_str()))
        });
        let text = message!(
            "proposal_refunds_of",
            "For which orders does this table hold all refunds?"
        );
        let chosen = self.questionnaire.decide(
            &table.name,
            REFUNDS_TOPIC,
            text,
            options.collect(),
            likely.is_none(),
        )?;
        if matched.is_none() {
            self.questionnaire.require(&table.name, REFUNDS_TOPIC);
        }
        // Without an amount, the question about it is still open.
        if let Some(target) = targets[chosen].filter(|one| sources[*one].has_amount()) {
            if derived.source.occurrence.len() != sources[target].occurrence.len() {
                derived.source.occurrence.clear();
            }
            if has_cents(&sources[target]) {
                divide_cents(&mut derived.source, &[table])?;
            }
            sources[target].refunds = Some(Refunds::Table(Box::new(derived.source)));
        }
        Ok(())
    }

    /// Links a derived source with any reference table, and a saved one with the requested ones.
    async fn add_lookups(&mut self, position: usize, requested: &[Name]) -> Result<()> {
        let saved = self.saved;
        let sample = self.samples.remove(&position);
        let links_all = sample.is_some() || requested.is_empty();
        let references = saved.tables.iter().filter(|table| {
            table.kind == TableKind::Reference && (links_all || requested.contains(&table.name))
        });
        let linker = Linker {
            host: self.host,
            saved,
            references: references.collect(),
        };
        let source = &self.event.sources[position];
        let table = named_table(saved, &source.table)?;
        let [lines, own] = parts(position);
        if source.lines.is_some() {
            let table = lines_table(saved, source)?;
            linker.link(&mut self.event, lines, table, None).await?;
        }
        linker.link(&mut self.event, own, table, sample).await
    }

    /// Lines that have only a quantity get their price from a lookup. That is today's price, which
    /// may not be the one that was paid, so the question is open.
    fn add_catalogue_price(&mut self, position: usize) -> Result<()> {
        let saved = self.saved;
        let asked = &mut self.questionnaire;
        let source = &mut self.event.sources[position];
        let (topic, lookups) = match &source.lines {
            Some(lines) => ("line_amount", &lines.lookups),
            None => ("amount", &source.lookups),
        };
        let amount_key = format!("{}.{topic}", source.table);
        let mut questions = asked.questions.iter();
        let is_decided = source.has_amount()
            || asked.answers.contains_key(&amount_key)
            || questions.any(|one| one.key == amount_key && one.is_required);
        let quantities = words::QUANTITY.columns(lines_table(saved, source)?, is_number);
        let Some(quantity) = quantities.first().filter(|_| !is_decided) else {
            return Ok(());
        };
        let mut amounts = Vec::new();
        let mut options = Vec::new();
        for lookup in lookups {
            let table = &lookup.table;
            for price in words::PRICE.columns(named_table(saved, table)?, is_number) {
                let qualified = format!("{}.{}", quoted(table), quoted(price));
                amounts.push(expression(&format!("{qualified} * {}", quoted(quantity)))?);
                options.push(plain_option(&format!("{table}.{price} * {quantity}")));
            }
        }
        if amounts.is_empty() {
            return Ok(());
        }
        asked.settle(&source.table, topic);
        options.push(none_option());
        let text = message!("proposal_line_amount", "What is the amount of one line?");
        let chosen = asked.decide(&source.table, "price", text, options, true)?;
        let amount = amounts.into_iter().nth(chosen);
        match &mut source.lines {
            Some(lines) => lines.amount = amount,
            None => source.amount = amount,
        }
        Ok(())
    }
}

/// The lines of a source, and the source itself.
fn parts(source: usize) -> [SourcePart; 2] {
    [true, false].map(|is_lines| SourcePart { source, is_lines })
}

/// The table whose rows are the lines of a source.
fn lines_table<'s>(saved: &Definitions<'s>, source: &EventSource) -> Result<&'s TableSchema> {
    named_table(saved, source.lines_table().unwrap_or(&source.table))
}

/// Carries over what cannot be derived from the source's own table.
fn keep_choices(old: EventSource, new: &mut EventSource) {
    let lines = [old.lines_table().cloned(), new.lines_table().cloned()];
    new.name = old.name;
    if let (Some(before), Some(status)) = (old.status, &mut new.status)
        && before.value == status.value
    {
        status.classes.extend(before.classes);
    }
    // Returns among its own rows or lines are derived again.
    let is_own = |table: &Name| *table == new.table || lines.contains(&Some(table.clone()));
    if matches!(&old.refunds, Some(Refunds::Table(one)) if !is_own(&one.table)) && new.has_amount()
    {
        new.refunds = old.refunds;
    }
}
