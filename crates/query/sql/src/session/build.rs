//! Builds sessions.

use std::sync::Arc;
use std::time::Duration;

use datafusion::catalog::TableProvider;
use datafusion::common::config::Dialect;
use datafusion::common::{Result, TableReference};
use datafusion::execution::context::{SessionConfig, SessionContext};
use datafusion::execution::runtime_env::RuntimeEnv;
use datafusion::execution::{SessionStateBuilder, SessionStateDefaults};
use datafusion::functions::core::planner::CoreFunctionPlanner;
use datafusion::functions::datetime::planner::DatetimeFunctionPlanner;
use datafusion::functions::unicode::planner::UnicodeFunctionPlanner;
use datafusion::functions_aggregate::planner::AggregateFunctionPlanner;
use datafusion::functions_window::planner::WindowFunctionPlanner;
use datafusion::logical_expr::execution_props::ExecutionProps;
use datafusion::logical_expr::planner::ExprPlanner;
use datafusion::logical_expr::var_provider::VarType;
use tagma_core::time::Zone;
use tagma_core::{AsOf, ShardId};

use super::access::AccessPlanner;
use super::allowance::Allowance;
use super::conversions::ConversionPlanner;
use super::functions::{aggregates, scalars, windows};
use super::operators::Operators;
use super::optimizer::optimiser_rules;
use super::parameters::PlaceholderPlanner;
use super::postgres::{PostgresPlanner, UnionPlanner};
use super::time_literals::TimeLiterals;
use super::types::LocalTypes;
use super::variables::Variables;
use super::whole_days::WholeDayPlanner;
use crate::limits::{ScanMeter, Stop};
use crate::runtime::SqlRuntime;
use crate::tables::{
    PEOPLE, PeopleSource, PeopleTable, ShardTable, TableAt, TimeBoundsRule, scan_config,
};

/// The one catalog; tools write it before the name of a table.
pub const CATALOG: &str = "tagma";
/// Its one schema.
pub const SCHEMA: &str = "public";

/// What a session sees.
#[derive(Debug, Clone)]
pub(crate) struct SessionSpec {
    pub(crate) shard: ShardId,
    pub(crate) as_of: AsOf,
    /// The calendar of the tag.
    pub(crate) zone: Zone,
    pub(crate) tables: Vec<TableAt>,
    pub(crate) people: Arc<dyn PeopleSource>,
}

impl SessionSpec {
    /// One of its tables as its queries read it.
    pub(crate) fn shard_table(&self, table: &TableAt) -> ShardTable {
        ShardTable::new(table.clone(), self.zone).within(self.people.row_scope())
    }

    /// The table `name`, which may be `people`.
    pub(crate) fn table(&self, name: &str) -> Option<Arc<dyn TableProvider>> {
        if name == PEOPLE {
            return Some(self.people_table());
        }
        let table = self
            .tables
            .iter()
            .find(|own| own.schema.name.as_str() == name)?;
        Some(Arc::new(self.shard_table(table)))
    }

    fn people_table(&self) -> Arc<dyn TableProvider> {
        Arc::new(PeopleTable::new(
            self.shard,
            Arc::clone(&self.people),
            self.zone,
        ))
    }
}

/// What a query runs over: a shard at one index.
#[derive(Debug, Clone)]
pub struct ShardAt {
    /// The shard.
    pub shard: ShardId,
    /// What `now()` means.
    pub as_of: AsOf,
    /// Its tables, all at the same index.
    pub tables: Vec<TableAt>,
    /// Its people at that index.
    pub people: Arc<dyn PeopleSource>,
}

impl ShardAt {
    pub(crate) fn session(&self, zone: Zone) -> SessionSpec {
        SessionSpec {
            shard: self.shard,
            as_of: self.as_of,
            zone,
            tables: self.tables.clone(),
            people: Arc::clone(&self.people),
        }
    }
}

/// A session over one shard at one index: its tables, `people`, `@as_of`, and nothing else. What it
/// plans and runs ends at `stop`.
pub(crate) fn build_session(
    runtime: &SqlRuntime,
    spec: &SessionSpec,
    stop: &Stop,
) -> Result<SessionContext> {
    let env = runtime.query_env(stop);
    let config = query_config(runtime, &env);
    session(env, config, spec, stop)
}

/// As [`build_session`], for a plan that is already optimized. Such a plan contains its functions
/// and tables, and building all those of a session takes longer than a small query.
pub(crate) fn running_session(
    runtime: &SqlRuntime,
    spec: &SessionSpec,
    stop: &Stop,
) -> SessionContext {
    let env = runtime.query_env(stop);
    let config = query_config(runtime, &env);
    SessionContext::new_with_state(running_state(env, config, spec).build())
}

fn query_config(runtime: &SqlRuntime, env: &RuntimeEnv) -> SessionConfig {
    let meter = ScanMeter::of(Arc::clone(&env.memory_pool));
    config()
        .with_extension(Arc::new(runtime.reader().with_meter(meter)))
        .with_extension(Arc::new(runtime.workload()))
        .with_extension(Arc::new(runtime.clone()))
}

/// A session that only plans, for checks without a server.
pub(crate) fn planning_session(spec: &SessionSpec) -> Result<SessionContext> {
    session(Arc::default(), config(), spec, &Stop::after(Duration::MAX))
}

fn session(
    env: Arc<RuntimeEnv>,
    config: SessionConfig,
    spec: &SessionSpec,
    stop: &Stop,
) -> Result<SessionContext> {
    // Planning reads the definitions here, because a caller may replace the tables.
    let schemas = spec.tables.iter().map(|at| Arc::clone(&at.schema));
    let config = config.with_extension(Arc::new(Vec::from_iter(schemas)));
    let zone = spec.zone;
    let allowance = Allowance {
        stop: stop.clone(),
        memory: Arc::clone(&env.memory_pool),
    };
    let state = running_state(env, config, spec)
        .with_analyzer_rule(Arc::new(TimeLiterals))
        .with_analyzer_rule(variables(spec))
        .with_optimizer_rules(optimiser_rules(stop))
        .with_scalar_functions(scalars(spec.as_of, zone, &allowance)?)
        .with_expr_planners(planners(zone, allowance))
        .with_relation_planners(vec![Arc::new(UnionPlanner)])
        .with_type_planner(Arc::new(LocalTypes { zone }))
        .with_aggregate_functions(aggregates(stop))
        .with_higher_order_functions(SessionStateDefaults::default_higher_order_functions())
        .with_window_functions(windows());
    with_tables(state, spec)
}

/// What physical planning and execution need.
fn running_state(
    env: Arc<RuntimeEnv>,
    config: SessionConfig,
    spec: &SessionSpec,
) -> SessionStateBuilder {
    SessionStateBuilder::new()
        .with_config(config.with_extension(Arc::new(spec.zone)))
        .with_runtime_env(env)
        .with_physical_optimizer_rule(Arc::new(TimeBoundsRule))
        .with_execution_props(execution_props(spec))
}

fn with_tables(state: SessionStateBuilder, spec: &SessionSpec) -> Result<SessionContext> {
    let context = SessionContext::new_with_state(state.build());
    for table in &spec.tables {
        let name = table.schema.name.as_str();
        context.register_table(quoted(name), Arc::new(spec.shard_table(table)))?;
    }
    context.register_table(quoted(PEOPLE), spec.people_table())?;
    Ok(context)
}

/// A reference that is not taken apart at dots nor folded.
fn quoted(name: &str) -> TableReference {
    TableReference::bare(name)
}

fn config() -> SessionConfig {
    let mut config = scan_config()
        .with_information_schema(false)
        .with_default_catalog_and_schema(CATALOG, SCHEMA);
    let options = config.options_mut();
    options.sql_parser.dialect = Dialect::Generic;
    options.sql_parser.parse_float_as_decimal = true;
    options.sql_parser.map_string_types_to_utf8view = false;
    options.execution.enable_file_stream_work_stealing = false;
    options.execution.collect_statistics = false;
    // The physical plan may find a column nullable where the logical one knows better: a repeated
    // `x IS NOT TRUE`, or a sum of counts from other shards.
    options.execution.skip_physical_aggregate_schema_check = true;
    config
}

fn variables(spec: &SessionSpec) -> Arc<Variables> {
    Arc::new(Variables {
        as_of: spec.as_of,
        zone: spec.zone,
    })
}

fn execution_props(spec: &SessionSpec) -> ExecutionProps {
    let mut props = ExecutionProps::new();
    props.add_var_provider(VarType::UserDefined, variables(spec));
    props.query_execution_start_time = chrono::DateTime::from_timestamp_micros(spec.as_of.0);
    props
}

fn planners(zone: Zone, allowance: Allowance) -> Vec<Arc<dyn ExprPlanner>> {
    vec![
        Arc::new(PostgresPlanner {
            zone,
            allowance: allowance.clone(),
        }),
        Arc::new(WholeDayPlanner { zone }),
        Arc::new(AccessPlanner {
            zone,
            allowance: allowance.clone(),
        }),
        Arc::new(ConversionPlanner {
            zone,
            allowance: allowance.clone(),
        }),
        Arc::new(PlaceholderPlanner),
        Arc::new(Operators { zone, allowance }),
        Arc::new(CoreFunctionPlanner::default()),
        Arc::new(DatetimeFunctionPlanner),
        Arc::new(UnicodeFunctionPlanner),
        Arc::new(AggregateFunctionPlanner),
        Arc::new(WindowFunctionPlanner),
    ]
}
