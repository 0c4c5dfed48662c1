//! Rebuilds a shard's section whose rows are lost, with only the people whom the batch created.
//!
//! Those people are known from the identity layer, which has a section and a checksum of its own.

use tagma_core::{
    ErrorKind, ShardId,
    catalog::{CreatedPeople, Instead, JournalRef},
    journal::{PeopleMoves, SectionParts, encode_section},
};
use tagma_identity::{ForestChange, Layer};

use super::JournalCache;
use crate::error::{Error, Result};

/// The sections of `shards` in a batch, without rows.
///
/// # Errors
/// Conflict if the entry does more than add rows; Corrupt if its identity layer is lost too.
pub(crate) async fn without_rows(
    journal: &JournalCache,
    entry: &JournalRef,
    shards: &[ShardId],
) -> Result<Vec<Instead>> {
    if !entry.brings_rows_only {
        let message = "the entry cannot be skipped because it does more than add rows: restore a \
                       backup, or copy the entry's object back from a backup";
        return Err(Error::new(ErrorKind::Conflict, message));
    }
    let layer = match &entry.identity {
        Some(part) => {
            let bytes = journal.section(entry, part).await?;
            Some(Layer::decode(&bytes).map_err(|error| Error::wrap(error.kind(), &error))?)
        }
        None => None,
    };
    let of = |shard: &ShardId| {
        let parts = layer.as_ref().map(|layer| people_of(layer, *shard));
        (*shard, encode_section(&parts.unwrap_or_default()))
    };
    Ok(shards.iter().map(of).collect())
}

/// A section without rows, which lists the people of `shard` whom a batch creates or merges away.
fn people_of(layer: &Layer, shard: ShardId) -> SectionParts {
    let mut people = layer.people().iter().filter(|one| one.shard() == shard);
    let created = people.next().map(|first| CreatedPeople {
        shard,
        first: first.ordinal(),
        count: 1 + people.count() as u32,
    });
    // A batch only applies the merges of people whom it has created itself.
    let absorbed = layer.changes().iter().filter_map(|change| match change {
        ForestChange::Landed { loser } if loser.shard() == shard => Some(loser.ordinal()),
        _ => None,
    });
    SectionParts {
        created,
        people: PeopleMoves {
            absorbed: absorbed.collect(),
            ..PeopleMoves::default()
        },
        ..SectionParts::default()
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::OneId;
    use tagma_identity::LayerBuilder;

    use super::*;

    #[test]
    fn people_of_the_shard_stay_and_those_merged_away_at_once_do_not() {
        let shard = |number| ShardId::new(number).expect("a shard");
        let mut layer = LayerBuilder::new(2, 8);
        for (number, ordinal) in [(1, 4), (2, 4), (1, 5), (2, 5), (1, 6)] {
            layer.create(OneId::new(shard(number), ordinal));
        }
        let loser = OneId::new(shard(1), 5);
        layer.change(ForestChange::Landed { loser });
        let layer = layer.finish().expect("a layer");
        let (first, second) = (people_of(&layer, shard(1)), people_of(&layer, shard(2)));
        let created = |parts: &SectionParts| parts.created.map(|made| (made.first, made.count));
        assert_eq!(
            (created(&first), created(&second)),
            (Some((4, 3)), Some((4, 2)))
        );
        assert_eq!(first.people.absorbed, [5]);
        assert_eq!(second.people, PeopleMoves::default());
        assert_eq!(created(&people_of(&layer, shard(3))), None);
    }
}
