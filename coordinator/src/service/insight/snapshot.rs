//! The queries that insights send to the shards.

use std::sync::Arc;

use tagma_core::{
    LogIndex, Message, Value,
    access::Label,
    business_event::{AmountRead, BusinessEvent},
    catalog::Lineage,
    insight::{EventSpec, Tally, TallySpec},
    schema::{Name, TableSchema},
    segment::{Bound, Expr, Warning},
};
use tagma_insight::{AudienceSql, PreparedQuery, Result};

use super::audience_sql::RestrictedSql;
use crate::{
    error::Error,
    query::Question,
    service::{
        Context,
        host::NodeSnapshot,
        read::{
            currencies,
            guest_grouping::require_grouped_guests,
            internal_sql::{select, select_with_guests},
            selections,
            unmatched_events::require_matched_orders,
        },
    },
};

#[tagma_macros::async_impl]
impl tagma_insight::Snapshot for NodeSnapshot {
    fn named_table(&self, name: &str) -> Result<TableSchema> {
        self.point.named_table(name)
    }

    async fn lineage(&self) -> Arc<Lineage> {
        self.context.lineage_of(&self.context.catalog()).await
    }

    async fn result_label(&self, expr: &Expr) -> Label {
        self.context.result_label(expr).await
    }

    fn bind(&self, exprs: &[&Expr]) -> Result<Bound> {
        self.point.bind(exprs)
    }

    fn add_tags(&self, bound: &mut Bound, names: &[String]) -> Result<Vec<u32>> {
        self.point.add_tags(bound, names)
    }

    async fn warnings(&self, bound: &Bound) -> Vec<Warning> {
        self.point.warnings(&self.context, bound).await
    }

    async fn mixed_amounts(&self, reads: &[AmountRead]) -> Result<Option<Message>> {
        currencies::mixed_amounts(&self.context, &self.point, reads).await
    }

    fn label_limit(&self) -> Label {
        self.context.caller.label_limit()
    }

    fn note(&self, key: &str, value: &str) {
        self.context.caller.note(key, value);
    }

    fn note_tags(&self, tags: &mut dyn Iterator<Item = &Name>) {
        self.context.caller.note_tags(tags);
    }

    fn note_reveal(&self) {
        self.context.caller.note_reveal();
    }

    fn note_shown(&self, bound: &Bound) {
        self.point.note_shown(bound);
    }

    async fn size(&self, set: &Bound) -> Result<u64> {
        let _permit = self.context.gates.count(set).await.map_err(Error::from)?;
        let answer = selections::count(&self.context, &self.point, set).await?;
        Ok(answer.counts.last().copied().unwrap_or(0))
    }

    async fn prepare(&self, sets: &Bound) -> Result<Box<dyn PreparedQuery>> {
        let question = selections::question(&self.context, &self.point, sets).await?;
        Ok(Box::new(RoutedQuery {
            context: self.context.clone(),
            question,
            planned: self.point.catalog.applied,
        }))
    }

    async fn select(&self, sql: &str) -> Result<Vec<Vec<Value>>> {
        select(&self.context, &self.point, sql).await
    }

    async fn select_with_guests(&self, sql: &str) -> Result<Vec<Vec<Value>>> {
        select_with_guests(&self.context, &self.point, sql).await
    }

    async fn sql_within(&self, audience: &Bound) -> Result<Box<dyn AudienceSql>> {
        let sql = RestrictedSql::new(&self.context, &self.point, audience).await?;
        Ok(Box::new(sql))
    }
}

/// A request to the shards with the coordinator that sends it.
pub(in crate::service) struct RoutedQuery {
    pub(in crate::service) context: Context,
    pub(in crate::service) question: Question,
    /// The last entry of the catalog that the request was made from.
    pub(in crate::service) planned: LogIndex,
}

#[tagma_macros::async_impl]
impl PreparedQuery for RoutedQuery {
    async fn tally(&self, spec: &TallySpec) -> Result<(Tally, Vec<Warning>)> {
        if let Some(events) = spec.keys.as_ref().and_then(|keys| keys.events.as_ref()) {
            let guests = events.branches().filter(|branch| branch.counts_guests);
            require_grouped_guests(&self.context, &tables_of(guests), self.question.index).await?;
            let tables = tables_of(events.branches());
            let reads = |event: &BusinessEvent| {
                let mut sources = event.sources.iter();
                sources.any(|source| tables.contains(&&source.table))
            };
            require_matched_orders(&self.context, self.question.index, self.planned, &reads)
                .await?;
        }
        let answer = self.context.router.tally(&self.question, spec).await?;
        Ok((answer.tally, answer.warnings))
    }
}

fn tables_of<'s>(branches: impl Iterator<Item = &'s EventSpec>) -> Vec<&'s Name> {
    let sources = branches.flat_map(|branch| &branch.rows.sources);
    let stored = sources.flat_map(|source| source.table.stored_tables());
    stored.map(|table| &table.name).collect()
}
