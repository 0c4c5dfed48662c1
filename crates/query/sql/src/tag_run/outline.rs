//! What many tags read, and which of them can share a scan, without planning each one fully.
//!
//! Tags that read only tables, person by person, share a session and skip the optimizer. All others
//! get the full check, because only the optimizer finds which columns of `people` they read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use datafusion::common::Result;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::execution::SessionState;
use datafusion::logical_expr::LogicalPlan;
use futures::{StreamExt, stream};
use tagma_core::AsOf;
use tagma_core::catalog::SqlReads;
use tagma_core::schema::{Name, TableSchema, TagKind};
use tagma_core::time::Zone;

use super::check::check_tag;
use super::error::Error;
use super::job::{TagPart, TagSpec};
use super::recent_outlines::{OutlinedRun, RecentOutlines};
use super::shape::TagShape;
use super::shared_plan::shared_plan;
use super::source::RowSource;
use crate::analyse::{Reach, check_written, summarize_query, warnings};
use crate::global::Question;
use crate::guard::read_query;
use crate::planning::written_plan_in;
use crate::runtime::on_deep_stack;
use crate::session::{SqlRuntime, Stop, build_session};
use crate::tables::PEOPLE;

/// Tags that are planned in one session, on one thread.
const SESSION_TAGS: usize = 64;

/// Sessions that plan in parallel.
const PARALLEL_SESSIONS: usize = 4;

/// The minimum number of tags for which validating them together is worth its set-up.
const VALIDATED_TOGETHER_MIN: usize = 8;

/// Longer SQL is validated alone, where the optimizer's size limits apply.
const VALIDATED_TOGETHER_SQL_BYTES_MAX: usize = 4_096;

/// A larger run takes much longer than its outlines, which are then not remembered.
const REMEMBERED_TAGS_MAX: usize = 16;

/// The columns of `people` as the tag with a name sees them.
pub(super) type PeopleColumns<'a> = &'a (dyn Fn(&Name) -> Vec<(Name, TagKind)> + Sync);

/// Tags with equal keys can share a scan: see [`super::run_shared_scan`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ScanKey {
    source: String,
    zone: String,
    is_grouped: bool,
}

/// What a tag's SQL reads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TagOutline {
    /// Whether it is shard-local or global.
    pub reach: Reach,
    /// The tables, except `people`.
    pub reads_tables: BTreeSet<String>,
    /// The tags; `None`: it does not name `people`.
    pub reads_tags: Option<BTreeSet<String>>,
    /// Whether its result may depend on `as_of`.
    pub reads_clock: bool,
    /// The scan that it can share; `None`: it runs alone.
    pub scan: Option<ScanKey>,
}

/// The outline of each tag. SQL with an outline may still be invalid. Stack as for
/// [`super::run_tag`].
#[tagma_macros::boxed]
pub async fn outline_tags(
    runtime: &SqlRuntime,
    specs: &[TagSpec],
    tables: &[TableSchema],
    people_columns: PeopleColumns<'_>,
) -> Vec<Result<TagOutline, Error>> {
    let recent = runtime.extension::<RecentOutlines>();
    if let Some(known) = recent.find(specs, tables, people_columns) {
        return known.into_iter().map(Ok).collect();
    }
    let quick = plan_in_sessions(runtime, specs, tables, false).await;
    let mut outlines = Vec::with_capacity(specs.len());
    let mut people = Vec::new();
    for (spec, quick) in specs.iter().zip(quick) {
        if let Some(quick) = quick {
            outlines.push(Ok(quick.outline));
            continue;
        }
        let columns = people_columns(&spec.name);
        people.push((spec.name.clone(), columns.clone()));
        let checked = check_tag(runtime, spec, tables, columns).await;
        outlines.push(checked.map(|query| TagOutline {
            reach: query.reach,
            reads_tables: query.reads_tables,
            reads_tags: Some(query.reads_tags),
            reads_clock: query.reads_clock,
            scan: None,
        }));
    }
    if (1..=REMEMBERED_TAGS_MAX).contains(&specs.len()) && outlines.iter().all(Result::is_ok) {
        recent.add(OutlinedRun {
            specs: specs.to_vec(),
            tables: tables.to_vec(),
            people,
            outlines: outlines.iter().flatten().cloned().collect(),
            made: Instant::now(),
        });
    }
    outlines
}

/// Validates the tags that can share scans by planning those scans. Returns the warnings about each
/// valid tag; `None`: the tag needs [`check_tag`]. Stack as for [`super::run_tag`].
#[tagma_macros::boxed]
pub async fn check_tags_together(
    runtime: &SqlRuntime,
    specs: &[TagSpec],
    tables: &[TableSchema],
) -> Vec<Option<Vec<String>>> {
    if specs.len() < VALIDATED_TOGETHER_MIN {
        return vec![None; specs.len()];
    }
    let quick = plan_in_sessions(runtime, specs, tables, true).await;
    let valid = quick.into_iter().map(|one| one.filter(|one| one.is_valid));
    valid.map(|one| one.map(|one| one.warnings)).collect()
}

/// What each tag reads, if it is one `SELECT` from one table; `None`: it needs [`check_tag`]. Stack
/// as for [`super::run_tag`].
#[tagma_macros::boxed]
pub async fn simple_reads(
    runtime: &SqlRuntime,
    specs: &[TagSpec],
    tables: &[TableSchema],
) -> Vec<Option<SqlReads>> {
    let quick = plan_in_sessions(runtime, specs, tables, false).await;
    quick.into_iter().map(|one| one?.reads).collect()
}

/// Without an inner `SELECT`, no column is renamed or selected in vain, so no optimizer is needed.
fn reads_of_one_select(written: &LogicalPlan) -> Option<SqlReads> {
    let mut named = BTreeSet::<String>::new();
    let mut sources = Vec::new();
    let walked = written.apply_with_subqueries(|node| {
        for expr in node.expressions() {
            named.extend(expr.column_refs().into_iter().map(|one| one.name.clone()));
        }
        match node {
            LogicalPlan::Filter(_) | LogicalPlan::Aggregate(_) | LogicalPlan::SubqueryAlias(_) => {}
            other => sources.push(other.clone()),
        }
        Ok(TreeNodeRecursion::Continue)
    });
    walked.ok()?;
    let [LogicalPlan::Projection(_), LogicalPlan::TableScan(scan)] = sources.as_slice() else {
        return None;
    };
    let table = Name::new(scan.table_name.table()).ok()?;
    named.retain(|name| scan.projected_schema.has_column_with_unqualified_name(name));
    let columns = named.iter().filter_map(|name| Name::new(name).ok());
    Some(SqlReads {
        columns: columns.map(|column| (table.clone(), column)).collect(),
        tables: BTreeSet::from([table]),
        tags: BTreeSet::new(),
    })
}

/// What the unoptimized plan of a tag shows.
#[derive(Clone)]
struct QuickOutline {
    outline: TagOutline,
    reads: Option<SqlReads>,
    warnings: Vec<String>,
    /// Whether the optimizer has nothing to merge, so that a shared plan finds the same errors.
    is_flat: bool,
    is_valid: bool,
}

async fn plan_in_sessions(
    runtime: &SqlRuntime,
    specs: &[TagSpec],
    tables: &[TableSchema],
    validates: bool,
) -> Vec<Option<QuickOutline>> {
    let tables: Arc<[TableSchema]> = tables.into();
    let mut parts = Vec::new();
    for specs in specs.chunks(SESSION_TAGS) {
        let planner = Planner {
            runtime: runtime.clone(),
            tables: Arc::clone(&tables),
            validates,
        };
        parts.push(planner.plan(specs.to_vec()));
    }
    let parts = stream::iter(parts).buffered(PARALLEL_SESSIONS);
    parts.collect::<Vec<_>>().await.concat()
}

/// Plans tags over empty tables.
struct Planner {
    runtime: SqlRuntime,
    tables: Arc<[TableSchema]>,
    validates: bool,
}

impl Planner {
    async fn plan(self, specs: Vec<TagSpec>) -> Vec<Option<QuickOutline>> {
        let stop = self.runtime.stop_after(self.runtime.time_limit());
        let count = specs.len();
        let planning = on_deep_stack(self.plan_here(specs, stop.clone()));
        match stop.within(planning).await {
            Ok(Ok(found)) => found,
            _ => vec![None; count],
        }
    }

    async fn plan_here(self, specs: Vec<TagSpec>, stop: Stop) -> Vec<Option<QuickOutline>> {
        let mut found = vec![None; specs.len()];
        let mut by_zone: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (position, spec) in specs.iter().enumerate() {
            if spec.part == TagPart::Values && spec.timeout.is_none() {
                by_zone.entry(spec.zone.name()).or_default().push(position);
            }
        }
        for positions in by_zone.into_values() {
            let Ok(state) = self.session(specs[positions[0]].zone, &stop) else {
                continue;
            };
            for &position in &positions {
                if stop.is_over() {
                    return found;
                }
                found[position] = quick_outline(&state, &specs[position]).await;
            }
            if self.validates {
                validate(&state, &specs, &positions, &mut found).await;
            }
        }
        found
    }

    fn session(&self, zone: Zone, stop: &Stop) -> Result<SessionState> {
        let question = Question {
            tables: self.tables.to_vec(),
            ..Question::new("", zone, AsOf(0))
        };
        Ok(build_session(&self.runtime, &question.of_nobody(), stop)?.state())
    }
}

async fn quick_outline(state: &SessionState, spec: &TagSpec) -> Option<QuickOutline> {
    let mut query = read_query(&spec.sql).ok()?;
    let reads_clock = summarize_query(&mut query).time.reads_clock();
    let written = written_plan_in(state, query).await.ok()?;
    check_written(&written).ok()?;
    let mut reads_tables = BTreeSet::new();
    let walked = written.apply_with_subqueries(|node| {
        if let LogicalPlan::TableScan(scan) = node {
            reads_tables.insert(scan.table_name.table().to_owned());
        }
        Ok(TreeNodeRecursion::Continue)
    });
    if walked.is_err() || reads_tables.contains(PEOPLE) {
        return None;
    }
    let shape = TagShape::of(&written);
    let is_short = spec.sql.len() <= VALIDATED_TOGETHER_SQL_BYTES_MAX;
    let is_flat =
        |shape: &TagShape| shape.steps.len() == 1 && matches!(shape.source, RowSource::Table(..));
    Some(QuickOutline {
        reads: reads_of_one_select(&written),
        warnings: warnings(&spec.sql, &written),
        is_flat: is_short && shape.as_ref().is_some_and(is_flat),
        is_valid: false,
        outline: TagOutline {
            reach: Reach::Person,
            reads_tables,
            reads_tags: None,
            reads_clock,
            scan: shape.map(|shape| ScanKey {
                source: shape.source.key(),
                zone: spec.zone.name().to_owned(),
                is_grouped: shape.grouping.is_some(),
            }),
        },
    })
}

/// Marks the flat tags at `positions` as valid if their shared scans can be planned.
async fn validate(
    state: &SessionState,
    specs: &[TagSpec],
    positions: &[usize],
    found: &mut [Option<QuickOutline>],
) {
    let mut groups: BTreeMap<ScanKey, Vec<usize>> = BTreeMap::new();
    for &position in positions {
        let flat = found[position].as_ref().filter(|one| one.is_flat);
        if let Some(key) = flat.and_then(|one| one.outline.scan.clone()) {
            groups.entry(key).or_default().push(position);
        }
    }
    for group in groups.into_values() {
        let members: Vec<TagSpec> = group.iter().map(|at| specs[*at].clone()).collect();
        let is_valid = shared_plan(state, &members, &Stop::after(Duration::MAX))
            .await
            .is_ok();
        for position in group {
            if let Some(one) = &mut found[position] {
                one.is_valid = is_valid;
            }
        }
    }
}
