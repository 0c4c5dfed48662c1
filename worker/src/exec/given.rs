//! Tags whose values took everybody: computed by whoever runs the job, kept here for the people of
//! one shard.

use std::sync::Arc;

use tagma_core::job::GivenTag;
use tagma_core::{AsOf, OneId, Value};
use tagma_engine::section::SectionBuilder;
use tagma_sql::tables::EnginePeople;
use tagma_sql::{ShardAt, TagSpec, from_ipc, take_tag};
use tagma_store::{ObjectKind, Store, decode_single};

use super::error::Result;
use super::run_tags::{Computed, Error};
use super::snapshot::Snapshot;

/// The section of a tag out of the rows that lie in the store for this shard.
///
/// # Errors
/// See [`super::Error`]: values are checked as those that the shard computes.
pub(super) async fn by_given(
    store: &Store,
    snapshot: &Snapshot,
    (spec, given): (&TagSpec, &GivenTag),
    as_of: AsOf,
) -> Result<Computed> {
    let own = given
        .rows
        .iter()
        .filter(|(shard, _)| *shard == snapshot.shard);
    let mut rows = Vec::new();
    for (_, key) in own {
        let object = store.read(key).await.map_err(Error::Store)?;
        let (_, bytes) = decode_single(ObjectKind::TagRows, object, key).map_err(Error::Store)?;
        let batch = from_ipc(bytes).map_err(|source| Error::Given {
            tag: spec.name.clone(),
            source,
        })?;
        rows.push(batch);
    }
    let people = EnginePeople::new(snapshot.state.people.at(snapshot.index)?, Vec::new());
    let shard = ShardAt {
        shard: snapshot.shard,
        as_of,
        tables: Vec::new(),
        people: Arc::new(people),
    };
    let mut builder = SectionBuilder::new(spec.kind, snapshot.state.ordinals);
    let mut misfit = None;
    let mut sink = |person: OneId, value: Value| {
        builder.push(person.ordinal(), value).map_err(|error| {
            misfit = Some(error.clone());
            Box::new(error) as Box<dyn std::error::Error + Send + Sync>
        })
    };
    let taken = take_tag(spec, &shard, &rows, &mut sink);
    let tag = spec.name.clone();
    match (taken, misfit) {
        (Ok(_), _) => Ok(Computed {
            section: builder.finish(),
            rules: None,
            live: None,
        }),
        (Err(_), Some(source)) => Err(Error::Values { tag, source }.into()),
        (Err(source), None) => {
            let source = Box::new(source);
            Err(Error::Tag { tag, source }.into())
        }
    }
}
