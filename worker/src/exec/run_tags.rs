//! Computing tags of one shard: their SQL or rules over the shard at the job's index.
//!
//! Owns their order and what each reads. Publishes nothing: a pack that no manifest names is
//! garbage.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tagma_core::catalog::JobId;
use tagma_core::job::{GivenTag, RulePlan, RuleStats, ShardJobResult, TagJobSpec};
use tagma_core::limits::PACK_BYTES_MAX;
use tagma_core::live::LiveBase;
use tagma_core::schema::{Name, TagDefinition, TagKind};
use tagma_core::segment::TagSlot;
use tagma_core::time::{self, TimeError, Zone};
use tagma_core::{AsOf, ErrorKind, LogIndex, ShardEpoch, Value};
use tagma_engine::eval::Sections;
use tagma_engine::section::{EncodedSection, SectionBuilder, TagSection};
use tagma_sql::analyse::LiveForm;
use tagma_sql::tables::{EnginePeople, EngineTag};
use tagma_sql::{
    Late, PeopleSource, ShardAt, SqlRuntime, SqlThreads, TableAt, TagPart, TagSpec, check_tag,
    run_tag, tag_run,
};
use tagma_store::{Store, crash_point};
use tokio::time::timeout;

use super::error::Result;
use super::given::by_given;
use super::keep_last::keep_last;
use super::packs::put;
use super::rules::by_rules;
use super::snapshot::{Snapshot, TableError};
use super::tag_order::in_order;
use crate::tags::Tags;

/// Why tags cannot be computed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A zone is not known here.
    #[error("the job uses an unknown time zone")]
    Zone(#[from] TimeError),
    /// A table cannot be read.
    #[error(transparent)]
    Table(#[from] TableError),
    /// A tag's SQL failed.
    #[error("tag `{tag}` cannot be computed")]
    Tag {
        /// The tag.
        tag: Name,
        /// What failed.
        #[source]
        source: Box<tag_run::Error>,
    },
    /// Values do not fit the tag.
    #[error("the values of tag `{tag}` are invalid")]
    Values {
        /// The tag.
        tag: Name,
        /// What does not fit.
        #[source]
        source: tagma_engine::section::Error,
    },
    /// A condition has no answer for somebody.
    #[error("rule {rule} of tag `{tag}` cannot be evaluated")]
    Rule {
        /// The tag.
        tag: Name,
        /// Which of its rules, from 1.
        rule: u16,
        /// Why.
        #[source]
        source: Box<tagma_engine::eval::Error>,
    },
    /// None of them can be computed first.
    #[error("tags have a circular dependency, {circle}: run one of them separately")]
    Circle {
        /// The tags.
        circle: String,
    },
    /// The plan that ran reads other tags than the plan that was checked.
    #[error("tag `{tag}` reads tags that were not loaded")]
    NotLoaded {
        /// The tag.
        tag: Name,
    },
    /// Values that were computed over everybody cannot be read.
    #[error("the precomputed values of global tag `{tag}` cannot be read")]
    Given {
        /// The tag.
        tag: Name,
        /// Why.
        #[source]
        source: arrow::error::ArrowError,
    },
    /// The values of one tag are more than a pack may hold.
    #[error(
        "the values of tag `{tag}` exceed {PACK_BYTES_MAX} bytes in one shard: use a cluster with \
         more shards, so that each has fewer people"
    )]
    Full {
        /// The tag.
        tag: Name,
    },
    /// The pack cannot be stored.
    #[error("the pack cannot be stored")]
    Store(#[from] tagma_store::Error),
}

impl Error {
    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Zone(_) | Self::Circle { .. } => ErrorKind::Invalid,
            Self::Table(source) => source.kind(),
            Self::Tag { source, .. } => source.kind(),
            Self::Values { source, .. } => source.kind(),
            Self::Rule { source, .. } => source.kind(),
            Self::NotLoaded { .. } => ErrorKind::Internal,
            Self::Given { .. } => ErrorKind::Corrupt,
            Self::Full { .. } => ErrorKind::Exhausted,
            Self::Store(source) => source.kind(),
        }
    }
}

/// A job, for one shard.
#[derive(Debug, Clone)]
pub struct JobOf {
    /// Its number.
    pub job: JobId,
    /// Epoch of the shard.
    pub epoch: ShardEpoch,
    /// What `now()` means.
    pub as_of: AsOf,
    /// What to compute.
    pub spec: TagJobSpec,
    /// Per published tag of the spec its manifest object; empty: never published.
    pub manifests: Vec<String>,
}

/// What a job has stored of a shard: a pack, or several where that would be too large.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pack {
    /// The first object.
    pub key: String,
    /// Size of all.
    pub bytes: u64,
    /// What is in them.
    pub result: ShardJobResult,
}

/// The values of one tag.
#[derive(Debug)]
pub(super) struct Computed {
    pub(super) section: EncodedSection,
    pub(super) rules: Option<RuleStats>,
    pub(super) live: Option<Live>,
}

impl Computed {
    /// The moments of the values, where those decide.
    pub(super) fn moments(&self) -> Option<&EncodedSection> {
        self.live.as_ref()?.moments.as_ref()
    }

    /// What the values go on from, of a live tag.
    pub(super) fn live_base(&self) -> Option<&LiveBase> {
        self.live.as_ref().map(|live| &live.base)
    }
}

/// What the values of a live tag go on from.
#[derive(Debug)]
pub(super) struct Live {
    base: LiveBase,
    /// The moments of the values, where those decide.
    moments: Option<EncodedSection>,
}

/// Where the values of a tag come from.
enum Work<'j> {
    Sql(TagSpec),
    Rules(&'j RulePlan),
    /// Computed over everybody before the job.
    Given(TagSpec, &'j GivenTag),
}

/// Computes the tags of the job and stores their sections. A tag that reads another one of the job
/// reads what the job has computed for it, not what was published before.
///
/// # Errors
/// See `Error` and [`super::Error`]; nothing that was stored is named anywhere then.
pub async fn run_tags(
    threads: &SqlThreads,
    store: &Store,
    tags: &Tags,
    snapshot: &Snapshot,
    job: JobOf,
) -> Result<Pack> {
    let zone = time::zone(&job.spec.zone).map_err(Error::Zone)?;
    let tables = tables(snapshot, &job.spec, zone)?;
    let works = job.spec.tags.iter().map(|tag| work(&job.spec, tag, zone));
    let works = works.collect::<Result<Vec<Work<'_>>, Error>>()?;
    let reads = reads(threads, &job.spec, &works).await?;
    let mut computed: Vec<Option<Computed>> = works.iter().map(|_| None).collect();
    let mut fresh = Fresh::new();
    for position in order(&job.spec.tags, &reads)? {
        let (tag, read) = (&job.spec.tags[position], &reads[position]);
        let found = match &works[position] {
            Work::Rules(plan) => {
                let sections = sections((tags, snapshot), &job, plan, &fresh).await?;
                by_rules(threads, snapshot, (tag, *plan), &sections).await?
            }
            Work::Sql(spec) => {
                let columns = columns((tags, snapshot), &job, &tag.name, read, &fresh).await?;
                let people = EnginePeople::new(snapshot.state.people.at(snapshot.index)?, columns);
                let shard = ShardAt {
                    shard: snapshot.shard,
                    as_of: job.as_of,
                    tables: tables.clone(),
                    people: Arc::new(people) as Arc<dyn PeopleSource>,
                };
                by_sql(threads, snapshot, (spec, read), (&job.spec, shard)).await?
            }
            Work::Given(spec, given) => by_given(store, snapshot, (spec, given), job.as_of).await?,
        };
        let found = keep_last(threads, (tags, snapshot), (&job, tag), found).await?;
        if reads.iter().any(|read| read.contains(tag.name.as_str())) {
            let parsed = TagSection::parse(found.section.bytes.clone(), tag.name.as_str());
            let parsed = parsed.map_err(|source| Error::Values {
                tag: tag.name.clone(),
                source,
            })?;
            fresh.insert(tag.name.clone(), Arc::new(parsed));
        }
        computed[position] = Some(found);
    }
    let computed: Vec<Computed> = computed.into_iter().flatten().collect();
    crash_point("publish.before_pack");
    let pack = put(store, snapshot, &job, &computed, PACK_BYTES_MAX).await?;
    crash_point("publish.after_pack");
    Ok(pack)
}

async fn by_sql(
    threads: &SqlThreads,
    snapshot: &Snapshot,
    (spec, read): (&TagSpec, &BTreeSet<String>),
    (job, shard): (&TagJobSpec, ShardAt),
) -> Result<Computed> {
    let ordinals = snapshot.state.ordinals;
    let run = |spec| compute_in_time(threads, spec, shard.clone(), ordinals, read.clone());
    let (section, form) = run(spec.clone()).await?;
    let Some(form) = form else {
        return Ok(Computed {
            section,
            rules: None,
            live: None,
        });
    };
    let moments = match form.joining.is_by_moment() {
        true => {
            let moments = TagSpec {
                kind: TagKind::Timestamp,
                part: TagPart::Moments,
                ..spec.clone()
            };
            Some(run(moments).await?.0)
        }
        false => None,
    };
    let base = live_base(job, spec, form, snapshot.index)?;
    Ok(Computed {
        section,
        rules: None,
        live: Some(Live { base, moments }),
    })
}

/// Computes on the threads of SQL. That ends by itself when its time is over; who waits is told in
/// time, also where it takes a moment to notice.
async fn compute_in_time(
    threads: &SqlThreads,
    spec: TagSpec,
    shard: ShardAt,
    ordinals: u32,
    loaded: BTreeSet<String>,
) -> Result<(EncodedSection, Option<LiveForm>)> {
    let (sql, tag) = (threads.sql().clone(), spec.name.clone());
    let limit = sql.time_limit();
    let computing =
        threads.run(async move { compute(&sql, &spec, &shard, ordinals, &loaded).await });
    if let Ok(computed) = timeout(limit, computing).await {
        return Ok(computed??);
    }
    let source = Box::new(tag_run::Error::late(&tag, Late { limit }));
    Err(Error::Tag { tag, source }.into())
}

fn live_base(
    job: &TagJobSpec,
    spec: &TagSpec,
    form: LiveForm,
    index: LogIndex,
) -> Result<LiveBase, Error> {
    let table = job.tables.iter().find(|t| t.name.as_str() == form.table);
    let mut table = table.cloned().ok_or_else(|| Error::NotLoaded {
        tag: spec.name.clone(),
    })?;
    table.timezone.get_or_insert_with(|| job.zone.clone());
    Ok(LiveBase {
        index,
        sql: spec.sql.clone(),
        zone: spec.zone.name().to_owned(),
        table,
        joining: form.joining,
    })
}

fn work<'j>(job: &'j TagJobSpec, tag: &TagDefinition, zone: Zone) -> Result<Work<'j>, Error> {
    if let Some(plan) = job.rules.iter().find(|plan| plan.tag == tag.name) {
        return Ok(Work::Rules(plan));
    }
    let spec = spec_of(tag, zone)?;
    match job.given.iter().find(|given| given.tag == tag.name) {
        Some(given) => Ok(Work::Given(spec, given)),
        None => Ok(Work::Sql(spec)),
    }
}

fn spec_of(tag: &TagDefinition, default: Zone) -> Result<TagSpec, Error> {
    let zone = tag.timezone.as_deref().map_or(Ok(default), time::zone)?;
    Ok(TagSpec {
        name: tag.name.clone(),
        kind: tag.kind,
        sql: tag.sql.clone(),
        zone,
        timeout: None,
        part: match tag.live {
            true => TagPart::Live,
            false => TagPart::Values,
        },
        only: None,
    })
}

fn declared(job: &TagJobSpec, reader: &Name) -> Vec<(Name, TagKind)> {
    let published = job.published.iter();
    published
        .map(|slot| (slot.name.clone(), kind_of(job, slot, reader)))
        .collect()
}

/// What a tag is in the `people` of `reader`: as the job computes it; as it was published where the
/// job does not, or where a tag reads its own last version.
fn kind_of(job: &TagJobSpec, slot: &TagSlot, reader: &Name) -> TagKind {
    let mut others = job.tags.iter().filter(|tag| tag.name != *reader);
    let computed = others.find(|tag| tag.name == slot.name);
    computed.map_or(slot.kind, |tag| tag.kind)
}

/// The tables of a job, as the snapshot has them.
pub(crate) fn tables(
    snapshot: &Snapshot,
    spec: &TagJobSpec,
    default: Zone,
) -> Result<Vec<TableAt>, Error> {
    let tables = spec.tables.iter();
    let tables = tables.map(|schema| snapshot.table(Arc::new(schema.clone()), default));
    Ok(tables.collect::<Result<_, _>>()?)
}

/// Sections of tags that this job has computed, and others of it read.
type Fresh = BTreeMap<Name, Arc<TagSection>>;

/// The tags that the SQL or the rules of each tag read.
async fn reads(
    threads: &SqlThreads,
    job: &TagJobSpec,
    works: &[Work<'_>],
) -> Result<Vec<BTreeSet<String>>> {
    let mut reads = Vec::with_capacity(works.len());
    for work in works {
        let spec = match work {
            Work::Sql(spec) => spec,
            Work::Given(..) => {
                reads.push(BTreeSet::new());
                continue;
            }
            Work::Rules(plan) => {
                let slots = plan.conditions.tags.iter();
                reads.push(slots.map(|slot| slot.name.to_string()).collect());
                continue;
            }
        };
        let (sql, tag) = (threads.sql().clone(), spec.clone());
        let (schemas, declared) = (job.tables.clone(), declared(job, &spec.name));
        let checked = threads.run(async move { check_tag(&sql, &tag, &schemas, declared).await });
        let query = checked.await?.map_err(|source| Error::Tag {
            tag: spec.name.clone(),
            source: Box::new(source),
        })?;
        reads.push(query.reads_tags);
    }
    Ok(reads)
}

fn order(tags: &[TagDefinition], reads: &[BTreeSet<String>]) -> Result<Vec<usize>, Error> {
    let names: Vec<&Name> = tags.iter().map(|tag| &tag.name).collect();
    in_order(&names, reads).map_err(|circle| {
        let circle: Vec<&str> = circle.into_iter().map(Name::as_str).collect();
        Error::Circle {
            circle: circle.join(" → "),
        }
    })
}

/// The columns of `people`, with the sections of those that are read.
async fn columns(
    (tags, snapshot): (&Tags, &Snapshot),
    job: &JobOf,
    reader: &Name,
    read: &BTreeSet<String>,
    fresh: &Fresh,
) -> Result<Vec<EngineTag>> {
    let mut columns = Vec::with_capacity(job.spec.published.len());
    for (slot, manifest) in job.spec.published.iter().zip(&job.manifests) {
        let is_read = read.contains(slot.name.as_str());
        let section = match fresh.get(&slot.name).filter(|_| is_read) {
            Some(section) => Some(Arc::clone(section)),
            None => {
                let key = if is_read { manifest.as_str() } else { "" };
                snapshot.section(tags, slot, key).await?
            }
        };
        columns.push(EngineTag {
            name: slot.name.clone(),
            kind: kind_of(&job.spec, slot, reader),
            section,
        });
    }
    Ok(columns)
}

/// The sections that the conditions of rules read.
async fn sections(
    (tags, snapshot): (&Tags, &Snapshot),
    job: &JobOf,
    plan: &RulePlan,
    fresh: &Fresh,
) -> Result<Sections> {
    let mut sections = Sections::with_capacity(plan.conditions.tags.len());
    for slot in &plan.conditions.tags {
        let mut published = job.spec.published.iter().zip(&job.manifests);
        let manifest = published.find(|(known, _)| known.name == slot.name);
        sections.push(match (fresh.get(&slot.name), manifest) {
            (Some(section), _) => Some(Arc::clone(section)),
            (None, Some((_, key))) => snapshot.section(tags, slot, key).await?,
            (None, None) => None,
        });
    }
    Ok(sections)
}

/// The section that the SQL gives, and how it goes on if the tag is live.
pub(super) async fn compute(
    sql: &SqlRuntime,
    spec: &TagSpec,
    shard: &ShardAt,
    ordinals: u32,
    loaded: &BTreeSet<String>,
) -> Result<(EncodedSection, Option<LiveForm>), Error> {
    let mut builder = SectionBuilder::new(spec.kind, ordinals);
    let mut misfit = None;
    let mut sink = |person: tagma_core::OneId, value: Value| {
        builder.push(person.ordinal(), value).map_err(|error| {
            misfit = Some(error.clone());
            Box::new(error) as Box<dyn std::error::Error + Send + Sync>
        })
    };
    let run = run_tag(sql, spec, shard, &mut sink).await;
    match (run, misfit) {
        // Tags that were not loaded would have read as having no values.
        (Ok(report), _) if report.query.reads_tags.is_subset(loaded) => {
            Ok((builder.finish(), report.query.live))
        }
        (Ok(_), _) => Err(Error::NotLoaded {
            tag: spec.name.clone(),
        }),
        (Err(_), Some(source)) => Err(Error::Values {
            tag: spec.name.clone(),
            source,
        }),
        (Err(source), None) => Err(Error::Tag {
            tag: spec.name.clone(),
            source: Box::new(source),
        }),
    }
}
