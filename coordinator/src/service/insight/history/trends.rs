//! Recording and reading the daily sizes of saved segments and distributions of tags.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc};

use futures::future::try_join_all;
use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    catalog::{
        Command, DataObject, Expected, GOVERNANCE_LEVEL, ObjectChange, Outcome, RecordAction,
        RecordChange,
    },
    insight::{Group, GroupBy},
    schema::{Name, TagKind},
    segment::{Expr, print},
    time::print_date,
};
use tracing::warn;

use super::{
    snapshot::{DayFigures, Figures, GroupSize, RECORD_PREFIX, day_of, record_key},
    transitions::tag_name,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    proposal::propose,
    service::{
        InsightService, ReadRequest, TagGroups,
        insight::distributions::InsightQuery,
        read::{point::ReadPoint, selections},
    },
};

/// Days for which figures are retained.
const DAYS_MAX: i32 = 400;

/// Values of a tag that are recorded per day.
const GROUPS_MAX: usize = 50;

/// Days that are read concurrently.
const CONCURRENT_READS: usize = 16;

/// What a trend counts.
pub(crate) enum TrendSubject {
    Population,
    Segment(Name),
    /// A name or display name.
    Tag(String),
}

/// The recorded days, and then the figures at the requested snapshot.
pub(crate) struct Trend {
    pub(crate) points: Vec<TrendPoint>,
    pub(crate) history_withheld: bool,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

/// One day of a trend.
pub(crate) struct TrendPoint {
    pub(crate) day: i32,
    pub(crate) population: u64,
    pub(crate) figures: Figures,
    pub(crate) redefined: bool,
}

impl InsightService {
    /// The trend over the last `days` days.
    ///
    /// # Errors
    /// Those of counting the subject now; Invalid for too many days.
    pub(crate) async fn trend(
        &self,
        mut subject: TrendSubject,
        days: u32,
        read: &ReadRequest,
    ) -> Result<Trend> {
        if days > DAYS_MAX.unsigned_abs() {
            let message = format!("trends cover at most {DAYS_MAX} days, not {days}");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let point = ReadPoint::resolve(&self.context, read).await?;
        let today = day_of(point.as_of.0, &point.cluster_zone)?;
        let population = self.size_of(&point, &Expr::All).await?;
        // This also rejects a subject that is hidden from the caller.
        let figures = match &mut subject {
            TrendSubject::Population => Figures::of_size(population),
            TrendSubject::Segment(name) => self.segment_figures(&point, name).await?,
            TrendSubject::Tag(tag) => {
                let name = tag_name(&point, tag)?;
                *tag = name.to_string();
                self.tag_figures(&point, name).await?
            }
        };
        let history_withheld = !self.context.caller.sees_statistics();
        let first = if history_withheld {
            today
        } else {
            today + 1 - days.cast_signed()
        };
        let (earlier, mut points) = (Vec::from_iter(first..today), Vec::new());
        for days in earlier.chunks(CONCURRENT_READS) {
            let reads =
                Vec::from_iter(days.iter().map(|day| self.recorded(&point, &subject, *day)));
            let found = try_join_all(reads).await?;
            points.extend(found.into_iter().flatten());
        }
        points.push(TrendPoint {
            day: today,
            population,
            figures,
            redefined: false,
        });
        let mut previous: Option<String> = None;
        for day in &mut points {
            let before = previous.replace(day.figures.definition.clone());
            day.redefined = before.is_some() && before != previous;
        }
        Ok(Trend {
            points,
            history_withheld,
            index: point.index,
            as_of: point.as_of,
        })
    }

    /// The figures of one day, if they were recorded and the caller may see them.
    async fn recorded(
        &self,
        point: &ReadPoint,
        subject: &TrendSubject,
        day: i32,
    ) -> Result<Option<TrendPoint>> {
        let position = usize::from(matches!(subject, TrendSubject::Tag(_)));
        let record = point.catalog.records.get(&record_key(day));
        let Some(object) = record.and_then(|record| record.objects.get(position)) else {
            return Ok(None);
        };
        let DayFigures {
            population,
            mut figures,
        } = match DayFigures::read(&self.context, object).await {
            // A past day cannot be recorded again, so it must not fail every trend that covers it.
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
        let limit = self.context.caller.label_limit();
        let visible = found.filter(|figures| figures.label.is_within(limit));
        Ok(visible.map(|figures| TrendPoint {
            day,
            population,
            figures,
            redefined: false,
        }))
    }

    /// On the leader, records all segments and tags, whatever the caller may see, for the day of
    /// `as_of`. Returns the day and the index of the entry.
    ///
    /// # Errors
    /// Invalid for a day that is not retained; Conflict for a past day that has figures.
    pub(crate) async fn record_trends(&self, as_of: Option<AsOf>) -> Result<(i32, LogIndex)> {
        let own = Self::new(self.context.acting_for(Arc::default()));
        let context = &own.context;
        context.leads().await;
        context.reaches(GOVERNANCE_LEVEL).await;
        let term = context.raft.leadership().borrow().term;
        let read = ReadRequest {
            as_of,
            linearizable: true,
            ..ReadRequest::default()
        };
        let point = ReadPoint::resolve(context, &read).await?;
        let day = day_of(point.as_of.0, &point.cluster_zone)?;
        let today = day_of(now_micros(), &point.cluster_zone)?;
        check_day(&point, day, today)?;
        let mut objects = Vec::new();
        for figures in own.all_figures(&point).await? {
            objects.push(figures.write(context, term).await?);
        }
        let mut changes = vec![RecordChange {
            key: record_key(day),
            expected: if day == today {
                Expected::Any
            } else {
                Expected::Absent
            },
            action: RecordAction::Put {
                body: Some(point.as_of.0.to_string()),
                objects: ObjectChange::Replace(objects),
            },
        }];
        let expired = RECORD_PREFIX.to_owned()..=record_key(today - DAYS_MAX);
        for (key, _) in point.catalog.records.range(expired) {
            changes.push(RecordChange::delete(key.as_str(), Expected::Any));
        }
        let command = Command::ChangeRecords(changes);
        let applied = propose(&context.raft, command, None, Some(term)).await?;
        match applied.outcome {
            Outcome::Refused(refusal) => Err(refusal.into()),
            _ => Ok((day, applied.index)),
        }
    }

    /// Those of the segments and those of the tags, counted one by one to leave room for queries.
    async fn all_figures(&self, point: &ReadPoint) -> Result<[DayFigures; 2]> {
        let population = self.size_of(point, &Expr::All).await?;
        let lineage = self.context.lineage_of(&point.catalog).await;
        let (mut segments, mut tags) = (BTreeMap::new(), BTreeMap::new());
        for name in point.catalog.segment_names_at(point.index) {
            if let Some(figures) = unless_broken(name, self.segment_figures(point, name).await)? {
                let label = lineage.label(&DataObject::Segment(name.clone()));
                segments.insert(name.clone(), Figures { label, ..figures });
            }
        }
        for name in point.catalog.tag_names_at(point.index) {
            let label = lineage.label(&DataObject::Tag(name.clone()));
            let version = point.catalog.version_at(name.as_str(), point.index);
            // Values that come from raw identifiers must not outlive their rows here.
            if label.identifying || version.is_none_or(|one| one.definition.kind == TagKind::Text) {
                continue;
            }
            if let Some(figures) = unless_broken(name, self.tag_figures(point, name).await)? {
                tags.insert(name.clone(), Figures { label, ..figures });
            }
        }
        Ok([segments, tags].map(|figures| DayFigures {
            population,
            figures,
        }))
    }

    async fn size_of(&self, point: &ReadPoint, expr: &Expr) -> Result<u64> {
        let bound = point.bind_saved(&[expr])?;
        let _permit = self.context.gates.count(&bound).await?;
        let answer = selections::count(&self.context, point, &bound).await?;
        Ok(answer.counts.last().copied().unwrap_or(0))
    }

    async fn segment_figures(&self, point: &ReadPoint, name: &Name) -> Result<Figures> {
        self.context.caller.note("segment", name);
        let people = self.size_of(point, &Expr::Segment(name.clone())).await?;
        let saved = point.catalog.segment_at(name.as_str(), point.index);
        let definition = digest(&saved.map(|saved| print(&saved.expr)).unwrap_or_default());
        Ok(Figures {
            definition,
            ..Figures::of_size(people)
        })
    }

    async fn tag_figures(&self, point: &ReadPoint, name: &Name) -> Result<Figures> {
        self.context.caller.note("tag", name);
        let Some(published) = point.catalog.version_at(name.as_str(), point.index) else {
            return Ok(Figures::of_size(0));
        };
        let tag = &published.definition;
        if tag.kind == TagKind::Text {
            let message = format!("tag `{name}` has kind text, for which no trend is recorded");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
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
        let Some(counts) = self.count(query).await?.answer.tags.pop().flatten() else {
            let message = format!("tag `{name}` has too many distinct values for a trend");
            return Err(Error::new(ErrorKind::Invalid, message));
        };
        let mut groups = Vec::from_iter(counts.groups.iter().map(group_size));
        if matches!(tag.kind, TagKind::Category | TagKind::Set) {
            groups.sort_by_key(|group| Reverse(group.people));
        }
        let truncated = groups.len() > GROUPS_MAX;
        groups.truncate(GROUPS_MAX);
        let mut source = vec![tag.sql.clone()];
        source.extend(tag.conditions().map(print));
        source.extend(tag.rules.iter().map(|rule| rule.value.to_text()));
        Ok(Figures {
            groups,
            truncated,
            version: published.version.0,
            definition: digest(&source.join("\n")),
            ..Figures::of_size(counts.present.first().copied().unwrap_or(0))
        })
    }
}

fn check_day(point: &ReadPoint, day: i32, today: i32) -> Result<()> {
    if !(0..DAYS_MAX).contains(&(today - day)) {
        let message = format!(
            "only the last {DAYS_MAX} days can be recorded, not {}",
            print_date(day)
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    if day < today && point.catalog.records.contains_key(&record_key(day)) {
        let message = format!(
            "{} is already recorded, and a past day cannot be replaced",
            print_date(day)
        );
        return Err(Error::new(ErrorKind::Conflict, message));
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
