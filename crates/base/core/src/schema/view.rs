//! Saved views: analyses and SQL queries that users can open again, and dashboards of them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Name, Tile};
use crate::{
    business_event::{MetricRef, resolve_metric},
    insight::EventQuery,
    segment::{DateUnit, Expr, Scalar, Scope},
    time::WeekStart,
};

/// A saved analysis or a dashboard. It does not prevent the deletion of what it reads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViewDefinition {
    /// Its name.
    pub name: Name,
    /// Display names by language code.
    pub display: BTreeMap<String, String>,
    /// The responsible person or team.
    pub owner: Option<String>,
    /// A description, as free text.
    pub description: Option<String>,
    /// The analysis.
    pub query: ViewQuery,
    /// The people to analyze; `None`: all people.
    pub audience: Option<WrittenExpr>,
    /// Tags by whose values the result is broken down.
    pub breakdown: Vec<Name>,
    /// Settings of the console's editor, which the server does not interpret.
    pub options: BTreeMap<String, String>,
}

/// The analysis of a view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ViewQuery {
    /// A funnel, as a single `funnel_step(…)`.
    Funnel(WrittenExpr),
    /// A retention table.
    Retention {
        /// The initial action, a single `EXISTS (…)`.
        first: WrittenExpr,
        /// The action that counts as returning; `None`: the same.
        again: Option<Box<WrittenExpr>>,
        /// The length of a period: a day, week or month.
        period: DateUnit,
        /// The number of periods.
        periods: u32,
        /// The first day of a week.
        #[serde(default, skip_serializing_if = "WeekStart::is_default")]
        week_start: WeekStart,
    },
    /// A saved query: one `SELECT`.
    Sql(String),
    /// An event analysis.
    Events(Box<EventQuery>),
    /// A tree of paths.
    Paths {
        /// A single `path_step(…)`.
        path: WrittenExpr,
        /// The maximum number of named branches that leave one node; `None`: the API's default.
        branches: Option<u32>,
    },
    /// The tiles of a dashboard, in reading order.
    Dashboard(Vec<Tile>),
}

/// An expression of the segment language with its text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WrittenExpr {
    /// The expression as it was written.
    pub text: String,
    /// The parsed expression.
    pub expr: Expr,
}

impl ViewDefinition {
    /// The SQL of a saved query.
    pub fn sql(&self) -> Option<&str> {
        match &self.query {
            ViewQuery::Sql(sql) => Some(sql),
            _ => None,
        }
    }

    /// The tiles of a dashboard; none for another view.
    pub fn tiles(&self) -> &[Tile] {
        match &self.query {
            ViewQuery::Dashboard(tiles) => tiles,
            _ => &[],
        }
    }

    /// The metrics of an event analysis; none for another view.
    pub fn metrics(&self) -> &[MetricRef] {
        match &self.query {
            ViewQuery::Events(query) => &query.metrics,
            _ => &[],
        }
    }

    /// [`Self::expressions`], plus the expressions of the view's metrics that `scope` defines.
    pub fn expressions_in(&self, scope: &dyn Scope) -> Vec<(&'static str, Expr)> {
        let mut found = self.expressions();
        if let ViewQuery::Events(query) = &self.query {
            let metrics = query.metrics.iter();
            let metrics = metrics.filter_map(|metric| resolve_metric(metric, scope).ok());
            let exprs = metrics.flat_map(|metric| query.metric_expressions(&metric));
            found.extend(exprs.map(|expr| ("events", expr)));
        }
        found
    }

    /// Its expressions, each with its document key and in a form that selects people.
    pub fn expressions(&self) -> Vec<(&'static str, Expr)> {
        let has_value = |value: Scalar| {
            let (value, negated) = (Box::new(value), true);
            Expr::Leaf(Scalar::IsNull { value, negated })
        };
        let mut found = Vec::new();
        match &self.query {
            ViewQuery::Funnel(funnel) => {
                if let Expr::Leaf(steps) = &funnel.expr {
                    found.push(("funnel", has_value(steps.clone())));
                }
            }
            ViewQuery::Retention { first, again, .. } => {
                found.push(("first", first.expr.clone()));
                found.extend(again.iter().map(|again| ("again", again.expr.clone())));
            }
            ViewQuery::Events(query) => {
                found.extend(query.expressions().into_iter().map(|expr| ("events", expr)));
            }
            ViewQuery::Paths { path, .. } => {
                if let Expr::Leaf(step) = &path.expr {
                    found.push(("paths", has_value(step.clone())));
                }
            }
            ViewQuery::Sql(_) | ViewQuery::Dashboard(_) => {}
        }
        found.extend(
            self.audience
                .iter()
                .map(|one| ("audience", one.expr.clone())),
        );
        for tag in &self.breakdown {
            found.push(("breakdown", has_value(Scalar::Tag(tag.clone()))));
        }
        found
    }
}
