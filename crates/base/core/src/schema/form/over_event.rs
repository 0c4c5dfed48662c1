//! Tags over a business event, whose definition says what an order and a refund are.

use serde::{Deserialize, Serialize};

use super::{
    definition::{AggregateFunction, Computation, RowForm, RowSelection},
    order_lines::LineSql,
    tag_form::TagForm,
};
use crate::{
    Message,
    business_event::{
        BusinessEvent,
        columns::{IS_REFUND, OCCURRENCE, SOURCE},
    },
    meanings::{AtLevel, changes_of_sql, has_new_meanings},
    message,
    schema::TagDefinition,
    segment::Scope,
    sql_summary::SqlSummary,
    sql_text::declare_default_dialect,
    sql_views::declare_views,
};

/// What the SQL of a tag's form needs to know about the business event that it reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventShape {
    has_key: bool,
    has_several_sources: bool,
    has_refund_lines: bool,
}

impl EventShape {
    /// The shape of a business event.
    pub fn of(event: &BusinessEvent) -> Self {
        Self {
            has_key: event.has_key(),
            has_several_sources: event.sources.len() > 1,
            has_refund_lines: event.has_refund_lines(),
        }
    }

    /// How the lines of `rows` make up occurrences. A filter that names `is_refund` decides
    /// itself whether refund lines count.
    pub(super) fn lines(self, rows: &RowSelection) -> Result<LineSql, String> {
        let filter = rows.filtered()?.filter;
        let mut named = filter.iter().flat_map(|filter| filter.columns());
        let selects_refunds = named.any(|column| column.name.as_str() == IS_REFUND);
        let key = if self.has_several_sources {
            format!("({SOURCE} || ':' || CAST({OCCURRENCE} AS TEXT))")
        } else {
            OCCURRENCE.to_owned()
        };
        Ok(LineSql {
            order: self.has_key.then_some(key),
            refund: (self.has_refund_lines && !selects_refunds).then(|| IS_REFUND.to_owned()),
            is_signed: true,
        })
    }
}

impl TagDefinition {
    /// Derives the parts of the tag that depend on tables and business events: the SQL of a form,
    /// [`Self::expanded_sql`] and [`Self::events`].
    ///
    /// # Errors
    /// The form has `event`, `order` or `refunds` over a business event, sums `order_amount` or has
    /// an invalid filter; or as [`declare_views`].
    pub fn expand_events(
        &mut self,
        events: &[BusinessEvent],
        scope: &dyn Scope,
        summarize: fn(&str) -> SqlSummary,
    ) -> Result<(), Message> {
        let is_new = has_new_meanings(scope.level());
        if let Some(TagForm::Rows(form)) = self.form.as_deref_mut() {
            let event = events.iter().find(|event| event.name == form.rows.table);
            if let Some(event) = event {
                form.check_event(event)?;
                form.rows.business_event = Some(EventShape::of(event));
            }
            if let Computation::Aggregate(aggregate) = &mut form.computation {
                // Older nodes would drop `omits_zero`, and so store a different definition.
                aggregate.omits_zero &= is_new;
            }
            let mut resolved = self.clone();
            resolved.resolve_form(scope);
            if let Some(form) = resolved.form {
                self.sql = form.sql(self.kind)?;
            }
            if event.is_none() {
                return Ok(());
            }
        } else if !self.is_written_in_sql() {
            return Ok(());
        }
        let summary = summarize(&self.sql);
        let mut sql = self.sql.clone();
        if is_new && self.is_written_in_sql() && !changes_of_sql(&summary, scope).is_empty() {
            sql = declare_default_dialect(&sql);
        }
        let in_own_zone = AtLevel {
            scope,
            level: scope.level(),
            zone: self.timezone.as_deref().filter(|_| is_new),
        };
        let expanded = declare_views(&sql, &summary, events, &in_own_zone)?;
        self.expanded_sql = (expanded.sql != self.sql).then_some(expanded.sql);
        self.events = expanded.events;
        Ok(())
    }
}

impl RowForm {
    fn check_event(&self, event: &BusinessEvent) -> Result<(), Message> {
        if self.order_lines().is_some() || !self.rows.events.is_empty() {
            return Err(message!(
                "form_overrides_event",
                "`{event}` is a business event, which defines its own rows, orders and refunds: \
                 remove `event`, `order` and `refunds`",
                event = event.name
            ));
        }
        let summed = match &self.computation {
            Computation::Aggregate(form) => match form.function {
                AggregateFunction::Sum | AggregateFunction::Avg => form.column.as_ref(),
                _ => None,
            },
            Computation::Preference(form) => form.amount.as_ref(),
            Computation::Rfm(form) => Some(&form.amount),
            _ => None,
        };
        summed.map_or(Ok(()), |column| event.check_sum(column))
    }
}
