//! Where a definition means something else below [`SAFE_DEFAULTS_LEVEL`], during an upgrade from
//! version 0.5.0.

use std::collections::BTreeSet;

use crate::{
    AsOf, Message, ToMessage, Value,
    business_event::{BusinessEvent, Metric},
    catalog::{Catalog, SAFE_DEFAULTS_LEVEL, is_level_of_earlier_release},
    message,
    schema::{ColumnType, Name, TableSchema, TagDefinition, TagForm, TagKind},
    segment::{
        Expr, Predicate, Rows, SavedSegment, Scalar, Scope, TagSlot, VersionChoice, VersionLookup,
        bind, leaves, meaning_changes, scalar::eval,
    },
    sql_summary::SqlSummary,
};

/// 2026-01-01, an arbitrary `now()` for expressions that are bound only to inspect their plans.
const SOME_TIME: AsOf = AsOf(1_767_225_600_000_000);

/// A change of semantics at [`SAFE_DEFAULTS_LEVEL`] that can change a definition's result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MeaningChange {
    /// A date that is compared with a timestamp is its whole day, not its midnight.
    WholeDays,
    /// `count(*)` over a business event counts occurrences, not lines.
    CountsOrders,
    /// A row fills at most one step of a funnel.
    FunnelOnce,
    /// A count or sum tag is 0 for a person without rows, who had no value.
    ZeroCount,
    /// In SQL, NULL is not the highest value.
    NullOrder,
    /// An SQL function, such as `substr` or `split`, returns a different result.
    SqlFunction,
    /// SQL sums `order_amount` over lines, which is rejected.
    SumsOrderAmount,
    /// In SQL, `${dt}` and its like are dates, not text.
    DateVariable,
}

impl ToMessage for MeaningChange {
    fn to_message(&self) -> Message {
        match self {
            Self::WholeDays => message!("meaning_whole_days", "a date stands for its whole day"),
            Self::CountsOrders => {
                message!("meaning_counts_orders", "count(*) counts orders, not lines")
            }
            Self::FunnelOnce => {
                message!(
                    "meaning_funnel_once",
                    "a row fills only one step of a funnel"
                )
            }
            Self::ZeroCount => {
                message!(
                    "meaning_zero_count",
                    "a count or a sum is 0 for people without rows"
                )
            }
            Self::NullOrder => {
                message!(
                    "meaning_null_order",
                    "NULL does not rank as the highest value"
                )
            }
            Self::SqlFunction => message!(
                "meaning_sql_function",
                "substr, regexp_replace, split, first_value or last_value has another result"
            ),
            Self::SumsOrderAmount => message!(
                "meaning_sums_order_amount",
                "a sum of `order_amount` counts an order once per line, and is rejected: sum \
                 `amount`"
            ),
            Self::DateVariable => {
                message!(
                    "meaning_date_variable",
                    "a date variable is a date, not text"
                )
            }
        }
    }
}

/// Whether definitions have this version's semantics at feature level `level`. A new cluster has
/// them from its start.
pub fn has_new_meanings(level: u32) -> bool {
    level >= SAFE_DEFAULTS_LEVEL || !is_level_of_earlier_release(level)
}

/// The changes of semantics that affect an expression itself, not the segments and tags that it
/// reads. Empty if it cannot be bound. See also [`differs_by_zero`].
pub fn changes_of_expr(expr: &Expr, scope: &dyn Scope, zone: &str) -> BTreeSet<MeaningChange> {
    let before = AtLevel {
        scope,
        level: SAFE_DEFAULTS_LEVEL - 1,
        zone: None,
    };
    meaning_changes(expr, &before, SOME_TIME, zone).unwrap_or_default()
}

/// The changes of semantics that affect SQL in the default dialect, which reads the tables and tags
/// of `scope`.
pub(crate) fn changes_of_sql(summary: &SqlSummary, scope: &dyn Scope) -> BTreeSet<MeaningChange> {
    let mut changes = summary.meaning_changes.clone();
    let schema = |name: &Name| {
        let view = || scope.business_event(name.as_str())?.full_schema(scope).ok();
        scope.table(name.as_str()).or_else(view)
    };
    let is_date = |name: &Name| {
        let mut tables = summary.tables.iter().filter_map(schema);
        let tag = scope.tag(name.as_str()).filter(|_| summary.names_tag(name));
        tag.is_some_and(|tag| tag.kind == TagKind::Date)
            || tables.any(|table| table.queried_type(name) == Some(ColumnType::Date))
    };
    if summary.day_columns.iter().any(is_date) {
        changes.insert(MeaningChange::WholeDays);
    }
    changes
}

/// The changes of semantics that affect a tag itself, not its inputs. `summary` describes its SQL,
/// and `zone` is the cluster's time zone.
pub fn changes_of_tag(
    tag: &TagDefinition,
    summary: &SqlSummary,
    scope: &dyn Scope,
    zone: &str,
) -> BTreeSet<MeaningChange> {
    let mut changes = BTreeSet::new();
    if tag.is_written_in_sql() {
        changes = changes_of_sql(summary, scope);
    }
    if summary.sums_order_amount && tag.is_written_in_sql() && !tag.events.is_empty() {
        changes.insert(MeaningChange::SumsOrderAmount);
    }
    if tag.counts_zero_by_default() {
        changes.insert(MeaningChange::ZeroCount);
    }
    let mut selections = Vec::from_iter(tag.events.iter().map(|event| Rows {
        table: event.clone(),
        join: None,
        filter: None,
    }));
    if let Some(form) = tag.form.as_deref().and_then(TagForm::over_rows) {
        let lines = form.order_lines();
        let refunds = lines.and_then(|lines| lines.refund_rows(&form.rows.table).ok()?);
        selections.extend(form.rows.filtered().into_iter().chain(refunds));
    }
    let exists = |rows| Expr::Leaf(Scalar::Exists(Box::new(rows)));
    let selections = Vec::from_iter(selections.into_iter().map(exists));
    let zone = tag.timezone.as_deref().unwrap_or(zone);
    for expr in tag.conditions().chain(&selections) {
        changes.extend(changes_of_expr(expr, scope, zone));
    }
    changes
}

/// Whether an expression itself may give different results for 0 and for no value in a tag that
/// [`MeaningChange::ZeroCount`] affects.
pub fn differs_by_zero(expr: &Expr, catalog: &Catalog, scope: &dyn Scope, zone: &str) -> bool {
    leaves(expr).into_iter().any(|leaf| {
        let tags = leaf.tags().into_iter();
        let tags = tags.filter_map(|name| catalog.tag_called(name.as_str(), catalog.applied));
        let mut counts = tags.filter(|tag| tag.counts_zero_by_default());
        let Some(zero) = counts.find_map(TagDefinition::zero_value) else {
            return false;
        };
        let Ok((plan, _)) = bind(leaf, scope, SOME_TIME, zone) else {
            return false;
        };
        match &plan.root {
            Predicate::Leaf(test) if plan.tags.len() == 1 && plan.rows.queries.is_empty() => {
                let holds = |value: &Value| {
                    matches!(eval(test, &mut |_| value.clone()), Ok(Value::Bool(true)))
                };
                holds(&zero) != holds(&Value::Null)
            }
            _ => true,
        }
    })
}

/// A [`Scope`] with the semantics of another feature level: see [`Scope::at_level`].
pub struct AtLevel<'a> {
    pub(crate) scope: &'a dyn Scope,
    pub(crate) level: u32,
    pub(crate) zone: Option<&'a str>,
}

impl<'a> AtLevel<'a> {
    /// This scope for a query in `zone`.
    #[must_use]
    pub fn in_zone(self, zone: &'a str) -> Self {
        Self {
            zone: Some(zone),
            ..self
        }
    }
}

macro_rules! delegate {
    ($($method:ident($($argument:ident: $kind:ty),*) -> $result:ty;)*) => {
        $(fn $method(&self, $($argument: $kind),*) -> $result {
            self.scope.$method($($argument),*)
        })*
    };
}

impl Scope for AtLevel<'_> {
    fn level(&self) -> u32 {
        self.level
    }

    fn query_zone(&self) -> Option<&str> {
        self.zone.or_else(|| self.scope.query_zone())
    }

    delegate! {
        tag(name: &str) -> Option<TagSlot>;
        tag_version(newest: &TagSlot, choice: VersionChoice) -> VersionLookup;
        tag_names() -> Vec<String>;
        segment(name: &str) -> Option<SavedSegment>;
        segment_names() -> Vec<String>;
        list_names() -> Vec<String>;
        table(name: &str) -> Option<TableSchema>;
        table_names() -> Vec<String>;
        business_event(name: &str) -> Option<BusinessEvent>;
        business_event_names() -> Vec<String>;
        metric(name: &str) -> Option<Metric>;
        metric_names() -> Vec<String>;
    }
}
