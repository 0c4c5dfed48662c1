//! Implements the traits of `tagma-lookalike`: resolves a source audience, and reads and saves
//! people.

use futures::TryStreamExt;
use tagma_core::{
    ErrorKind, LogIndex, OneId, Value,
    access::Permission,
    catalog::{Frozen, Purpose, RequestId},
    id::PeopleList,
    message,
    schema::Name,
    segment::{Bound, Predicate},
};
use tagma_identity::Entries;
use tagma_insight::{PreparedQuery, Result};
use tagma_lookalike::{PartnerSource, ResolvedLists, Snapshot, ValueVisitor};
use tagma_partner::PartnerAudience;
use tagma_sql::from_ipc;

use crate::{
    error::Error,
    lists::HeldPeople,
    service::{
        delivery::values::{cell, malformed},
        host::{NodeHost, NodeSnapshot},
        identity::lookup::{IdentityService, PersonName},
        insight::RoutedQuery,
        read::{
            refusals::{excluding, refusing, refusing_set},
            selections,
        },
        segment::lists::ListService,
    },
};

#[tagma_macros::async_impl]
impl tagma_lookalike::Host for NodeHost {
    async fn snapshot(&self) -> Result<Box<dyn Snapshot>> {
        Ok(self.open_snapshot().await?)
    }

    async fn create_list(
        &self,
        name: Name,
        people: Vec<OneId>,
        frozen: Frozen,
        request: Option<RequestId>,
    ) -> Result<(LogIndex, u64)> {
        let lists = ListService::new(self.context.clone());
        let entries = Entries::new(Vec::new(), people);
        let kept = lists.keep(name, None, (&entries, Some(frozen)), request);
        let (index, (_, list)) = kept.await?;
        Ok((index, list.people))
    }
}

#[tagma_macros::async_impl]
impl tagma_lookalike::Snapshot for NodeSnapshot {
    fn in_zone(self: Box<Self>, zone: String) -> Box<dyn Snapshot> {
        Box::new(Self::new(self.context, self.point.in_zone(zone)))
    }

    async fn partner_source(&self, name: &str) -> Result<PartnerSource> {
        let host = NodeHost::new(self.context.clone());
        let partner = PartnerAudience::find(&host, name, self.point.index)?;
        self.context.spend_partner_results(&partner.name, 1).await?;
        Ok(PartnerSource {
            bound: partner.bind(self, &[])?,
            name: partner.name,
            min_group_size: partner.import.min_group_size,
        })
    }

    async fn find_person(&self, person: &str) -> Result<OneId> {
        self.context.caller.require(Permission::Lookup)?;
        let people = IdentityService::new(self.context.clone());
        let name = PersonName::parse(person)?;
        let person = people.existing_person(&name, self.point.index).await?;
        let among = PeopleList::new([person]);
        let refuses = refusing(&self.context, Purpose::Personalization, Some(&among)).await?;
        if refuses.is_empty() {
            return Ok(person);
        }
        let message = message!(
            "refuses_personalization",
            "this person refuses personalization, and has no score"
        );
        Err(Error::new(ErrorKind::Conflict, message))
    }

    async fn resolve(&self, sets: &Bound) -> Result<(Bound, Box<dyn ResolvedLists>)> {
        let context = &self.context;
        let (mut bound, mut lists) = selections::resolved(context, &self.point, sets, &[]).await?;
        if let Some(people) = refusing_set(context, Purpose::Personalization).await? {
            let within = bound.within.take().unwrap_or(Predicate::All);
            bound.within = Some(excluding(within, people.predicate()));
            lists.extend(people.held);
        }
        let snapshot = self.clone();
        Ok((bound, Box::new(SourceLists { snapshot, lists })))
    }
}

/// The lists that a source audience names, at its snapshot.
struct SourceLists {
    snapshot: NodeSnapshot,
    lists: Vec<HeldPeople>,
}

impl SourceLists {
    async fn query(&self, sets: &Bound) -> Result<RoutedQuery> {
        let NodeSnapshot { context, point, .. } = &self.snapshot;
        let question = selections::question_naming(context, point, sets, &self.lists).await?;
        Ok(RoutedQuery {
            context: context.clone(),
            question,
            planned: point.catalog.applied,
        })
    }
}

#[tagma_macros::async_impl]
impl ResolvedLists for SourceLists {
    async fn prepare(&self, sets: &Bound) -> Result<Box<dyn PreparedQuery>> {
        Ok(Box::new(self.query(sets).await?))
    }

    async fn read_values(
        &self,
        set: &Bound,
        slots: Vec<u32>,
        visit: &mut ValueVisitor<'_>,
    ) -> Result<()> {
        let query = self.query(set).await?;
        let router = &query.context.router;
        let mut parts = router.members(query.question, slots, Vec::new(), None);
        while let Some(part) = parts.try_next().await? {
            let batch = from_ipc(part).map_err(malformed)?;
            for row in 0..batch.num_rows() {
                let values = batch.columns().iter().skip(1).map(|tag| cell(tag, row));
                visit(&values.collect::<Result<Vec<Value>, Error>>()?);
            }
        }
        Ok(())
    }

    fn inline(self: Box<Self>, mut set: Predicate) -> Predicate {
        for list in self.lists {
            set = set.with_held(&list.name, &Predicate::People(list.people));
        }
        set
    }
}
