//! One person's totals for each business event, and their values of the concept tags. The lines
//! come from the same expansion as the events' SQL views, so the totals agree with other figures.

use futures::TryStreamExt;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId, Value,
    business_event::{
        Branch, BusinessEvent, EventKind, NO_TIME, UNCLASSIFIED, column,
        columns::{AMOUNT, AMOUNTS, CLASS, IS_COUNTED, NET_AMOUNT, REFUND, TS},
    },
    schema::{Column, ColumnType, Concept, Name},
    segment::Scalar,
    sql_text::{count_in, quoted},
    time::zone,
};
use tagma_mapping::events::{PropertyRoles, currency_column, is_top_up};

use super::{
    ProfileService,
    event_reader::{
        EventReader, add_stored, amount_in, key_in, name, position_of, text_in, time_in,
    },
    person_sets::PersonSetQuery,
    profile::{TagOfPerson, shown_tag},
    totals::{FAVOURITES_MAX, Line, Totals},
};
use crate::{
    error::{Error, Result},
    service::{
        identity::lookup::{IdentityService, PersonName},
        read::{
            line_searches::CURRENCY,
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// A person's totals at one index.
pub(crate) struct PersonSummary {
    pub(crate) oneid: OneId,
    pub(crate) events: Vec<EventSummary>,
    pub(crate) concepts: Vec<(Concept, TagOfPerson)>,
    /// The name of the business event in `events` that counts as a visit, if any.
    pub(crate) visit_event: Option<Name>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

/// A person's totals of one business event over all time. Amounts are decimal strings, and empty if
/// the event has none or the person's lines mix currencies.
#[derive(Default)]
pub(crate) struct EventSummary {
    pub(crate) event: String,
    pub(crate) confirmed: bool,
    pub(crate) occurrences: u64,
    pub(crate) first_us: Option<i64>,
    pub(crate) last_us: Option<i64>,
    pub(crate) amount: String,
    pub(crate) refund: String,
    pub(crate) net_amount: String,
    /// The number of lines with an unclassified status or without a time.
    pub(crate) excluded_lines: u64,
    pub(crate) mixes_currencies: bool,
    pub(crate) months: Vec<SpendGroup>,
    pub(crate) favourite_property: Option<Name>,
    pub(crate) favourites: Vec<SpendGroup>,
}

/// The totals of a person's lines in one month, or with one value of the favourite property.
pub(crate) struct SpendGroup {
    pub(crate) value: String,
    pub(crate) net_amount: String,
    pub(crate) lines: u64,
}

impl ProfileService {
    /// A person's totals for each business event that the caller may see.
    ///
    /// # Errors
    /// NotFound for a person who is unknown or outside the row scope; any error of the read.
    pub(crate) async fn summary(&self, person: &str, read: &ReadRequest) -> Result<PersonSummary> {
        let name = PersonName::parse(person)?;
        let context = &self.context;
        let point = ReadPoint::resolve(context, read).await?;
        let _permit = context.gates.counts.enter().await?;
        let identity = IdentityService::new(context.clone());
        let oneid = identity.existing_person(&name, point.index).await?;
        let reader = EventReader::new(context, &point, oneid);
        let mut events = Vec::new();
        for event in reader.events() {
            events.push(event_summary(&reader, event).await?);
        }
        let visit_event = point.catalog.visit_event().map(|event| event.name.clone());
        let visit_event =
            visit_event.filter(|visit| events.iter().any(|one| one.event == visit.as_str()));
        let mut concepts = self.concept_values(&point, oneid).await?;
        // Omit the last-visit tag if a visit event exists: the tag is only as new as its last run,
        // so it could contradict the event.
        concepts.retain(|(concept, _)| *concept != Concept::LastVisit || visit_event.is_none());
        Ok(PersonSummary {
            oneid,
            events,
            concepts,
            visit_event,
            index: point.index,
            as_of: point.as_of,
        })
    }

    /// The person's values of the published tags that have a concept.
    async fn concept_values(
        &self,
        point: &ReadPoint,
        person: OneId,
    ) -> Result<Vec<(Concept, TagOfPerson)>> {
        let published = point.catalog.tags.values().filter_map(|state| {
            let concept = state.definitions.at(point.index)?.concept?;
            let (slot, tag) = shown_tag(point, state)?;
            tag.version.is_some().then_some((slot, (concept, tag)))
        });
        let (slots, mut tags): (Vec<_>, Vec<_>) = published.unzip();
        if slots.is_empty() {
            return Ok(tags);
        }
        let query = PersonSetQuery::new(&self.context, point, &[], &slots).await?;
        let found = query.ask(&self.context, point, &[person]).await?;
        let values = found.into_values().flat_map(|results| results.values);
        for ((_, tag), value) in tags.iter_mut().zip(values) {
            tag.value = value;
        }
        Ok(tags)
    }
}

async fn event_summary(reader: &EventReader<'_>, event: &BusinessEvent) -> Result<EventSummary> {
    let mut products = Vec::new();
    if matches!(event.kind, EventKind::Purchase | EventKind::Consumption) {
        let roles = PropertyRoles::of(&reader.schema(event)?);
        products.extend(roles.category);
        products.extend(roles.item);
        products.dedup();
    }
    let favourite_property = products.first().cloned();
    let products = Vec::from_iter(products.iter().map(Name::as_str));
    let mut month_zone = None;
    if event.kind == EventKind::Purchase {
        let calendar = zone(&reader.point.zone);
        let calendar = calendar.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        month_zone = event.has_amount().then_some(calendar);
    }
    let mut read = vec![TS, CLASS, IS_COUNTED];
    if event.has_amount() {
        read.extend(AMOUNTS);
    }
    if !products.is_empty() {
        reader.note_shown(event);
        read.extend(&products);
    }
    let expansion = reader.all_lines(event, &read)?;
    let mut totals = Totals::new(event.has_amount(), month_zone);
    for mut branch in expansion.branches {
        for value in AMOUNTS.into_iter().chain(products.iter().copied()) {
            compute_only_if_counted(&mut branch, value);
        }
        let mut columns = expansion.columns.clone();
        let source = &event.sources[branch.source_number];
        let orders = reader.point.table(source.table.as_str());
        let currency = orders
            .as_ref()
            .and_then(|table| currency_column(table, source));
        if let Some(stored) = currency.filter(|_| !branch.is_refund) {
            branch.columns.insert(name(CURRENCY), column(stored));
            columns.push(Column::new(name(CURRENCY), ColumnType::Text));
        }
        let key = branch.occurrence.clone();
        let key = add_stored(&mut branch, &mut columns, &key);
        let mut batches = reader.lines(&branch, &columns).await?;
        while let Some(rows) = batches.try_next().await? {
            for row in rows {
                let key = key_in(&row, key.clone());
                totals.add(line(&branch, &columns, &products, &row, key))?;
            }
        }
    }
    let has_all_occurrences = totals.has_all_occurrences();
    let has_all_favourites = totals.has_all_favourites();
    let mut summary = EventSummary {
        event: event.name.to_string(),
        confirmed: event.confirmed,
        favourite_property,
        ..totals.into_summary()
    };
    if !has_all_occurrences {
        let view = quoted(&event.occurrences_view());
        let results = "count(*), min(ts), max(ts)";
        let row = reader.select(results, &view, "").await?.concat();
        summary.occurrences = count_in(&row, 0);
        summary.first_us = time_in(&row, 1);
        summary.last_us = time_in(&row, 2);
    }
    if !has_all_favourites && let Some(property) = &summary.favourite_property {
        let has_amount = !summary.amount.is_empty();
        summary.favourites = favourites_in_sql(reader, event, property, has_amount).await?;
    }
    Ok(summary)
}

/// Ranks the values of `property` as [`Totals`] does, but within the memory limit of SQL.
async fn favourites_in_sql(
    reader: &EventReader<'_>,
    event: &BusinessEvent,
    property: &Name,
    has_amount: bool,
) -> Result<Vec<SpendGroup>> {
    let value = quoted(property);
    let mut results = format!("{value}, count(CASE WHEN NOT is_refund THEN 1 END)");
    let mut order = "ORDER BY 2 DESC, 1";
    if has_amount {
        results.push_str(", sum(net_amount)");
        order = "HAVING sum(net_amount) > 0 OR sum(refund) = 0 ORDER BY 3 DESC, 2 DESC, 1";
    }
    let rest = format!("AND {value} IS NOT NULL GROUP BY 1 {order} LIMIT {FAVOURITES_MAX}");
    let rows = reader.select(&results, &quoted(&event.name), &rest).await?;
    let groups = rows.iter().map(|row| SpendGroup {
        value: text_in(row, 0).unwrap_or_default(),
        lines: count_in(row, 1),
        net_amount: text_in(row, 2).unwrap_or_default(),
    });
    Ok(groups.filter(|group| !is_top_up(&group.value)).collect())
}

/// Computes a column only for counted lines, so that an overflowing amount in an uncounted line
/// cannot fail the summary.
fn compute_only_if_counted(branch: &mut Branch, column_name: &str) {
    let is_counted = branch.columns[&name(IS_COUNTED)].clone();
    if let Some(value) = branch.columns.get_mut(&name(column_name))
        && !matches!(value, Scalar::Literal(_))
    {
        *value = Scalar::Case {
            branches: vec![(is_counted, value.clone())],
            otherwise: None,
        };
    }
}

/// Converts a result row to a [`Line`]. `products` are the columns that say what was bought, and
/// favourites are grouped by the first.
fn line(
    branch: &Branch,
    columns: &[Column],
    products: &[&str],
    row: &[Value],
    key: Vec<String>,
) -> Line {
    let text = |name: &str| text_in(row, position_of(columns, name)?);
    let amount = |name: &str| amount_in(row, position_of(columns, name)?);
    let mut bought = products.iter().copied().filter_map(text);
    let is_product = !bought.any(|value| is_top_up(&value));
    let favourite = products.first().copied().filter(|_| is_product);
    Line {
        source_number: branch.source_number,
        is_refund: branch.is_refund,
        is_counted: text(IS_COUNTED).as_deref() == Some("true"),
        is_excluded: matches!(text(CLASS).as_deref(), Some(UNCLASSIFIED | NO_TIME)),
        at_us: position_of(columns, TS).and_then(|position| time_in(row, position)),
        occurrence: key_text(key),
        amount: amount(AMOUNT),
        refund: amount(REFUND),
        net_amount: amount(NET_AMOUNT),
        favourite: favourite.and_then(text),
        currency: text(CURRENCY),
    }
}

/// An occurrence's key as one string, distinct for each key of a source; `None` without a key.
fn key_text(mut parts: Vec<String>) -> Option<String> {
    if parts.len() > 1 {
        return Some(format!("{parts:?}"));
    }
    parts.pop()
}
