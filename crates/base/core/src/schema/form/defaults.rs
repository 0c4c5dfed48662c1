//! The implicit rules of a [`TagForm`]: a date in a filter means its whole day, and by default a
//! count or a sum is 0 for a person without rows.

use super::{
    definition::{AggregateForm, Computation, EventValue},
    tag_form::TagForm,
    whole_days::rewrite_text,
};
use crate::{
    Message, Value,
    meanings::has_new_meanings,
    schema::{OnMissing, TagDefinition, TagKind},
    segment::Scope,
    sql_views::split_views,
};

impl TagDefinition {
    /// Makes the defaults of the tag's form explicit, so that the SQL derived from it follows them.
    /// Call it on a copy: the catalog stores the form as it was written.
    pub fn resolve_form(&mut self, scope: &dyn Scope) {
        let has_zero = has_new_meanings(scope.level()) && self.counts_zero_by_default();
        match self.form.as_deref_mut() {
            Some(TagForm::Rows(form)) => {
                form.rows = form.rows.with_whole_days(scope);
                let lines = match &mut form.computation {
                    Computation::Aggregate(aggregate) => {
                        aggregate.include_zero |= has_zero;
                        &mut aggregate.lines
                    }
                    Computation::Rfm(rfm) => &mut rfm.lines,
                    _ => return,
                };
                rewrite_text(&mut lines.refunds, &form.rows.table, scope);
            }
            Some(TagForm::Model(form)) => {
                form.rows = form.rows.with_whole_days(scope);
                form.eligible = form.eligible.take().map(|rows| rows.with_whole_days(scope));
            }
            _ => {}
        }
    }

    /// Makes a `first` or `last` tag that omits `skip_blanks` skip them if the `stored` tag does,
    /// or if nodes of version 0.5.0 may run, which always do. Returns a problem if it cannot.
    pub fn resolve_blanks(&mut self, stored: Option<&Self>, level: u32) -> Option<Message> {
        use Computation::{First, Last};
        use EventValue::{Column, RowColumn};
        if let Some(TagForm::Rows(form)) = self.form.as_deref_mut()
            && let First(value) | Last(value) = &mut form.computation
            && let RowColumn(column, explicit) = value.clone()
        {
            let stored = stored.and_then(|tag| Some(&tag.form.as_ref()?.over_rows()?.computation));
            let is_old = !has_new_meanings(level);
            if !explicit && (is_old || matches!(stored, Some(First(Column(_)) | Last(Column(_))))) {
                *value = Column(column);
            } else if is_old {
                let problem = "`skip_blanks: false` requires that the upgrade is finalized";
                return Some(Message::from(problem.to_owned()));
            } else {
                // An export then states it, and so means the same wherever it is applied.
                *value = RowColumn(column, true);
            }
        }
        None
    }

    /// Whether the tag is a count or a sum that gives 0 to people without rows because it omits
    /// `include_zero`. With `keep_last`, such a person keeps the last value instead.
    pub(crate) fn counts_zero_by_default(&self) -> bool {
        let is_default = |form: &AggregateForm| !form.include_zero && !form.omits_zero;
        let form = self.aggregate();
        self.on_missing == OnMissing::Empty
            && form.is_some_and(|form| form.function.has_zero() && is_default(form))
    }

    /// The value that a worker gives the people for whom a run's SQL returns none. Only an
    /// `aggregate` tag with `include_zero` that is not live has one.
    pub fn filled_value(&self) -> Option<Value> {
        let is_filled = !self.live && self.aggregate()?.include_zero;
        is_filled.then(|| self.zero_value())?
    }

    /// Leaves [`Self::filled_value`] to the worker. Without the join with `people`, the SQL can
    /// share a scan with other tags.
    pub fn defer_zeros(&mut self) {
        if self.filled_value().is_none() {
            return;
        }
        let Some(mut form) = self.form.as_deref().and_then(TagForm::over_rows).cloned() else {
            return;
        };
        if let Computation::Aggregate(aggregate) = &mut form.computation {
            aggregate.include_zero = false;
        }
        if let Ok(sql) = form.sql(self.kind) {
            self.replace_sql(sql);
        }
    }

    /// Replaces the tag's query with `sql`, which must read the same views of business events.
    pub(crate) fn replace_sql(&mut self, sql: String) {
        if let Some(expanded) = &mut self.expanded_sql {
            let views = expanded.len() - split_views(expanded).1.len();
            expanded.replace_range(views.., &sql);
        }
        self.sql = sql;
    }

    /// The value of an `aggregate` tag for a person whose aggregate is 0: zero, or the bin of zero.
    pub(crate) fn zero_value(&self) -> Option<Value> {
        let is_positive = |number: &String| {
            !number.starts_with('-') && number.contains(|digit| matches!(digit, '1'..='9'))
        };
        let mut bins = self.aggregate()?.bins.iter();
        let bin = bins.find(|bin| bin.below.as_ref().is_none_or(is_positive));
        Some(match (bin, self.kind) {
            (Some(bin), _) => Value::Text(bin.value.clone()),
            (None, TagKind::Decimal { scale, .. }) => Value::Decimal { unscaled: 0, scale },
            (None, _) => Value::Int(0),
        })
    }

    fn aggregate(&self) -> Option<&AggregateForm> {
        match &self.form.as_deref()?.over_rows()?.computation {
            Computation::Aggregate(form) => Some(form),
            _ => None,
        }
    }
}
