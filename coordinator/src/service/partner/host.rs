//! Implements the traits of `tagma-partner`: scans identifiers, and creates and deletes lists.

use std::sync::Arc;

use bytes::Bytes;
use futures::TryStreamExt;
use tagma_core::{
    ErrorKind, LogIndex, OneId, Value,
    catalog::{Command, DataObject, Frozen, Purpose, RequestId},
    schema::Name,
    segment::{Bound, Expr, Scope},
};
use tagma_host::Permit;
use tagma_identity::{Entries, TypeRule};
use tagma_insight::Result;
use tagma_partner::{IdentifierFilter, Snapshot};
use tagma_sql::from_ipc;
use tokio::task::spawn_blocking;

use crate::{
    error::Error,
    proposal::propose_accepted,
    query::CatalogScope,
    service::{
        delivery::values::{cell, malformed, oneids},
        host::{NodeHost, NodeSnapshot},
        identity::lookup::type_rule,
        read::{refusals::refusing, selections},
        segment::lists::ListService,
    },
};

#[tagma_macros::async_impl]
impl tagma_partner::Host for NodeHost {
    async fn snapshot(&self) -> Result<Box<dyn Snapshot>> {
        Ok(self.open_snapshot().await?)
    }

    async fn spend_results(&self, name: &Name, results: u64) -> Result<()> {
        self.context.spend_partner_results(name, results).await
    }

    async fn admit_export(&self) -> Result<Permit> {
        let permit = self.context.gates.exports.enter().await;
        Ok(Box::new(permit.map_err(Error::from)?))
    }

    async fn create_list(
        &self,
        name: Name,
        people: Vec<OneId>,
        frozen: Frozen,
        request: Option<RequestId>,
    ) -> Result<LogIndex> {
        let lists = ListService::new(self.context.clone());
        let entries = Entries::new(Vec::new(), people);
        let stored = lists.store(name, None, (&entries, Some(frozen)), request);
        stored.await
    }

    async fn delete_list(&self, name: Name, request: Option<RequestId>) -> Result<LogIndex> {
        let context = &self.context;
        let (view, list) = (context.view().await, DataObject::List(name.clone()));
        context.protect_readers(&view, list).await?;
        context.refuse_delivered("list", &name).await?;
        let deleted = propose_accepted(&context.raft, Command::DeleteList { name }, request).await;
        Ok(deleted.map_err(|error| view.redacted(error))?.index)
    }
}

#[tagma_macros::async_impl]
impl tagma_partner::Snapshot for NodeSnapshot {
    fn bind_hidden(&self, hidden: &Expr, others: &[Expr]) -> Result<Bound> {
        let (whole, point) = (self.context.catalog(), &self.point);
        let all = CatalogScope::new(&whole, point.index, &point.cluster_zone);
        let visible = CatalogScope::new(&point.catalog, point.index, &point.cluster_zone);
        let mut exprs = vec![(hidden, &all as &dyn Scope)];
        exprs.extend(others.iter().map(|expr| (expr, &visible as &dyn Scope)));
        point.bind_each(&exprs)
    }

    fn note_query(&self, text: String) {
        self.context.caller.note_query(|| text);
    }

    fn type_rule(&self, identifier_type: &str) -> Result<TypeRule> {
        type_rule(&self.point.catalog, identifier_type)
    }

    async fn scan_identifiers(
        &self,
        identifier_type: &str,
        filter: IdentifierFilter,
    ) -> Result<Vec<OneId>> {
        let (context, all) = (&self.context, self.point.bind_saved(&[&Expr::All])?);
        let question = selections::question(context, &self.point, &all).await?;
        let types = vec![identifier_type.to_owned()];
        let mut parts = context.router.members(question, Vec::new(), types, None);
        let mut people = Vec::new();
        while let Some(part) = parts.try_next().await? {
            let filter = Arc::clone(&filter);
            let found = spawn_blocking(move || matches_in(part, &filter)).await;
            people.extend(found.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??);
        }
        let refusing = refusing(context, Purpose::Sharing, None).await?;
        people.retain(|person| !refusing.contains(*person));
        Ok(people)
    }
}

fn matches_in(part: Bytes, filter: &IdentifierFilter) -> Result<Vec<OneId>> {
    let batch = from_ipc(part).map_err(malformed)?;
    let mut found = Vec::new();
    for (row, person) in oneids(&batch)?.into_iter().enumerate() {
        if let Value::Set(values) = cell(batch.column(1), row)?
            && values.iter().any(|value| filter(value))
        {
            found.push(person);
        }
    }
    Ok(found)
}
