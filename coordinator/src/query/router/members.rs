//! Streams a segment's members from the workers, with no deadline for the whole stream.
//!
//! If a worker's stream fails, it is resumed on a holder of the same shard, after the last person
//! received.

use bytes::Bytes;
use futures::{StreamExt, stream};
use tagma_core::schema::{Name, TableKind, TableSchema};
use tagma_core::{LogIndex, OneId, ShardId, catalog::SAFE_DEFAULTS_LEVEL};

use super::{Question, Router, may_move};
use crate::{
    error::Result,
    query::{
        calls::{MemberParts, MembersCall},
        member_parts::people_of,
    },
};

/// How often in a row a shard's stream is resumed after failing without delivering a part.
const BREAKS_MAX: u32 = 3;

/// The progress of reading one shard's members.
struct Reading {
    router: Router,
    shard: ShardId,
    question: Question,
    call: MembersCall,
    /// The open stream; `None` if one must be opened.
    parts: Option<MemberParts>,
    /// The last part received.
    last: Option<Bytes>,
    /// The number of streams that have failed since the last part was received.
    breaks: u32,
}

impl Router {
    /// Members of all shards in OneID order; a part that fails ends the stream with its error.
    pub(crate) fn members(
        &self,
        question: Question,
        with_slots: Vec<u32>,
        identifiers: Vec<String>,
        after: Option<OneId>,
    ) -> MemberParts {
        self.members_by_suffix(question, with_slots, identifiers, after, String::new())
    }

    /// As [`Router::members`], but workers may omit the people who have no identifier that ends
    /// with `suffix`. The caller must check those that remain.
    pub(crate) fn members_by_suffix(
        &self,
        question: Question,
        with_slots: Vec<u32>,
        identifiers: Vec<String>,
        after: Option<OneId>,
        suffix: String,
    ) -> MemberParts {
        let mut call = self.members_call(&question, with_slots, identifiers, after);
        call.identifier_suffix = suffix;
        self.members_of_all_shards(question, call)
    }

    /// As [`Router::members`] without tags and identifiers, but workers may use the packed encoding
    /// of OneIDs.
    pub(crate) fn packed_members(&self, question: Question, after: Option<OneId>) -> MemberParts {
        let mut call = self.members_call(&question, Vec::new(), Vec::new(), after);
        call.packed = true;
        self.members_of_all_shards(question, call)
    }

    fn members_call(
        &self,
        question: &Question,
        with_slots: Vec<u32>,
        identifiers: Vec<String>,
        after: Option<OneId>,
    ) -> MembersCall {
        MembersCall {
            read: question.to(Vec::new()),
            with_slots,
            member_lists: self.member_lists(&identifiers, question.index),
            identifiers,
            identifier_suffix: String::new(),
            packed: false,
            after,
        }
    }

    /// The member lists that have one of `types`: the `attributes` tables with a `unique`
    /// identifier, such as a member number, or all of them if none has one.
    fn member_lists(&self, types: &[String], index: LogIndex) -> Vec<(String, String)> {
        let catalog = self.holders.raft.catalog();
        // An older worker ignores the lists, so the replicas of a shard would disagree.
        if types.is_empty() || catalog.level < SAFE_DEFAULTS_LEVEL {
            return Vec::new();
        }
        let tables = catalog.tables.values().filter_map(|table| table.at(index));
        let mut lists = Vec::from_iter(tables.filter(|table| table.kind == TableKind::Attributes));
        let is_unique = |name: &Name| catalog.identifiers.get(name).is_some_and(|one| one.unique);
        let has_unique = |list: &TableSchema| list.identifiers.iter().any(|id| is_unique(&id.0));
        let needs_unique = lists.iter().any(|list| has_unique(list));
        lists.retain(|list| !needs_unique || has_unique(list));
        let is_wanted = |name: &Name| types.iter().any(|one| one == name.as_str());
        lists.retain(|list| list.identifiers.iter().any(|(name, _)| is_wanted(name)));
        let time = |list: &TableSchema| list.time.as_ref().map_or("", Name::as_str).to_owned();
        Vec::from_iter(lists.iter().map(|list| (list.name.to_string(), time(list))))
    }

    fn members_of_all_shards(&self, question: Question, call: MembersCall) -> MemberParts {
        let after = call.after;
        let wanted = self.shards(question.index).into_iter();
        let wanted = wanted.filter(move |s| after.is_none_or(|a| *s >= a.shard()));
        let router = self.clone();
        let parts = stream::iter(wanted).map(move |shard| {
            let call = MembersCall {
                after: after.filter(|a| a.shard() == shard),
                ..call.clone()
            };
            Reading::new(router.clone(), shard, question.clone(), call).stream()
        });
        parts.flatten().boxed()
    }

    /// As [`Router::members`], but only for the shard of `first`, and starting at that person.
    pub(crate) fn shard_members(
        &self,
        question: Question,
        with_slots: Vec<u32>,
        identifiers: Vec<String>,
        first: OneId,
    ) -> MemberParts {
        let shard = first.shard();
        let before = first.ordinal().checked_sub(1);
        let after = before.map(|ordinal| OneId::new(shard, ordinal));
        let call = self.members_call(&question, with_slots, identifiers, after);
        Reading::new(self.clone(), shard, question, call).stream()
    }
}

impl Reading {
    fn new(router: Router, shard: ShardId, question: Question, call: MembersCall) -> Self {
        Self {
            router,
            shard,
            question,
            call,
            parts: None,
            last: None,
            breaks: 0,
        }
    }

    /// The shard's member stream, which ends after an error that cannot be retried.
    fn stream(self) -> MemberParts {
        let parts = stream::unfold(Some(self), |reading| async move {
            let mut reading = reading?;
            match reading.next().await? {
                Ok(part) => Some((Ok(part), Some(reading))),
                Err(error) => Some((Err(error), None)),
            }
        });
        parts.boxed()
    }

    async fn next(&mut self) -> Option<Result<Bytes>> {
        loop {
            let mut parts = match self.parts.take() {
                Some(parts) => parts,
                None => match open(&self.router, self.shard, &self.question, &self.call).await {
                    Ok(parts) => parts,
                    Err(error) => return Some(Err(error)),
                },
            };
            let error = match parts.next().await? {
                Ok(part) => {
                    self.last = Some(part.clone());
                    self.breaks = 0;
                    self.parts = Some(parts);
                    return Some(Ok(part));
                }
                Err(error) => error,
            };
            self.breaks += 1;
            if !may_move(&error) || self.breaks > BREAKS_MAX {
                return Some(Err(error));
            }
            if let Some(last) = self.last.take() {
                match people_of(&last) {
                    Ok(people) => self.call.after = people.last().copied().or(self.call.after),
                    Err(error) => return Some(Err(error)),
                }
            }
        }
    }
}

/// Opens a stream of the members after `call.after` on a holder of the shard.
async fn open(
    router: &Router,
    shard: ShardId,
    question: &Question,
    call: &MembersCall,
) -> Result<MemberParts> {
    let opened = router.ask(shard, question.index, |address, epoch| {
        let mut call = call.clone();
        call.read.shards = vec![(shard, epoch)];
        router.telling(question, address, move |address| {
            let (calls, call) = (router.calls.clone(), call.clone());
            async move { calls.members(&address, call).await }
        })
    });
    opened.await
}
