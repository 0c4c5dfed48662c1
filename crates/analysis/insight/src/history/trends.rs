//! Recording and reading the daily sizes of saved segments and distributions of tags.

use std::{cmp::Reverse, collections::BTreeMap};

use futures::future::try_join_all;
use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    catalog::{DataObject, Expected, ObjectChange, ObjectRef, RecordAction, RecordChange, codec},
    insight::{Group, GroupBy},
    message,
    schema::{Name, TagKind},
    segment::{Expr, print},
    time::print_date,
};
use tracing::warn;

use super::{
    daily_figures::{DayFigures, Figures, GroupSize, RECORD_PREFIX, day_of, record_key},
    rare_values::CurrentValues,
    transitions::tag_name,
};
use crate::{
    Error, Host, Result, Snapshot, TagGroups,
    distributions::{InsightQuery, count},
};

/// Days for which figures are retained.
pub(super) const DAYS_MAX: i32 = 400;

/// Values of a tag that are recorded per day.
const GROUPS_MAX: usize = 50;

/// Days that are read concurrently.
const CONCURRENT_READS: usize = 16;

/// What a trend counts.
pub enum TrendSubject {
    /// All people.
    Population,
    /// A saved segment.
    Segment(Name),
    /// A name or display name.
    Tag(String),
}

/// The recorded days, and then the figures at the requested snapshot.
pub struct Trend {
    /// In ascending order of days.
    pub points: Vec<TrendPoint>,
    /// Whether recorded days were omitted because the caller may not see statistics.
    pub history_withheld: bool,
    /// The log index that was read.
    pub index: LogIndex,
    /// The value of `now()`.
    pub as_of: AsOf,
}

/// One day of a trend.
pub struct TrendPoint {
    /// Days since 1970-01-01, in the cluster's time zone.
    pub day: i32,
    /// The number of all people on that day.
    pub population: u64,
    /// The figures of the subject.
    pub figures: Figures,
    /// Whether the definition differs from that of the previous point.
    pub redefined: bool,
    /// Whether the day was recorded on a later day.
    pub backfilled: bool,
}

/// The trend over the last `days` days.
///
/// # Errors
/// Those of counting the subject now; Invalid for too many days.
#[tagma_macros::boxed]
pub async fn trend(host: &dyn Host, mut subject: TrendSubject, days: u32) -> Result<Trend> {
    if days > DAYS_MAX.unsigned_abs() {
        let message = message!(
            "trend_too_long",
            "trends cover at most {limit} days, not {days}",
            limit = DAYS_MAX,
            days
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let point = &*host.snapshot().await?;
    let today = day_of(point.as_of().0, point.cluster_zone())?;
    let population = size_of(point, &Expr::All).await?;
    // This also rejects a subject that is hidden from the caller.
    let figures = match &mut subject {
        TrendSubject::Population => Figures::of_size(population),
        TrendSubject::Segment(name) => segment_figures(point, name).await?,
        TrendSubject::Tag(tag) => {
            let name = tag_name(point, tag)?;
            *tag = name.to_string();
            tag_figures(point, name).await?
        }
    };
    let history_withheld = !point.sees_statistics();
    let first = if history_withheld {
        today
    } else {
        today + 1 - days.cast_signed()
    };
    let (earlier, mut points) = (Vec::from_iter(first..today), Vec::new());
    for days in earlier.chunks(CONCURRENT_READS) {
        let reads = Vec::from_iter(days.iter().map(|day| recorded(host, point, &subject, *day)));
        let found = try_join_all(reads).await?;
        points.extend(found.into_iter().flatten());
    }
    if let (TrendSubject::Tag(tag), true) = (&subject, point.catalog().erasures.has_unpurged()) {
        let (tag, mut current) = (tag_name(point, tag)?, CurrentValues::new(point));
        for day in &mut points {
            current.drop_rare(tag, &mut day.figures).await?;
        }
    }
    points.push(TrendPoint {
        day: today,
        population,
        figures,
        redefined: false,
        backfilled: false,
    });
    let mut previous: Option<String> = None;
    for day in &mut points {
        let before = previous.replace(day.figures.definition.clone());
        day.redefined = before.is_some() && before != previous;
    }
    Ok(Trend {
        points,
        history_withheld,
        index: point.index(),
        as_of: point.as_of(),
    })
}

/// The figures of one day, if they were recorded and the caller may see them.
async fn recorded(
    host: &dyn Host,
    point: &dyn Snapshot,
    subject: &TrendSubject,
    day: i32,
) -> Result<Option<TrendPoint>> {
    let position = usize::from(matches!(subject, TrendSubject::Tag(_)));
    let record = point.catalog().records.get(&record_key(day));
    let Some(object) = record.and_then(|record| record.objects.get(position)) else {
        return Ok(None);
    };
    let DayFigures {
        population,
        mut figures,
        backfilled,
    } = match read_figures(host, object).await {
        // One day must not fail every trend that covers it.
        Err(error) if error.kind() == ErrorKind::Corrupt => {
            warn!(%error, day = %print_date(day), "skipped corrupt daily figures");
            return Ok(None);
        }
        read => read?,
    };
    let found = match subject {
        TrendSubject::Population => Some(Figures::of_size(population)),
        TrendSubject::Segment(name) => figures.remove(name),
        TrendSubject::Tag(name) => figures.remove(name.as_str()),
    };
    let limit = point.label_limit();
    let visible = found.filter(|figures| figures.label.is_within(limit));
    Ok(visible.map(|figures| TrendPoint {
        day,
        population,
        backfilled: backfilled || figures.backfilled,
        figures,
        redefined: false,
    }))
}

pub(super) async fn read_figures(host: &dyn Host, object: &ObjectRef) -> Result<DayFigures> {
    let bytes = host.get(object).await?;
    codec::decode(&bytes, "daily figures").map_err(|error| Error::wrap(error.kind(), &error))
}

/// On the leader, records all segments and tags, whatever the caller may see, for the day of
/// `as_of`. A past day keeps the figures that were recorded on that day. Returns the day and the
/// index of the entry.
///
/// # Errors
/// Invalid for a day that is not retained; Conflict if its figures change meanwhile.
#[tagma_macros::boxed]
pub async fn record_trends(host: &dyn Host, as_of: Option<AsOf>) -> Result<(i32, LogIndex)> {
    let point = host.leader_snapshot(as_of).await?;
    let point = &*point;
    let day = day_of(point.as_of().0, point.cluster_zone())?;
    let today = day_of(host.now(), point.cluster_zone())?;
    check_day(day, today)?;
    let backfilled = day < today;
    let mut objects = Vec::new();
    let record = point.catalog().records.get(&record_key(day));
    let stored = [0, 1].map(|position| record.filter(|_| backfilled)?.objects.get(position));
    for (mut figures, stored) in all_figures(point, backfilled)
        .await?
        .into_iter()
        .zip(stored)
    {
        if let Some(object) = stored {
            match read_figures(host, object).await {
                Ok(mut recorded) => {
                    recorded.backfill(figures);
                    figures = recorded;
                }
                Err(error) if error.kind() == ErrorKind::Corrupt => {}
                Err(error) => return Err(error),
            }
        }
        objects.push(host.put(&codec::encode(&figures)).await?);
    }
    let mut changes = vec![RecordChange {
        key: record_key(day),
        expected: if day == today {
            Expected::Any
        } else {
            record.map_or(Expected::Absent, |one| Expected::Revision(one.revision))
        },
        action: RecordAction::Put {
            body: Some(point.as_of().0.to_string()),
            objects: ObjectChange::Replace(objects),
        },
    }];
    let expired = RECORD_PREFIX.to_owned()..=record_key(today - DAYS_MAX);
    for (key, _) in point.catalog().records.range(expired) {
        changes.push(RecordChange::delete(key.as_str(), Expected::Any));
    }
    Ok((day, host.change_records(changes).await?))
}

/// Those of the segments and those of the tags, counted one by one to leave room for queries.
async fn all_figures(point: &dyn Snapshot, backfilled: bool) -> Result<[DayFigures; 2]> {
    let population = size_of(point, &Expr::All).await?;
    let lineage = point.lineage().await;
    let (mut segments, mut tags) = (BTreeMap::new(), BTreeMap::new());
    for name in point.catalog().segment_names_at(point.index()) {
        if let Some(figures) = unless_broken(name, segment_figures(point, name).await)? {
            let label = point.result_label(&Expr::Segment(name.clone())).await;
            segments.insert(name.clone(), Figures { label, ..figures });
        }
    }
    for name in point.catalog().tag_names_at(point.index()) {
        let label = lineage.label(&DataObject::Tag(name.clone()));
        let version = point.catalog().version_at(name.as_str(), point.index());
        let tag = point.catalog().tag_at(name.as_str(), point.index());
        // Names, and values that come from raw identifiers, must not outlive their rows here.
        if label.identifying || version.is_none() || tag.is_none_or(|tag| tag.is_unique_text()) {
            continue;
        }
        if let Some(figures) = unless_broken(name, tag_figures(point, name).await)? {
            tags.insert(name.clone(), Figures { label, ..figures });
        }
    }
    Ok([segments, tags].map(|figures| DayFigures {
        population,
        figures,
        backfilled,
    }))
}

async fn size_of(point: &dyn Snapshot, expr: &Expr) -> Result<u64> {
    point.size(&point.bind_saved(&[expr])?).await
}

async fn segment_figures(point: &dyn Snapshot, name: &Name) -> Result<Figures> {
    point.note("segment", name.as_str());
    let people = size_of(point, &Expr::Segment(name.clone())).await?;
    Ok(Figures {
        definition: segment_digest(point, name),
        ..Figures::of_size(people)
    })
}

/// The digest of how a segment is computed.
pub(super) fn segment_digest(point: &dyn Snapshot, name: &Name) -> String {
    let saved = point.catalog().segment_at(name.as_str(), point.index());
    let source = saved.map(|saved| with_versions(point, &saved.expr, point.index()));
    digest(&source.unwrap_or_default())
}

/// The text of a condition, followed by the version of each business event that it reads.
fn with_versions(point: &dyn Snapshot, expr: &Expr, index: LogIndex) -> String {
    let mut text = print(expr);
    for name in expr.tables() {
        if let Some(version) = point
            .catalog()
            .business_event_defined_at(name.as_str(), index)
        {
            text += &format!("\n{version}");
        }
    }
    text
}

async fn tag_figures(point: &dyn Snapshot, name: &Name) -> Result<Figures> {
    point.note("tag", name.as_str());
    point.catalog().require_day([name])?;
    let Some(published) = point.catalog().version_at(name.as_str(), point.index()) else {
        return Ok(Figures::of_size(0));
    };
    let tag = &published.definition;
    if tag.kind == TagKind::Text {
        let message = message!(
            "no_text_trend",
            "tag `{name}` has kind text, for which no trend is recorded",
            name
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let Some((people, mut groups)) = tag_groups(point, name).await? else {
        let message = message!(
            "too_many_values",
            "tag `{tag}` has too many distinct values for a trend",
            tag = name
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    };
    if matches!(tag.kind, TagKind::Category | TagKind::Set) {
        groups.sort_by_key(|group| Reverse(group.people));
    }
    let truncated = groups.len() > GROUPS_MAX;
    groups.truncate(GROUPS_MAX);
    let mut source = vec![tag.executed_sql().to_owned()];
    source.extend(
        tag.conditions()
            .map(|expr| with_versions(point, expr, published.source_index)),
    );
    source.extend(tag.rules.iter().map(|rule| rule.value.to_text()));
    Ok(Figures {
        groups,
        truncated,
        version: published.version.0,
        definition: digest(&source.join("\n")),
        ..Figures::of_size(people)
    })
}

/// The people with a value, and all groups of a tag; `None` if it has too many values.
pub(super) async fn tag_groups(
    point: &dyn Snapshot,
    name: &Name,
) -> Result<Option<(u64, Vec<GroupSize>)>> {
    let tags = [TagGroups {
        tag: name.to_string(),
        by: GroupBy::Auto,
    }];
    let query = InsightQuery {
        point,
        bound: point.bind_saved(&[&Expr::All])?,
        tags: &tags,
        overlaps: false,
    };
    let counts = count(query).await?.answer.tags.pop().flatten();
    Ok(counts.map(|counts| {
        let groups = counts.groups.iter().map(group_size).collect();
        (counts.present.first().copied().unwrap_or(0), groups)
    }))
}

fn check_day(day: i32, today: i32) -> Result<()> {
    if !(0..DAYS_MAX).contains(&(today - day)) {
        let message = format!(
            "only the last {DAYS_MAX} days can be recorded, not {}",
            print_date(day)
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    Ok(())
}

/// A definition that cannot be counted has no figures for the day. An outage or overload fails the
/// whole snapshot instead, so that it is retried.
fn unless_broken(name: &Name, counted: Result<Figures>) -> Result<Option<Figures>> {
    match counted {
        Err(error) if error.kind() != ErrorKind::Unavailable && error.retry_after().is_none() => {
            warn!(%name, kind = ?error.kind(), "omitted a segment or tag from the daily figures");
            Ok(None)
        }
        counted => counted.map(Some),
    }
}

fn group_size((group, counts): &(Group, Vec<u64>)) -> GroupSize {
    let (value, high) = match group {
        Group::Value(value) => (value, None),
        Group::Bin { low, high, closed } => (low, Some((high.to_text(), *closed))),
    };
    GroupSize {
        value: value.to_text(),
        high,
        people: counts.first().copied().unwrap_or(0),
    }
}

fn digest(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_hex()[..16].to_owned()
}
