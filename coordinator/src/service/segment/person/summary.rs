//! One person's totals for each business event. They are read from the events' SQL views, so they
//! agree with every other figure.

use tagma_core::{
    AsOf, LogIndex, OneId,
    business_event::{BusinessEvent, EventKind, NO_TIME, UNCLASSIFIED, columns::CLASS},
    schema::Name,
    sql_text::{count_in, quoted},
};
use tagma_mapping::events::PropertyRoles;

use super::{
    ProfileService,
    event_reader::{EventReader, text_in, time_in},
};
use crate::{
    error::Result,
    service::{
        identity::lookup::{IdentityService, PersonName},
        read::{
            event_notices::{CURRENCY, currency_lines},
            point::{ReadPoint, ReadRequest},
        },
    },
};

const FAVOURITES_MAX: usize = 5;

/// A person's totals at one index.
pub(crate) struct PersonSummary {
    pub(crate) oneid: OneId,
    pub(crate) events: Vec<EventSummary>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

/// The totals of one event over all time. Amounts are decimals, and empty if it has none.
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
    /// Lines with an unclassified status or without a time.
    pub(crate) excluded_lines: u64,
    pub(crate) mixes_currencies: bool,
    pub(crate) months: Vec<SpendGroup>,
    pub(crate) favourite_property: Option<Name>,
    pub(crate) favourites: Vec<SpendGroup>,
}

/// The lines of one month or category.
pub(crate) struct SpendGroup {
    pub(crate) value: String,
    pub(crate) net_amount: String,
    pub(crate) lines: u64,
}

impl ProfileService {
    /// A person's totals for each business event that the caller may see.
    ///
    /// # Errors
    /// NotFound for a person who is unknown or outside the row scope; those of reading at an index.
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
            let mut summary = totals(&reader, event).await?;
            if event.kind == EventKind::Purchase {
                add_groups(&reader, event, &mut summary).await?;
            }
            if let Some(lines) = currency_lines(&point, event)? {
                let lines = format!("({}) AS counted_lines", lines.sql());
                let count = format!("count(DISTINCT nullif(upper({CURRENCY}), ''))");
                let row = reader.select(&count, &lines, "").await?.concat();
                summary.mixes_currencies = count_in(&row, 0) > 1;
            }
            events.push(summary);
        }
        Ok(PersonSummary {
            oneid,
            events,
            index: point.index,
            as_of: point.as_of,
        })
    }
}

async fn totals(reader: &EventReader<'_>, event: &BusinessEvent) -> Result<EventSummary> {
    let view = quoted(&event.occurrences_view());
    let row = reader
        .select("count(*), min(ts), max(ts)", &view, "")
        .await?
        .concat();
    let mut summary = EventSummary {
        event: event.name.to_string(),
        confirmed: event.confirmed,
        occurrences: count_in(&row, 0),
        first_us: time_in(&row, 1),
        last_us: time_in(&row, 2),
        ..EventSummary::default()
    };
    if event.has_amount() {
        // From the lines, which include the refunds that have no order.
        let sums = "sum(amount), sum(refund), sum(net_amount)";
        let row = reader
            .select(sums, &quoted(&event.name), "")
            .await?
            .concat();
        let sum = |column| text_in(&row, column).unwrap_or_else(|| "0".to_owned());
        summary.amount = sum(0);
        summary.refund = sum(1);
        summary.net_amount = sum(2);
    }
    let lines = format!(
        "({}) AS all_lines",
        reader.all_lines(event, &[CLASS])?.sql()
    );
    let excluded = format!("AND \"{CLASS}\" IN ('{UNCLASSIFIED}', '{NO_TIME}')");
    let row = reader.select("count(*)", &lines, &excluded).await?.concat();
    summary.excluded_lines = count_in(&row, 0);
    Ok(summary)
}

async fn add_groups(
    reader: &EventReader<'_>,
    event: &BusinessEvent,
    summary: &mut EventSummary,
) -> Result<()> {
    if event.has_amount() {
        summary.months = groups(reader, event, "to_char(ts, '%Y-%m')", "ORDER BY 1").await?;
    }
    let roles = PropertyRoles::of(&reader.schema(event)?);
    summary.favourite_property = roles.category.or(roles.item);
    if let Some(property) = &summary.favourite_property {
        reader.note_shown(event);
        let order = if event.has_amount() {
            "HAVING sum(net_amount) > 0 OR sum(refund) = 0 ORDER BY 3 DESC, 2 DESC, 1"
        } else {
            "ORDER BY 2 DESC, 1"
        };
        let rest = format!("{order} LIMIT {FAVOURITES_MAX}");
        summary.favourites = groups(reader, event, &quoted(property), &rest).await?;
    }
    Ok(())
}

/// Groups lines by `key`. `rest` can sort by the key (1), the lines (2) and the net amount (3).
async fn groups(
    reader: &EventReader<'_>,
    event: &BusinessEvent,
    key: &str,
    rest: &str,
) -> Result<Vec<SpendGroup>> {
    let mut results = format!("{key}, sum(CASE WHEN is_refund THEN 0 ELSE 1 END)");
    if event.has_amount() {
        results.push_str(", sum(net_amount)");
    }
    let rest = format!("AND {key} IS NOT NULL GROUP BY 1 {rest}");
    let rows = reader.select(&results, &quoted(&event.name), &rest).await?;
    let groups = rows.iter().map(|row| SpendGroup {
        value: text_in(row, 0).unwrap_or_default(),
        lines: count_in(row, 1),
        net_amount: text_in(row, 2).unwrap_or_default(),
    });
    Ok(groups.collect())
}
