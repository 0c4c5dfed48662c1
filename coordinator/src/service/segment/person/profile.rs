//! A person's profile at one log index. A template selects which parts of it are shown.

use std::collections::BTreeMap;

use futures::{FutureExt, future::try_join3};
use tagma_core::{
    AsOf, Diagnostic, ErrorKind, LogIndex, Message, OneId, TagVersion,
    catalog::TagState,
    schema::{Name, TableKind, TableSchema, TemplateDefinition},
    segment::{Expr, TagSlot, Warning},
};

use super::{
    person_sets::PersonSetQuery,
    plan_cache::{PlanCache, PlanSubject},
    templates::{Fitting, fitting},
};
use crate::{
    error::{Error, Result},
    query::{Recent, RecentRow},
    service::{
        Context,
        identity::{
            evidence::{KnownIdentifier, KnownMerge},
            lookup::{IdentityService, PersonName},
        },
        read::point::{ReadPoint, ReadRequest},
    },
};

/// The default number of rows per table.
const ROWS_DEFAULT: u32 = 10;

/// The maximum number of rows per table.
const ROWS_MAX: u32 = 100;

/// Serves profiles, lookups and searches of people.
#[derive(Clone)]
pub(crate) struct ProfileService {
    pub(super) context: Context,
}

/// Which person to show, and which parts of the profile.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ProfileQuery {
    pub(crate) person: String,
    pub(crate) read: ReadRequest,
    /// The template; `None`: the first that fits the person.
    pub(crate) template: Option<String>,
    /// Whether to show everything, even if a template fits.
    pub(crate) without_template: bool,
    /// The number of rows per table.
    pub(crate) rows: Option<u32>,
}

/// A person's identifiers, merges, tags, recent rows and segments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Profile {
    pub(crate) oneid: OneId,
    pub(crate) identifiers: Vec<KnownIdentifier>,
    pub(crate) merges: Vec<KnownMerge>,
    pub(crate) tags: Vec<TagOfPerson>,
    /// The newest rows of each table.
    pub(crate) tables: Vec<(Name, Vec<RecentRow>)>,
    /// The segments that the person is in, and those that could not be evaluated.
    pub(crate) segments: Vec<SegmentOfPerson>,
    pub(crate) template: Option<TemplateDefinition>,
    /// The errors of the templates whose condition could not be evaluated.
    pub(crate) problems: Vec<Message>,
    /// Warnings about the stale tags that were read.
    pub(crate) warnings: Vec<Warning>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

/// Display names by language code.
type Display = BTreeMap<String, String>;

/// A tag and the person's value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TagOfPerson {
    pub(crate) name: Name,
    pub(crate) category: Option<String>,
    pub(crate) display: Display,
    /// The value as text; `None` if the person has none.
    pub(crate) value: Option<String>,
    /// The version that was read, and its value of `now()`.
    pub(crate) version: Option<(TagVersion, AsOf)>,
}

/// A saved segment that the person is in, or that could not be evaluated for them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SegmentOfPerson {
    pub(crate) name: Name,
    pub(crate) display: Display,
    /// Why it could not be evaluated.
    pub(crate) problem: Option<Message>,
}

/// The tables and segments that are shown, in order. All of them exist at the index.
#[derive(Debug, Default)]
struct Shown {
    tables: Vec<TableSchema>,
    segments: Vec<Name>,
}

impl ProfileService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// Reads one person's profile.
    ///
    /// # Errors
    /// As [`SegmentService::contains`]; NotFound for an unknown template.
    pub(crate) async fn profile(&self, query: ProfileQuery) -> Result<Profile> {
        let rows = query.rows.unwrap_or(ROWS_DEFAULT);
        if rows > ROWS_MAX {
            let message = format!("{rows} rows per table requested, the limit is {ROWS_MAX}");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        if query.without_template && query.template.is_some() {
            let message = "set either `template` or `without_template`, not both";
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let name = PersonName::parse(&query.person)?;
        let (point, plans) = PlanCache::resolve(&self.context, &query.read).await?;
        let _place = self.context.gates.counts.enter().await?;
        let identity = IdentityService::new(self.context.clone());
        let person = identity.person(&name, point.index).await?;
        let template = query.template.as_deref();
        let fitting = if query.without_template {
            Fitting::default()
        } else {
            fitting(&self.context, &point, &plans, person, template).await?
        };
        let shown = Shown::new(&point, fitting.template.as_ref());
        // The rows are requested first, so that workers read them while the tags are looked up.
        // Only `answers` checks that the person exists, so only its error cancels the others.
        let (rows, explained, (tags, segments, warnings)) = try_join3(
            self.rows(&point, person, &shown, rows).map(Ok),
            identity.evidence(person, point.index).map(Ok),
            self.answers(&point, &plans, person, &shown, fitting.template.as_ref()),
        )
        .await?;
        let (explained, rows) = (explained?, rows?);
        let tables = shown.tables.iter().map(|table| table.name.clone());
        Ok(Profile {
            oneid: person,
            identifiers: explained.identifiers,
            merges: explained.merges,
            tags,
            tables: tables.zip(rows).collect(),
            segments,
            template: fitting.template,
            problems: fitting.problems,
            warnings,
            index: point.index,
            as_of: point.as_of,
        })
    }

    /// The person's tags and segments, and the warnings about stale tags.
    async fn answers(
        &self,
        point: &ReadPoint,
        plans: &PlanCache,
        person: OneId,
        shown: &Shown,
        template: Option<&TemplateDefinition>,
    ) -> Result<(Vec<TagOfPerson>, Vec<SegmentOfPerson>, Vec<Warning>)> {
        let (slots, mut tags) = shown_tags(point, template);
        let prepare = async {
            let segments = shown.segments.iter().cloned().map(Expr::Segment);
            let segments: Vec<Expr> = segments.collect();
            let sets = PersonSetQuery::new(&self.context, point, &segments, &slots).await?;
            Ok(sets.into())
        };
        let subject = PlanSubject::Profile(template.map(|template| template.name.clone()));
        let plan = plans.plan(&self.context, point, subject, prepare.boxed());
        let plan = plan.await?;
        let mut found = plan.sets.ask(&self.context, point, &[person]).await?;
        let answers = found.remove(&person).ok_or_else(|| {
            let message = format!("no person has OneID {person} at index {}", point.index);
            Error::new(ErrorKind::NotFound, message)
                .with_diagnostic(Diagnostic::new("unknown_person"))
        })?;
        for (tag, value) in tags.iter_mut().zip(answers.values) {
            tag.value = value;
        }
        let warnings = plan.sets.stale_tags(&self.context, point).await;
        Ok((tags, shown.segments_of(point, answers.holds), warnings))
    }

    /// The newest rows of each table.
    async fn rows(
        &self,
        point: &ReadPoint,
        person: OneId,
        shown: &Shown,
        limit: u32,
    ) -> Result<Vec<Vec<RecentRow>>> {
        if shown.tables.is_empty() || limit == 0 {
            return Ok(vec![Vec::new(); shown.tables.len()]);
        }
        let recent = Recent {
            person,
            tables: shown.tables.clone(),
            limit,
            before: None,
            includes_trash: false,
        };
        let (router, catalog) = (&self.context.router, &point.catalog);
        let mut found = router.recent_rows(catalog, point.index, &recent).await?;
        for (table, rows) in shown.tables.iter().zip(&mut found) {
            for row in rows {
                row.values
                    .retain(|(column, _)| !table.is_internal_column(column));
            }
        }
        Ok(found)
    }
}

/// The slot and the profile entry, still without a value, of a tag that exists at the snapshot.
pub(super) fn shown_tag(point: &ReadPoint, state: &TagState) -> Option<(TagSlot, TagOfPerson)> {
    let definition = state.definitions.at(point.index)?;
    let version = state.read_at(point.index);
    let slot = TagSlot {
        name: definition.name.clone(),
        kind: version.map_or(definition.kind, |published| published.definition.kind),
        version: version.map(|published| published.version),
    };
    let tag = TagOfPerson {
        name: definition.name.clone(),
        category: definition.category.clone(),
        display: definition.display.clone(),
        value: None,
        version: version.map(|published| (published.version, published.as_of)),
    };
    Some((slot, tag))
}

/// The template's tags, or else all tags by category, still without values. It looks each tag up
/// only once, because with hundreds of tags the lookups dominate the request's time.
fn shown_tags(
    point: &ReadPoint,
    template: Option<&TemplateDefinition>,
) -> (Vec<TagSlot>, Vec<TagOfPerson>) {
    let shown = |state: &TagState| shown_tag(point, state);
    let all = &point.catalog.tags;
    if let Some(template) = template {
        let names = template.tags().into_iter();
        return names.filter_map(|name| shown(all.get(name)?)).unzip();
    }
    let mut tags: Vec<_> = all.values().filter_map(shown).collect();
    tags.sort_by(|(_, left), (_, right)| left.category.cmp(&right.category));
    tags.into_iter().unzip()
}

impl Shown {
    /// The tables and segments that `template` names; without one, all segments and `events`
    /// tables.
    fn new(point: &ReadPoint, template: Option<&TemplateDefinition>) -> Self {
        let (catalog, index) = (&point.catalog, point.index);
        let Some(template) = template else {
            let tables = catalog.table_names_at(index).into_iter();
            let tables = tables.filter_map(|name| point.table(name.as_str()));
            let tables = tables.filter(|table| table.parent_array().is_none());
            return Self {
                tables: tables.filter(|t| t.kind == TableKind::Events).collect(),
                segments: point.saved_segments(),
            };
        };
        // At an older index, some of the template's tables and segments may not exist yet.
        let tables = template.tables().into_iter();
        let segments = template.segments().into_iter();
        let segments = segments.filter(|name| catalog.segment_at(name.as_str(), index).is_some());
        Self {
            tables: tables
                .filter_map(|name| point.table(name.as_str()))
                .collect(),
            segments: segments.cloned().collect(),
        }
    }

    fn segments_of(
        &self,
        point: &ReadPoint,
        answers: Vec<Result<bool, Message>>,
    ) -> Vec<SegmentOfPerson> {
        let segments = self.segments.iter().zip(answers);
        let segments = segments.filter_map(|(name, answer)| {
            let problem = match answer {
                Ok(true) => None,
                Ok(false) => return None,
                Err(problem) => Some(problem),
            };
            let definition = point.catalog.segment_at(name.as_str(), point.index)?;
            Some(SegmentOfPerson {
                name: name.clone(),
                display: definition.display.clone(),
                problem,
            })
        });
        segments.collect()
    }
}
