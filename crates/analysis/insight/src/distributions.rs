//! Insight into audiences: distributions, what sets one apart, how several overlap.
//!
//! Owns which sets answer a question, and the rounds of counting. What to count, and what follows
//! from the counts, is `tagma_core::insight`.

use std::collections::BTreeMap;

use tagma_core::{
    AsOf, Diagnostic, ErrorKind, LogIndex, ValueType,
    insight::{
        self, Against, COMBINED_SETS_MAX, Counted, Group, GroupBy, Inquiry, TagAsked, TagCounts,
        Tgi,
    },
    message,
    segment::{Bound, Expr, ExpressionInput, Predicate, TagSlot, Warning},
    time::zone,
};

use crate::{Error, Host, Result, Snapshot};

/// Audiences that are compared with each other.
const AUDIENCES_MAX: usize = 16;

/// Tags of one question.
pub(crate) const TAGS_MAX: usize = 1_000;

/// A tag as it is asked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TagGroups {
    /// Its name or display name.
    pub tag: String,
    /// How its values are grouped.
    pub by: GroupBy,
}

/// Whom a target is compared with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Baseline {
    /// All people.
    Everybody,
    /// The people outside the target.
    Rest,
    /// Another audience.
    Audience(ExpressionInput),
}

/// A tag that was counted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CountedTag {
    /// Its name, kind and version.
    pub slot: TagSlot,
    /// Its display names by language.
    pub display: BTreeMap<String, String>,
}

/// What all answers have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Insight<T> {
    /// The result of the use case.
    pub answer: T,
    /// The number of people whom the caller may see.
    pub population: u64,
    /// The counted tags, in the order of the request.
    pub tags: Vec<CountedTag>,
    /// The log index that was read.
    pub index: LogIndex,
    /// The value of `now()`.
    pub as_of: AsOf,
    /// Warnings about the expressions and the data.
    pub warnings: Vec<Warning>,
}

/// Audiences over the values of tags.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Spread {
    /// Per audience.
    pub sizes: Vec<u64>,
    /// Per cell of `tagma_core::insight::cells`; none where there is one audience.
    pub overlaps: Vec<u64>,
    /// Per tag, with a count for each audience.
    pub tags: Vec<TagCounts>,
}

/// Sets over one list of tags; see [`Inquiry`] for their order, to which the population is added.
pub struct InsightQuery<'a> {
    /// The snapshot to count in.
    pub point: &'a dyn Snapshot,
    /// The sets.
    pub bound: Bound,
    /// The tags to count by.
    pub tags: &'a [TagGroups],
    /// Whether to count the overlaps of the sets too.
    pub overlaps: bool,
}

/// People of an audience by the values of tags.
///
/// # Errors
/// Those of counting; NotFound for an unknown tag and for an audience of nobody, Invalid for
/// bins that a tag cannot have.
#[tagma_macros::boxed]
pub async fn distribution(
    host: &dyn Host,
    tags: &[TagGroups],
    audience: Option<ExpressionInput>,
) -> Result<Insight<Spread>> {
    require_tags(tags)?;
    let point = &*host.snapshot().await?;
    let expr = audience.map_or(Ok(Expr::All), ExpressionInput::read)?;
    distribution_at(point, tags, &expr).await
}

pub(crate) fn require_tags(tags: &[TagGroups]) -> Result<()> {
    if tags.is_empty() {
        return Err(Error::new(
            ErrorKind::Invalid,
            message!("tag_required", "at least one tag is required"),
        ));
    }
    Ok(())
}

pub(crate) async fn distribution_at(
    point: &dyn Snapshot,
    tags: &[TagGroups],
    expr: &Expr,
) -> Result<Insight<Spread>> {
    let question = InsightQuery {
        point,
        bound: point.bind(&[expr])?,
        tags,
        overlaps: false,
    };
    let counted = count(question).await?;
    refuse_nobody("the audience", &counted.answer.sizes, 0, point)?;
    // Browsing the tag catalog, which shows distributions over all people, is not usage.
    if *expr != Expr::All {
        point.note_tags(&mut counted.tags.iter().map(|tag| &tag.slot.name));
    }
    counted.try_map(|counted| {
        Ok(Spread {
            tags: known(tags, counted.tags)?,
            sizes: counted.sizes,
            overlaps: Vec::new(),
        })
    })
}

/// What sets a target apart; of every published tag but texts where none is named.
///
/// # Errors
/// As [`distribution`].
#[tagma_macros::boxed]
pub async fn tgi(
    host: &dyn Host,
    tags: &[TagGroups],
    (target, baseline): (ExpressionInput, Baseline),
    support_min: u64,
) -> Result<(Insight<Tgi>, Vec<String>)> {
    let point = &*host.snapshot().await?;
    let mut exprs = vec![target.read()?];
    let against = match baseline {
        Baseline::Everybody => Against::Everybody,
        Baseline::Rest => Against::Rest,
        Baseline::Audience(audience) => {
            exprs.push(audience.read()?);
            Against::Others
        }
    };
    let mut bound = point.bind(&exprs.iter().collect::<Vec<_>>())?;
    let everybody = match against {
        Against::Others => Predicate::Or(bound.predicates.clone()),
        Against::Everybody | Against::Rest => Predicate::All,
    };
    bound.predicates.insert(0, everybody);
    let every_tag = match tags.is_empty() {
        true => published(point),
        false => Vec::new(),
    };
    let question = InsightQuery {
        point,
        bound,
        tags: if tags.is_empty() { &every_tag } else { tags },
        overlaps: false,
    };
    let counted = count(question).await?;
    refuse_nobody("the target", &counted.answer.sizes, 1, point)?;
    let names = counted.tags.iter().map(|tag| tag.slot.name.to_string());
    let left_out = names.zip(&counted.answer.tags);
    let left_out = left_out.filter_map(|(name, counts)| counts.is_none().then_some(name));
    let left_out: Vec<String> = left_out.collect();
    if let Some(tag) = left_out.first().filter(|_| !tags.is_empty()) {
        return Err(too_many_values(tag));
    }
    let answer = counted.try_map(|counted| Ok(insight::tgi(&counted, against, support_min)))?;
    Ok((answer, left_out))
}

/// Sizes and overlaps of audiences, and their people by the values of tags.
///
/// # Errors
/// As [`distribution`], but that an audience may be empty; Invalid for fewer
/// than two audiences or more than sixteen.
#[tagma_macros::boxed]
pub async fn compare(
    host: &dyn Host,
    audiences: Vec<ExpressionInput>,
    tags: &[TagGroups],
) -> Result<Insight<Spread>> {
    if !(2..=AUDIENCES_MAX).contains(&audiences.len()) {
        let message = message!(
            "audience_count",
            "a comparison requires 2 to {limit} audiences, not {count}",
            limit = AUDIENCES_MAX,
            count = audiences.len()
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let point = &*host.snapshot().await?;
    let exprs = audiences.into_iter().map(ExpressionInput::read);
    let exprs = exprs.collect::<Result<Vec<_>>>()?;
    let mut bound = point.bind(&exprs.iter().collect::<Vec<_>>())?;
    let anybody = Predicate::Or(bound.predicates.clone());
    bound.predicates.insert(0, anybody);
    let question = InsightQuery {
        point,
        bound,
        tags,
        overlaps: true,
    };
    let counted = count(question).await?;
    let population = counted.population;
    counted.try_map(|counted| {
        let (anybody, sizes) = match counted.sizes.split_first() {
            Some((anybody, sizes)) => (*anybody, sizes.to_vec()),
            None => (0, vec![0; exprs.len()]),
        };
        let mut overlaps = counted.overlaps;
        if let Some(nobody) = overlaps
            .first_mut()
            .filter(|_| exprs.len() <= COMBINED_SETS_MAX)
        {
            *nobody = population.saturating_sub(anybody);
        }
        Ok(Spread {
            sizes,
            overlaps,
            tags: known(tags, counted.tags)?
                .into_iter()
                .map(of_each)
                .collect(),
        })
    })
}

/// Asks all shards until every group is known.
///
/// # Errors
/// NotFound for an unknown tag; Invalid for too many tags and for bins that a tag cannot have;
/// those of the snapshot.
#[tagma_macros::boxed]
pub async fn count(question: InsightQuery<'_>) -> Result<Insight<Counted>> {
    let InsightQuery {
        point,
        mut bound,
        tags,
        overlaps,
    } = question;
    if tags.len() > TAGS_MAX {
        let message = message!(
            "too_many_tags",
            "too many tags: {count}, the limit is {limit}",
            count = tags.len(),
            limit = TAGS_MAX
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let names: Vec<String> = tags.iter().map(|groups| groups.tag.clone()).collect();
    let slots = point.add_tags(&mut bound, &names)?;
    let asked = slots.iter().zip(tags).map(|(slot, groups)| TagAsked {
        slot: *slot as usize,
        tag: bound.tags[*slot as usize].clone(),
        by: groups.by.clone(),
    });
    let asked: Vec<TagAsked> = asked.collect();
    let zone = zone(point.zone()).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
    let inquiry = Inquiry::new(&asked, overlaps, zone);
    let mut inquiry = inquiry
        .map_err(|error| Error::wrap(error.kind(), &error).with_diagnostic(error.diagnostic()))?;
    bound.predicates.push(Predicate::All);
    let _place = point.admit().await?;
    let to_shards = point.prepare(&bound).await?;
    let mut warnings = point.warnings(&bound).await;
    let mut is_first = true;
    while let Some(spec) = inquiry.ask() {
        let (tally, found) = to_shards.tally(&spec).await?;
        // They say which values nobody has, which is a fact about people outside a row scope.
        if std::mem::take(&mut is_first) && bound.within.is_none() {
            warnings.extend(found);
        }
        inquiry.take(tally);
    }
    let counted = inquiry.finish();
    let tag = |asked: TagAsked| CountedTag::new(point, asked.tag);
    Ok(Insight {
        population: counted.population,
        answer: counted,
        tags: asked.into_iter().map(tag).collect(),
        index: point.index(),
        as_of: point.as_of(),
        warnings,
    })
}

impl CountedTag {
    /// A tag with its display names at the snapshot.
    pub fn new(point: &dyn Snapshot, slot: TagSlot) -> Self {
        let definition = point.catalog().tag_at(slot.name.as_str(), point.index());
        let display = definition
            .map(|tag| tag.display.clone())
            .unwrap_or_default();
        Self { slot, display }
    }
}

impl<T> Insight<T> {
    pub(crate) fn try_map<U>(self, map: impl FnOnce(T) -> Result<U>) -> Result<Insight<U>> {
        Ok(Insight {
            answer: map(self.answer)?,
            population: self.population,
            tags: self.tags,
            index: self.index,
            as_of: self.as_of,
            warnings: self.warnings,
        })
    }
}

/// Every tag that has a version at the index, except names, codes and other unique text: a value
/// that only one person has sets no audience apart.
pub fn published(point: &dyn Snapshot) -> Vec<TagGroups> {
    let names = point.catalog().tag_names_at(point.index()).into_iter();
    let names = names.filter(|name| {
        let version = point.catalog().version_at(name.as_str(), point.index());
        let tag = point.catalog().tag_at(name.as_str(), point.index());
        version.is_some() && tag.is_some_and(|tag| !tag.is_unique_text())
    });
    let groups = names.map(|name| TagGroups {
        tag: name.to_string(),
        by: GroupBy::Auto,
    });
    groups.collect()
}

/// Those of an audience who are in a set.
pub(crate) fn of_audience(audience: &Expr, set: Expr) -> Expr {
    match audience {
        Expr::All => set,
        audience => Expr::And(vec![audience.clone(), set]).normalize(),
    }
}

pub(crate) fn refuse_nobody(
    what: &str,
    sizes: &[u64],
    set: usize,
    point: &dyn Snapshot,
) -> Result<()> {
    if sizes.get(set).is_some_and(|people| *people > 0) {
        return Ok(());
    }
    let message = format!("{what} is empty at index {}", point.index());
    Err(Error::new(ErrorKind::NotFound, message).with_diagnostic(Diagnostic::new("empty_audience")))
}

fn too_many_values(tag: &str) -> Error {
    let message = format!("tag `{tag}` has too many distinct values to compute a distribution");
    let diagnostic = Diagnostic::new("too_many_values").with("tag", tag);
    Error::new(ErrorKind::Invalid, message).with_diagnostic(diagnostic)
}

/// Groups of tags that were asked for by name, in the order in which people read them.
pub(crate) fn known(tags: &[TagGroups], counts: Vec<Option<TagCounts>>) -> Result<Vec<TagCounts>> {
    let counts = tags.iter().zip(counts).map(|(groups, counts)| {
        let mut counts = counts.ok_or_else(|| too_many_values(&groups.tag))?;
        let is_name = |group: &Group| match group {
            Group::Value(value) => matches!(value.value_type(), ValueType::Text | ValueType::Bool),
            Group::Bin { .. } => false,
        };
        if counts.groups.iter().all(|(group, _)| is_name(group)) {
            counts
                .groups
                .sort_by(|a, b| b.1.first().cmp(&a.1.first()).then_with(|| a.0.cmp(&b.0)));
        }
        Ok(counts)
    });
    counts.collect()
}

/// Without the set that holds all others.
fn of_each(mut counts: TagCounts) -> TagCounts {
    let others = |counts: &mut Vec<u64>| drop(counts.drain(..counts.len().min(1)));
    others(&mut counts.present);
    counts
        .groups
        .iter_mut()
        .for_each(|(_, counts)| others(counts));
    counts
}
