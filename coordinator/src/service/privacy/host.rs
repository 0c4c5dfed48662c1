//! Implements the host of `tagma_privacy`: connects erasure to the sequencer and to the purge step
//! of each area.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures::FutureExt;
use tagma_core::{
    ErrorKind, LogIndex, OneId,
    catalog::{JobId, Outcome, PurgeProgress, RequestId},
    segment::Expr,
};
use tagma_identity::IdentifierHash;
use tagma_privacy::{
    CopyKind, Hide, Lookup, MentionSearch, Person, PrivacyState, RemainingCopy, SetSearch, Step,
    StepInput,
};
use tagma_store::Nonce;

use super::{lookup, storage};
use crate::{
    error::{Error, Result},
    service::{
        archive,
        cluster::{erasure_log, log_purge},
        delivery,
        host::NodeHost,
        identity::{
            erase,
            lookup::{IdentityService, PersonName},
        },
        ingest,
        read::point::{ReadPoint, ReadRequest},
        segment::{list_purge, lists::members_of},
        tag::{self, TagRunService},
    },
};

/// Separates the key of erasure IDs and confirmations from other keys.
const KEY_CONTEXT: &str = "tagma privacy keyed hash v1";

/// The longest time for which replaced objects stay for running queries.
const GRACE_MAX: Duration = Duration::from_secs(30);

/// As [`GRACE_MAX`], in a purge that a user has requested.
const REQUESTED_GRACE_MAX: Duration = Duration::from_secs(2);

/// Gives a request without an idempotency key one, because it is retried if the leader changes.
pub(crate) fn set_request_id(request_id: &mut String) {
    if request_id.is_empty() {
        *request_id = Nonce::random().to_string();
    }
}

// Most steps are unrestricted: a caller's clearance must not make an erasure incomplete.
#[tagma_macros::async_impl]
impl tagma_privacy::Host for NodeHost {
    fn state(&self) -> Arc<PrivacyState> {
        self.context.state()
    }

    fn keyed_hash(&self, bytes: &[u8]) -> [u8; 32] {
        let key = self.context.directory.key().derive(KEY_CONTEXT);
        blake3::keyed_hash(&key, bytes).into()
    }

    async fn look_up(&self, names: &[String]) -> Result<Vec<Vec<Lookup>>> {
        lookup::look_up(&self.context, names.to_vec()).await
    }

    async fn list_members(&self, list: &str) -> Result<Vec<OneId>> {
        let read = ReadRequest::linearizable();
        let point = ReadPoint::resolve(&self.context, &read).await?;
        let mut names = point.catalog.list_names_at(point.index).into_iter();
        let name = names.find(|name| name.as_str() == list.to_lowercase());
        let name = name.ok_or_else(|| Error::unknown("list", list, None))?;
        let bound = point.bind(&[&Expr::List(name.clone())])?;
        members_of(&self.context, &point, &bound).await
    }

    async fn identifier_values(&self, people: &[&Person]) -> Result<Vec<Vec<String>>> {
        lookup::identifier_values(&self.context, people).await
    }

    async fn dead_letters(&self, identifiers: &[IdentifierHash]) -> Result<Vec<i64>> {
        let letters = lookup::dead_letters(&self.context.unrestricted(), identifiers).await?;
        Ok(letters.iter().map(|letter| letter.letter.0).collect())
    }

    async fn copies_of(
        &self,
        people: &[OneId],
        identifiers: &[IdentifierHash],
    ) -> Result<Vec<RemainingCopy>> {
        let context = &self.context.unrestricted();
        let channels = delivery::erasure::recipients(context, people).await?;
        let channels = channels.into_iter().map(|(name, people)| RemainingCopy {
            kind: CopyKind::Channel,
            name,
            people,
        });
        let mut definitions = lookup::definitions_quoting(context, identifiers).await?;
        let positions = ingest::erasure::positions_naming(context, identifiers);
        definitions.extend(positions.iter().map(|name| format!("position {name}")));
        let definitions = definitions.into_iter();
        let definitions = definitions.map(|name| RemainingCopy::new(CopyKind::Definition, name));
        let keeps_versions = context.store.keeps_versions();
        let versions =
            keeps_versions.then(|| RemainingCopy::new(CopyKind::BucketVersions, String::new()));
        Ok(channels.chain(definitions).chain(versions).collect())
    }

    async fn set_search(&self, people: &[&Person]) -> Result<SetSearch> {
        let aliases = people.iter().flat_map(|person| {
            let oneids = person.merged.iter().chain([&person.oneid]);
            oneids.map(|oneid| (*oneid, person.oneid))
        });
        delivery::erasure::set_search(&self.context.unrestricted(), aliases.collect()).await
    }

    async fn mention_search(&self, people: &[&Person]) -> MentionSearch {
        super::mentions::mention_search(self.context.unrestricted(), people).await
    }

    async fn unreachable_channels(&self, index: LogIndex) -> Result<Vec<String>> {
        let sets = delivery::erasure::unreachable(&self.context.unrestricted(), index).await?;
        let channels = BTreeSet::from_iter(sets.iter().map(|set| set.channel.to_string()));
        Ok(channels.into_iter().collect())
    }

    async fn hide(&self, hide: Hide, request: RequestId) -> Result<LogIndex> {
        super::hide::hide(&self.context.unrestricted(), hide, request).await
    }

    fn hidden_at(&self, request: &RequestId) -> Option<LogIndex> {
        match self.context.catalog().requests.get(request)? {
            (_, Outcome::People(changed)) => Some(changed.index),
            _ => None,
        }
    }

    async fn suppressed(&self, identifier: &str) -> Result<(Vec<IdentifierHash>, bool)> {
        let PersonName::Identifier(kind, raw) = PersonName::parse(identifier)? else {
            let message = "only identifiers are suppressed: use type:value, not a OneID";
            return Err(Error::new(ErrorKind::Invalid, message));
        };
        let identity = IdentityService::new(self.context.clone());
        let forms = identity.forms(&kind, &raw)?;
        let hashes = Vec::from_iter(forms.iter().map(|form| form.hash));
        let map = lookup::current_map(&self.context).await?;
        let is_suppressed = hashes.iter().any(|hash| map.suppression(*hash).is_some());
        Ok((hashes, is_suppressed))
    }

    async fn lift(&self, forms: Vec<IdentifierHash>, request: RequestId) -> Result<LogIndex> {
        erase::lift_suppression(&self.context.unrestricted(), forms, request).await
    }

    fn exports_with_snapshots_before(&self, index: LogIndex) -> Result<Vec<String>> {
        tagma_exports::exports_with_snapshots_before(&self.context.catalog(), index)
    }

    async fn sync_erasure_log(&self) -> Result<()> {
        erasure_log::sync(&self.context.unrestricted()).await?;
        archive::sync_refusals(&self.context).await
    }

    async fn cancel_run(&self, job: JobId) -> Result<()> {
        let runs = TagRunService::new(self.context.unrestricted());
        runs.cancel(job).await.map(drop)
    }

    async fn purge(&self, step: Step, input: StepInput) -> Result<PurgeProgress> {
        let context = &self.context.unrestricted();
        let through = input.through;
        let grace_max = if input.is_requested {
            REQUESTED_GRACE_MAX
        } else {
            GRACE_MAX
        };
        let grace = grace_max.min(context.state::<PrivacyState>().deadline() / 20);
        let is_out_of_time = input.is_out_of_time;
        let purge = match step {
            Step::Ingestion => ingest::erasure::purge(context, through).boxed(),
            Step::Lists => {
                lookup::redact_earlier_definitions(context).await?;
                list_purge::purge(context, through).boxed()
            }
            Step::Deliveries => {
                if !tagma_exports::purge(self, through, is_out_of_time).await? {
                    return Ok(PurgeProgress::default());
                }
                delivery::erasure::purge(context, through, is_out_of_time).boxed()
            }
            Step::Shards => storage::purge_shards(context, through).boxed(),
            Step::Tags => tag::purge::purge(context, through).boxed(),
            Step::Identity => erase::purge(context, through).boxed(),
            Step::Garbage => storage::collect_garbage(context, through, grace).boxed(),
            Step::Log => log_purge::purge(context, through).boxed(),
            Step::History | Step::Receipts => unreachable!("the driver carries out {step:?}"),
        };
        purge.await
    }
}
