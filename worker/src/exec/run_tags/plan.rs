//! How each tag of a run is computed, in which order, and which tags share a scan.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::job::{GivenTag, RulePlan, TagJobSpec};
use tagma_core::schema::{Name, TagDefinition};
use tagma_sql::tag_run::ScanKey;
use tagma_sql::{SqlThreads, TagSpec};

use super::error::Error;
use super::outlines::JobOutlines;
use crate::exec::error::Result;
use crate::exec::tag_order::in_stages;

/// A group of tags that share a scan is split to use more threads only if each part keeps this many
/// tags, because every part scans the table again.
const PARALLEL_PART_TAGS_MIN: usize = 8;

/// Where the values of a tag come from.
pub(super) enum Method<'j> {
    Sql {
        spec: TagSpec,
        /// Whether the SQL may name `people`.
        reads_people: bool,
        /// If set, the tag can share a scan with tags that have the same value here: the scan's
        /// key, and the tag's `now()`, which is `None` for that of the job.
        scan: Option<(ScanKey, Option<i64>)>,
    },
    Rules(&'j RulePlan),
    /// The leader has computed the values of this global tag.
    Global(TagSpec, &'j GivenTag),
}

/// The plan of a run. Tags are identified by their positions in the job.
pub(super) struct RunPlan<'j> {
    pub(super) methods: Vec<Method<'j>>,
    /// The names of the tags that each tag reads.
    pub(super) reads: Vec<BTreeSet<String>>,
    /// The tags in stages. A tag reads other tags of the job only from earlier stages.
    pub(super) stages: Vec<Vec<usize>>,
}

impl<'j> RunPlan<'j> {
    pub(super) async fn of(
        threads: &SqlThreads,
        job: &'j TagJobSpec,
        outlines: &JobOutlines,
    ) -> Result<Self> {
        let mut methods = Vec::with_capacity(job.tags.len());
        let mut specs = Vec::new();
        for tag in &job.tags {
            let method = method(job, tag)?;
            if let Method::Sql { spec, .. } = &method {
                specs.push(spec.clone());
            }
            methods.push(method);
        }
        let mut outlines = outlines.get(threads, specs).await?.into_iter();
        let mut reads = vec![BTreeSet::new(); methods.len()];
        for (method, reads) in methods.iter_mut().zip(&mut reads) {
            match method {
                Method::Sql {
                    spec,
                    reads_people,
                    scan,
                } => {
                    let outline = outlines.next().expect("each SQL tag has an outline");
                    let has_own_rows = job.filtered_tables.contains_key(&spec.name);
                    *reads_people = outline.reads_tags.is_some();
                    let as_of = job.live_as_of.get(&spec.name).map(|as_of| as_of.0);
                    let key = outline.scan.filter(|_| !has_own_rows);
                    *scan = key.map(|key| (key, as_of));
                    *reads = outline.reads_tags.unwrap_or_default();
                }
                Method::Rules(plan) => {
                    let slots = plan.conditions.tags.iter();
                    reads.extend(slots.map(|slot| slot.name.to_string()));
                }
                Method::Global(..) => {}
            }
        }
        let stages = stages(&job.tags, &reads)?;
        Ok(Self {
            methods,
            reads,
            stages,
        })
    }

    /// Divides the tags of a stage into groups: up to `tags_max` tags that share a scan, or a
    /// single tag. Large groups are split until there is work for `threads`.
    pub(super) fn groups(
        &self,
        stage: &[usize],
        tags_max: usize,
        threads: usize,
    ) -> Vec<Vec<usize>> {
        let mut shared: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        let mut alone = Vec::new();
        for &position in stage {
            match &self.methods[position] {
                Method::Sql {
                    scan: Some(key), ..
                } => shared.entry(key).or_default().push(position),
                _ => alone.push(vec![position]),
            }
        }
        let mut groups = Vec::new();
        for tags in shared.into_values() {
            let for_threads = (threads * tags.len()).div_ceil(stage.len());
            let for_threads = for_threads.min(tags.len() / PARALLEL_PART_TAGS_MIN);
            groups.extend(split(&tags, for_threads.max(tags.len().div_ceil(tags_max))));
        }
        groups.extend(alone);
        groups
    }
}

/// Splits `tags` into at most `parts` groups of about equal size.
pub(super) fn split(tags: &[usize], parts: usize) -> Vec<Vec<usize>> {
    let size = tags.len().div_ceil(parts.max(1)).max(1);
    tags.chunks(size).map(<[usize]>::to_vec).collect()
}

fn method<'j>(job: &'j TagJobSpec, tag: &TagDefinition) -> Result<Method<'j>, Error> {
    if let Some(plan) = job.rules.iter().find(|plan| plan.tag == tag.name) {
        return Ok(Method::Rules(plan));
    }
    let mut spec = TagSpec::of(tag, &job.zone)?;
    spec.omits_unfit |= job.live_as_of.contains_key(&tag.name);
    Ok(match job.given.iter().find(|given| given.tag == tag.name) {
        Some(given) => Method::Global(spec, given),
        None => Method::Sql {
            spec,
            reads_people: true,
            scan: None,
        },
    })
}

fn stages(tags: &[TagDefinition], reads: &[BTreeSet<String>]) -> Result<Vec<Vec<usize>>, Error> {
    let names: Vec<&Name> = tags.iter().map(|tag| &tag.name).collect();
    in_stages(&names, reads).map_err(|circle| {
        let circle: Vec<&str> = circle.into_iter().map(Name::as_str).collect();
        Error::Circle {
            circle: circle.join(" → "),
        }
    })
}
