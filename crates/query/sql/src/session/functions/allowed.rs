//! The functions of a session, and their names.

use std::sync::Arc;

use datafusion::common::{DataFusionError, Result};
use datafusion::execution::SessionStateDefaults;
use datafusion::logical_expr::{AggregateUDF, Expr, ScalarUDF, WindowUDF};
use tagma_core::AsOf;
use tagma_core::time::Zone;

use super::aggregate::ExactAggregate;
use super::calendar::{DateTrunc, DaysBetween};
use super::clock::Clock;
use super::has::Has;
use super::last_value::LastValue;
use super::library::{LIBRARY, OWN};
use super::mean::Mean;
use super::native::{Native, native_names};
use super::nested_value::NestedValue;
use super::quantile::Quantile;
use super::recommend::{Recommend, TrainModel};
use super::rounding::{Rounding, RoundingFunction};
use super::sorted::SortedAggregate;
use super::summary::Summary;
use super::to_array::ToArray;
use crate::limits::Stop;
use crate::session::allowance::Allowance;

/// DataFusion's aggregates that are used unchanged.
const AGGREGATES: &str =
    "bit_and bit_or bit_xor bool_and bool_or count first_value grouping max min";

/// Tagma's aggregates that do not sort their input.
const OWN_AGGREGATES: [&str; 5] = [
    "sum",
    "avg",
    "last_value",
    "quantile",
    "recommendation_model",
];

/// A call of the native or library function `name`, or of `to_array`.
pub(in crate::session) fn call(
    name: &'static str,
    args: Vec<Expr>,
    zone: Zone,
    allowance: &Allowance,
) -> Result<Expr> {
    let missing = || DataFusionError::Internal(format!("no function `{name}`"));
    let function = scalar(name, zone, allowance).ok_or_else(missing)?;
    Ok(function.call(args))
}

/// The native or library function `name`, or `to_array`.
pub(in crate::session) fn scalar(
    name: &str,
    zone: Zone,
    allowance: &Allowance,
) -> Option<Arc<ScalarUDF>> {
    Some(match LIBRARY.get(name) {
        Some(entry) => entry.build(name, allowance),
        None if name == "to_array" => to_array(zone, allowance),
        None => native(native_names().find(|own| *own == name)?, zone, allowance),
    })
}

fn native(name: &'static str, zone: Zone, allowance: &Allowance) -> Arc<ScalarUDF> {
    Arc::new(Native::new(name, zone, allowance.clone()).into())
}

fn to_array(zone: Zone, allowance: &Allowance) -> Arc<ScalarUDF> {
    let elements = Native::new("json_array_elements", zone, allowance.clone());
    Arc::new(ToArray { elements }.into())
}

/// The scalar functions of a session.
pub(in crate::session) fn scalars(
    as_of: AsOf,
    zone: Zone,
    allowance: &Allowance,
) -> Result<Vec<Arc<ScalarUDF>>> {
    let mut own: Vec<ScalarUDF> = vec![
        Clock::now(as_of, zone).into(),
        Clock::today(as_of, zone)?.into(),
        DaysBetween::new(zone).into(),
        DateTrunc::new(zone).into(),
        Has::new(false).into(),
        Has::new(true).into(),
        NestedValue(zone).into(),
        Recommend::new(allowance.clone()).into(),
    ];
    own.extend(Rounding::ALL.map(|which| ScalarUDF::from(RoundingFunction::new(which))));
    let library = LIBRARY
        .iter()
        .map(|(name, entry)| entry.build(name, allowance));
    let natives = native_names().map(|name| native(name, zone, allowance));
    let own = own
        .into_iter()
        .map(Arc::new)
        .chain([to_array(zone, allowance)]);
    Ok(library.chain(natives).chain(own).collect())
}

/// The aggregates that sort their input.
fn summaries() -> Vec<(String, Summary)> {
    let own = [
        (
            "approx_percentile_cont_with_weight",
            Summary::WeightedPercentile,
        ),
        ("array_agg", Summary::ArrayAgg),
        ("collect_list", Summary::CollectList),
        ("max_by", Summary::MaxBy),
        ("min_by", Summary::MinBy),
        ("mode", Summary::Mode),
        ("nth_value", Summary::NthValue),
        ("percentile", Summary::Percentile),
        ("string_agg", Summary::StringAgg),
    ];
    let mut all = own
        .map(|(name, summary)| (name.to_owned(), summary))
        .to_vec();
    for function in SessionStateDefaults::default_aggregate_functions() {
        let (name, arguments) = match function.name() {
            "var" => ("var_samp", 1),
            name @ ("var_pop" | "stddev" | "stddev_pop") => (name, 1),
            name @ ("corr" | "covar_pop" | "covar_samp") => (name, 2),
            name if name.starts_with("regr_") => (name, 2),
            _ => continue,
        };
        all.push((
            name.to_owned(),
            Summary::Statistic(Arc::clone(&function), arguments),
        ));
    }
    all
}

/// The aggregates of a session, those that take long until `stop`.
pub(in crate::session) fn aggregates(stop: &Stop) -> Vec<Arc<AggregateUDF>> {
    let mut own: Vec<AggregateUDF> = vec![
        ExactAggregate::sum().into(),
        ExactAggregate::avg().into(),
        LastValue::new().into(),
        Quantile::new(stop.clone()).into(),
        TrainModel::new(stop.clone()).into(),
    ];
    for (name, summary) in summaries() {
        own.push(SortedAggregate::new(&name, summary, stop.clone()).into());
    }
    let mut functions = SessionStateDefaults::default_aggregate_functions();
    functions.retain(|function| AGGREGATES.split(' ').any(|name| name == function.name()));
    functions.extend(own.into_iter().map(Arc::new));
    functions
}

/// The exact sum of numbers.
pub(crate) fn exact_sum() -> Arc<AggregateUDF> {
    Arc::new(AggregateUDF::new_from_impl(ExactAggregate::sum()))
}

/// `avg` of a sum and a count; not for users.
pub(crate) fn mean() -> ScalarUDF {
    ScalarUDF::new_from_impl(Mean::new())
}

/// The window functions of a session.
pub(in crate::session) fn windows() -> Vec<Arc<WindowUDF>> {
    SessionStateDefaults::default_window_functions()
}

/// Names of scalar functions that may be called, aliases included.
pub fn scalar_names() -> Vec<String> {
    let mut names: Vec<String> = LIBRARY.keys().cloned().collect();
    names.extend(OWN.split(' ').chain(native_names()).map(String::from));
    let with_lambdas = SessionStateDefaults::default_higher_order_functions();
    names.extend(
        with_lambdas
            .iter()
            .map(|function| function.name().to_owned()),
    );
    names.sort();
    names
}

/// Names of aggregates that may be called.
pub fn aggregate_names() -> Vec<String> {
    let plain = AGGREGATES
        .split(' ')
        .chain(OWN_AGGREGATES)
        .map(String::from);
    let mut names: Vec<String> = plain.collect();
    names.extend(summaries().into_iter().map(|(name, _)| name));
    names.sort();
    names
}

/// Names of functions that may be called with OVER, aggregates apart.
pub fn window_names() -> Vec<String> {
    windows()
        .iter()
        .map(|function| function.name().to_owned())
        .collect()
}
