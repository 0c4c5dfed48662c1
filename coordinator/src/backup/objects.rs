//! The objects that the manifest of a tag run references.

use std::collections::BTreeSet;

use bytes::Bytes;
use tagma_core::{catalog::codec, job::TagManifest};
use tagma_store::{ObjectKind, decode_single};

use crate::error::{Error, Result};

/// The keys of the packs that the tag manifest `key` references, ascending.
///
/// # Errors
/// Corrupt if the object is corrupt or is not a tag manifest; Incompatible for a newer format.
pub fn packs(object: Bytes, key: &str) -> Result<BTreeSet<String>> {
    let (_, bytes) = decode_single(ObjectKind::TagManifest, object, key)?;
    let manifest: TagManifest =
        codec::decode(&bytes, "tag manifest").map_err(|error| Error::wrap(error.kind(), &error))?;
    let sections = manifest.tags.into_iter().flat_map(|tag| tag.shards);
    Ok(sections.map(|section| section.pack).collect())
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        ShardId,
        catalog::SectionRef,
        job::{PackSection, TagInputs, TagManifestEntry, TagStats},
        schema::TagKind,
    };
    use tagma_store::{Nonce, encode_single};

    use super::*;
    use crate::testing::Alone;

    fn entry(tag: &str, packs: &[&str]) -> TagManifestEntry {
        let shards = (1..).zip(packs).map(|(shard, pack)| PackSection {
            shard: ShardId::new(shard).expect("a shard"),
            pack: (*pack).to_owned(),
            section: SectionRef {
                offset: 64,
                length: 1,
                crc32c: 0,
            },
            moments: None,
        });
        TagManifestEntry {
            name: Alone::name(tag),
            kind: TagKind::Bool,
            stats: TagStats::default(),
            population: 0,
            duration_ms: 0,
            shards: shards.collect(),
            live: None,
            recipe: None,
            model: Vec::new(),
            inputs: TagInputs::default(),
        }
    }

    #[test]
    fn packs_of_all_tags_of_a_run_are_named_once() {
        let tags = vec![entry("a", &["p/1", "p/2"]), entry("b", &["p/1", "p/3"])];
        let manifest = codec::encode(&TagManifest { tags });
        let object = encode_single(ObjectKind::TagManifest, Nonce::random(), &manifest);
        let named = packs(object.clone(), "m").expect("a manifest");
        assert_eq!(Vec::from_iter(named), ["p/1", "p/2", "p/3"]);
        assert!(packs(object.slice(1..), "m").is_err());
    }
}
