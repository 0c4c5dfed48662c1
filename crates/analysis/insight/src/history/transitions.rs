//! The transition matrix of a tag between two of its versions.
//!
//! One pass finds the values. A second counts the people of each earlier value by their later one.

use std::{cmp::Reverse, collections::BTreeMap};

use tagma_core::{
    AsOf, Diagnostic, ErrorKind, LogIndex, TagVersion, Value,
    catalog::Published,
    insight::{GroupTally, Grouping, Tally, TallySpec},
    message,
    schema::{Name, TagKind},
    segment::{Expr, ExpressionInput, Predicate, Scalar, VersionChoice, Warning, nearest},
};

use super::audiences::{SubsetPrinter, has_value};
use crate::{Error, Host, Result, Snapshot};

/// Maximum number of distinct values in the two versions together.
const VALUES_MAX: usize = 50;

/// People by their values in two versions.
pub struct Transitions {
    /// The earlier version.
    pub from: TagVersion,
    /// The later version.
    pub to: TagVersion,
    /// In display order, without NULL.
    pub values: Vec<Value>,
    /// Only those with people.
    pub cells: Vec<TransitionCell>,
    /// The size of the audience.
    pub people: u64,
    /// The log index that was read.
    pub index: LogIndex,
    /// The value of `now()`.
    pub as_of: AsOf,
    /// Warnings about the expressions and the data.
    pub warnings: Vec<Warning>,
}

/// The people with one pair of values, either of which can be NULL.
pub struct TransitionCell {
    /// The value in the earlier version.
    pub from: Value,
    /// The value in the later version.
    pub to: Value,
    /// The number of people.
    pub people: u64,
    /// The same people as an expression.
    pub segment: String,
}

/// The two versions that are compared.
struct VersionPair<'a> {
    from: &'a Published,
    to: &'a Published,
}

/// Counts an audience by its values in two versions, by default the last two up to the day read.
///
/// # Errors
/// NotFound for an unknown tag or version; Invalid for another kind than category or bool, and
/// for too many values.
#[tagma_macros::boxed]
pub async fn transitions(
    host: &dyn Host,
    tag: &str,
    from: Option<TagVersion>,
    to: Option<TagVersion>,
    audience: Option<ExpressionInput>,
) -> Result<Transitions> {
    let point = &*host.snapshot().await?;
    let audience = audience.map_or(Ok(Expr::All), ExpressionInput::read)?;
    let pair = VersionPair::find(point, tag, from, to)?;
    let _permit = point.admit().await?;
    let (totals, warnings) = tally_pair(point, &pair, &audience, &[]).await?;
    let mut values = pair.ordered_values(&totals)?;
    values.push(Value::Null);
    // The kind may have changed between category and bool.
    let kind = pair.from.definition.kind.value_type();
    let mut rows = values.clone();
    rows.retain(|value| value.is_null() || value.value_type() == kind);
    let (matrix, _) = tally_pair(point, &pair, &audience, &rows).await?;
    let (mut cells, mut printer) = (Vec::new(), SubsetPrinter::new(&audience));
    for (row, from) in rows.iter().enumerate() {
        for to in &values {
            let people = people_with(&matrix, row + 1, to).unwrap_or(0);
            if people > 0 {
                let segment = printer.print(vec![had(pair.from, from), had(pair.to, to)])?;
                cells.push(TransitionCell {
                    from: from.clone(),
                    to: to.clone(),
                    people,
                    segment,
                });
            }
        }
    }
    values.pop();
    Ok(Transitions {
        from: pair.from.version,
        to: pair.to.version,
        values,
        cells,
        people: totals.sizes.first().copied().unwrap_or(0),
        index: point.index(),
        as_of: point.as_of(),
        warnings,
    })
}

/// Counts the audience, and then its people with each earlier value in `rows`, by the later
/// version. Without `rows`, it also counts by the earlier version.
async fn tally_pair(
    point: &dyn Snapshot,
    pair: &VersionPair<'_>,
    audience: &Expr,
    rows: &[Value],
) -> Result<(Tally, Vec<Warning>)> {
    let versions = [pair.to, pair.from];
    let mut exprs = vec![audience.clone()];
    exprs.extend(rows.iter().map(|value| had(pair.from, value)));
    // Only to give both versions a slot.
    exprs.extend(versions.map(|version| had(version, &Value::Null)));
    let mut bound = point.bind(&Vec::from_iter(&exprs))?;
    point.note_shown(&bound);
    bound.predicates.truncate(1 + rows.len());
    let within = bound.predicates[0].clone();
    for row in &mut bound.predicates[1..] {
        *row = Predicate::And(vec![within.clone(), row.clone()]);
    }
    bound.predicates.push(Predicate::All);
    let mut tags = Vec::new();
    for counted in &versions[..if rows.is_empty() { 2 } else { 1 }] {
        let slot = bound.tags.iter().position(|slot| {
            slot.name == counted.definition.name && slot.version == Some(counted.version)
        });
        tags.push((slot.expect("both versions were bound"), Grouping::Values));
    }
    let spec = TallySpec {
        tags,
        overlaps: false,
        keys: None,
        scores: None,
    };
    let question = point.prepare(&bound).await?;
    let (tally, found) = question.tally(&spec).await?;
    let mut warnings = point.warnings(&bound).await;
    // They report values that no person has, also outside a row scope.
    if bound.within.is_none() {
        warnings.extend(found);
    }
    Ok((tally, warnings))
}

impl<'a> VersionPair<'a> {
    fn find(
        point: &'a dyn Snapshot,
        tag: &str,
        from: Option<TagVersion>,
        to: Option<TagVersion>,
    ) -> Result<Self> {
        let name = tag_name(point, tag)?;
        let state = &point.catalog().tags[name];
        let numbered = |version: TagVersion| {
            let found = state.numbered(version, point.index());
            found.ok_or_else(|| {
                let message = format!("tag `{name}` has no retained version {version}");
                let diagnostic = Diagnostic::new("unknown_tag_version")
                    .with("tag", name)
                    .with("version", version);
                Error::new(ErrorKind::NotFound, message).with_diagnostic(diagnostic)
            })
        };
        let no_earlier = || {
            let message = message!(
                "no_earlier_version",
                "tag `{name}` has no earlier version to compare with",
                name
            );
            Error::new(ErrorKind::NotFound, message)
        };
        let to = if let Some(number) = to {
            numbered(number)?
        } else {
            point.catalog().require_day([name])?;
            state.read_at(point.index()).ok_or_else(no_earlier)?
        };
        let mut retained = state.versions_at(point.index());
        let before = retained.rfind(|one| one.index < to.index);
        let backfilled = to.past_day.filter(|past| past.is_backfill);
        let from = from.or(backfilled.map(|past| state.number_before(past.day, 1, point.index())));
        let from = from.map_or_else(|| before.ok_or_else(no_earlier), numbered)?;
        // The number of a backfill is its date, which other numbers cannot be compared with.
        let is_ordered = if from.is_backfill() || to.is_backfill() {
            from.as_of < to.as_of
        } else {
            from.version < to.version
        };
        if !is_ordered {
            let message = message!(
                "versions_unordered",
                "version {from} is not earlier than version {to}",
                from = from.version,
                to = to.version
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        for kind in [from.definition.kind, to.definition.kind] {
            if !matches!(kind, TagKind::Category | TagKind::Bool) {
                let message = message!(
                    "no_transitions",
                    "transitions require a category or bool tag, but `{name}` has kind {kind}: \
                     compare it with previous({name}) in a segment instead",
                    name,
                    kind
                );
                return Err(Error::new(ErrorKind::Invalid, message));
            }
        }
        Ok(Self { from, to })
    }

    /// The values in either version: in the order of the rules, and then by size.
    fn ordered_values(&self, totals: &Tally) -> Result<Vec<Value>> {
        let tag = &self.to.definition;
        let too_many = || {
            let message = format!(
                "tag `{}` has more than {VALUES_MAX} values: restrict the audience to some of them",
                tag.name
            );
            let diagnostic = Diagnostic::new("too_many_values").with("tag", &tag.name);
            Error::new(ErrorKind::Invalid, message).with_diagnostic(diagnostic)
        };
        let mut sizes: BTreeMap<&Value, u64> = BTreeMap::new();
        for version in &totals.tags {
            let GroupTally::Values(groups) = &version.groups else {
                return Err(too_many());
            };
            for (value, counts) in groups {
                *sizes.entry(value).or_default() += counts.first().copied().unwrap_or(0);
            }
        }
        sizes.retain(|_, people| *people > 0);
        if sizes.len() > VALUES_MAX {
            return Err(too_many());
        }
        let mut values = Vec::from_iter(sizes);
        values.sort_by_key(|(value, people)| {
            let rule = tag.rules.iter().position(|rule| rule.value == **value);
            (rule.unwrap_or(usize::MAX), Reverse(*people))
        });
        Ok(values.into_iter().map(|(value, _)| value.clone()).collect())
    }
}

/// The visible tag with this name or display name.
pub(super) fn tag_name<'a>(point: &'a dyn Snapshot, tag: &str) -> Result<&'a Name> {
    let found = point
        .catalog()
        .tag_called(&tag.to_lowercase(), point.index());
    found.map(|definition| &definition.name).ok_or_else(|| {
        let known = point.catalog().tag_names_at(point.index());
        Error::unknown(
            "tag",
            tag,
            nearest(tag, known.into_iter().map(Name::as_str)),
        )
    })
}

/// The people who have a value in a version.
fn had(version: &Published, value: &Value) -> Expr {
    let choice = VersionChoice::Number(version.version.0);
    has_value(
        Scalar::VersionedTag(version.definition.name.clone(), choice),
        value,
    )
}

/// The people of one set with a value, or with none, of the tally's first tag.
fn people_with(tally: &Tally, set: usize, value: &Value) -> Option<u64> {
    let tag = tally.tags.first()?;
    match (&tag.groups, value) {
        (_, Value::Null) => Some(tally.sizes.get(set)? - tag.present.get(set)?),
        (GroupTally::Values(groups), _) => groups.get(value)?.get(set).copied(),
        _ => None,
    }
}
