//! Decides from an object's key whether garbage collection must keep it.
//!
//! An object is **dead** once nothing references it and nothing can in the future. That is
//! permanent, so even an outdated catalog decides safely. An unrecognized key is always kept.
//!
//! | key | dead when |
//! | --- | --- |
//! | `journal/{term}/{chain}-…` | no entry references it, and its term or chain number has passed |
//! | `identity/{index}-{nonce}/…` | the current checkpoint is no older, and does not use it |
//! | `tag/{job}/…` | the job is closed, and no retained version or open run uses its values |
//! | `list/{term}/…` | no static list references it, and the term is over or a list dropped it |
//! | `delivery/{term}/…` | no record references it, and the term is over or a record dropped it |
//! | `keys/{revision}-…` | no record references it, and key files were published since then |
//! | `backup/{number}/…` | the backup has ended |
//!
//! Shards delete their own objects, so this module always keeps those.

use std::collections::BTreeSet;

use super::{
    history::History,
    state::{Catalog, JobId},
};
use crate::{
    id::{LogIndex, Term},
    known_bug,
};

/// The objects that a catalog needs, indexed for lookup by key.
#[derive(Debug)]
pub struct Needed<'a> {
    catalog: &'a Catalog,
    term: Term,
    /// The keys of the objects that the journal, static lists and records reference.
    named: BTreeSet<&'a str>,
    /// The keys of objects that a record or a list has dropped. Another may still reference them.
    dropped: BTreeSet<&'a str>,
    /// The jobs whose objects a retained tag version or an open run uses. They are compared by
    /// number, because a run's packs and manifests pad the number in their keys differently.
    runs: BTreeSet<u64>,
}

impl<'a> Needed<'a> {
    /// `catalog` must have applied the first entry of `term`, so that no proposal from an earlier
    /// term can still be committed.
    pub fn new(catalog: &'a Catalog, term: Term) -> Self {
        let journal = catalog.journal.values();
        let journal = journal.map(|entry| entry.object.key.as_str());
        let lists = catalog.lists.values().flat_map(History::iter);
        let lists = lists.filter_map(|(_, list)| Some(list?.entries.key.as_str()));
        let versions = catalog.tags.values().flat_map(|tag| &tag.versions);
        let replaced = catalog.jobs.values().flat_map(|job| &job.replaced_jobs);
        let runs = versions.map(|version| version.stored_by());
        let records = catalog.records.values().flat_map(|record| &record.objects);
        let records = records.map(|object| object.key.as_str());
        let dropped = catalog.dropped_objects.iter();
        Self {
            catalog,
            term,
            named: journal.chain(lists).chain(records).collect(),
            dropped: dropped.map(|(_, key)| key.as_str()).collect(),
            runs: runs.chain(replaced.copied()).map(|job| job.0).collect(),
        }
    }

    /// Whether the object may be read, now or later.
    pub fn is_needed(&self, key: &str) -> bool {
        let mut parts = key.split('/');
        match (parts.next(), parts.next()) {
            (Some("journal"), Some(term)) => {
                // The log accepts each chain number once, so no later entry can reference the
                // object.
                let chain = parts
                    .next()
                    .and_then(|name| number(name.split_once('-')?.0));
                let is_over = number(term).is_some_and(|term| term < self.term.0)
                    || chain.is_some_and(|chain| chain <= self.catalog.chain)
                    || known_bug("bug.deletes_what_is_under_way");
                !is_over || self.named.contains(key)
            }
            (Some("delivery" | "list"), Some(term)) => {
                let is_over = number(term).is_some_and(|term| term < self.term.0);
                self.named.contains(key) || !(is_over || self.dropped.contains(key))
            }
            (Some("identity"), Some(name)) => self.is_checkpoint_needed(key, name),
            (Some("keys"), Some(name)) => {
                let expected = name.split_once('-').and_then(|(start, _)| number(start));
                let current = self.catalog.keys_revision().unwrap_or_default();
                self.named.contains(key) || expected.is_none_or(|expected| expected >= current.0)
            }
            (Some("tag"), Some(job)) => self.is_job_needed(job),
            (Some("backup"), Some(backup)) => self.is_backup_needed(backup),
            _ => true,
        }
    }

    fn is_checkpoint_needed(&self, key: &str, name: &str) -> bool {
        let index = name.split_once('-').and_then(|(index, _)| number(index));
        match (&self.catalog.checkpoint, index) {
            (Some(stands), Some(index)) => index > stands.index.0 || stands.reads(folder(key)),
            _ => true,
        }
    }

    fn is_job_needed(&self, job: &str) -> bool {
        let Some(job) = number(job) else {
            return true;
        };
        let is_open = self.catalog.jobs.contains_key(&JobId(job));
        is_open || job > self.catalog.applied.0 || self.runs.contains(&job)
    }

    fn is_backup_needed(&self, backup: &str) -> bool {
        number(backup).is_none_or(|backup| {
            let is_open = self.catalog.backups.contains_key(&LogIndex(backup));
            is_open || backup > self.catalog.applied.0
        })
    }
}

/// The first two `/`-separated parts of an object key.
fn folder(key: &str) -> &str {
    let end = key.match_indices('/').nth(1);
    end.map_or(key, |(at, _)| &key[..at])
}

fn number(text: &str) -> Option<u64> {
    let is_plain = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    is_plain.then(|| text.parse().ok()).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        catalog::{CheckpointRef, Job, JournalRef, KeptList, ObjectRef, Published, TagState},
        id::{AsOf, TagVersion},
        schema::{Name, TagDefinition, TagKind},
    };

    fn object(key: &str) -> ObjectRef {
        ObjectRef {
            key: key.to_owned(),
            bytes: 1,
        }
    }

    fn definition() -> TagDefinition {
        let name = Name::new("t").expect("a name");
        TagDefinition::new(name, TagKind::Bool, "")
    }

    fn catalog() -> Catalog {
        let mut catalog = Catalog {
            applied: LogIndex(50),
            checkpoint: Some(CheckpointRef {
                object: object("identity/00000000000000000020-b/checkpoint"),
                index: LogIndex(20),
                older: vec!["identity/00000000000000000011-c".to_owned()],
            }),
            ..Catalog::default()
        };
        catalog.journal.insert(
            LogIndex(40),
            JournalRef {
                object: object("journal/0000000000000003/00000000000000000009-n"),
                nonce: [0; 16],
                sections: Vec::new(),
                identity: None,
                stamp: 0,
                brings_rows_only: true,
            },
        );
        let mut list = History::default();
        let kept = KeptList {
            entries: object("list/0000000000000003/kept"),
            identifiers: 1,
            people: 0,
            changed: 0,
            frozen: None,
            creator: None,
        };
        list.set(LogIndex(42), Some(kept));
        catalog.lists.insert(definition().name, list);
        let open = Job {
            index: LogIndex(45),
            as_of: AsOf(0),
            tags: Vec::new(),
            is_due: false,
            opened: 0,
            spans_erasure: false,
            replaced_jobs: BTreeSet::new(),
            past_day: None,
        };
        catalog.jobs.insert(JobId(45), open);
        let mut tag = TagState::default();
        tag.versions.push_back(Published {
            version: TagVersion(1),
            index: LogIndex(31),
            source_index: LogIndex(30),
            as_of: AsOf(0),
            manifest: object("tag/00000000000000000030/manifest-n"),
            definition: definition(),
            rows: 1,
            rolled_back_to: None,
            reused: None,
            live: None,
            model_inputs: Vec::new(),
            past_day: None,
        });
        catalog.tags.insert(definition().name, tag);
        catalog.backups.insert(LogIndex(47), 0);
        catalog
    }

    #[test]
    fn what_something_names_or_may_still_name_is_needed() {
        let catalog = catalog();
        let needed = Needed::new(&catalog, Term(4));
        for key in [
            "journal/0000000000000003/00000000000000000009-n",
            "journal/0000000000000004/00000000000000000011-under-way",
            "journal/0000000000000005/00000000000000000011-later",
            "list/0000000000000003/kept",
            "list/0000000000000004/under-way",
            "identity/00000000000000000020-b/checkpoint",
            "identity/00000000000000000020-b/forward-1",
            "identity/00000000000000000011-c/forward-1",
            "identity/00000000000000000021-c/forward-1",
            "tag/00000000000000000030/manifest-n",
            "tag/00000000000000000030/00001-1-pack",
            "tag/30/00001-1-pack",
            "tag/45/00001-1-pack",
            "tag/00000000000000000045/00001-1-pack",
            "tag/00000000000000000051/00001-1-pack",
            "shard/00001/1/run-x",
            "journal",
            "journal/x/y",
            "journal/+3/y",
            "identity/x/y",
            "identity/7/y",
            "tag//x",
            "tag/-1/x",
            "tag/99999999999999999999999/x",
            "backup/00000000000000000047/catalog-n",
            "backup/00000000000000000051/catalog-n",
            "backup/x/y",
            "keys/00000000000000000000-uploading",
            "probe/1",
            "",
        ] {
            assert!(needed.is_needed(key), "{key}");
        }
    }

    #[cfg(feature = "failpoints")]
    #[test]
    fn known_bug_what_is_under_way_deleted_is_found() {
        let test = what_something_names_or_may_still_name_is_needed;
        known_bug::is_found("bug.deletes_what_is_under_way", test);
    }

    #[test]
    fn a_truncated_journal_object_is_dead_while_its_term_continues() {
        let catalog = Catalog {
            chain: 9,
            ..catalog()
        };
        let needed = Needed::new(&catalog, Term(3));
        for (name, is_needed) in [
            ("00000000000000000008-truncated", false),
            ("00000000000000000009-rejected", false),
            ("00000000000000000009-n", true),
            ("00000000000000000010-uncommitted", true),
            ("8", true),
            ("x-y", true),
        ] {
            let key = format!("journal/0000000000000003/{name}");
            assert_eq!(needed.is_needed(&key), is_needed, "{key}");
        }
    }

    #[test]
    fn what_nothing_can_ever_name_is_dead() {
        let catalog = catalog();
        let needed = Needed::new(&catalog, Term(4));
        for key in [
            "journal/0000000000000003/00000000000000000008-trimmed",
            "journal/0000000000000002/00000000000000000009-n",
            "list/0000000000000003/replaced",
            "identity/00000000000000000019-a/checkpoint",
            "identity/00000000000000000020-lost/forward-1",
            "tag/00000000000000000029/manifest-n",
            "tag/00000000000000000044/00001-1-pack",
            "tag/44/00001-1-pack",
            "backup/00000000000000000046/catalog-n",
        ] {
            assert!(!needed.is_needed(key), "{key}");
        }
        let none = Catalog::default();
        let needed = Needed::new(&none, Term(4));
        assert!(needed.is_needed("identity/00000000000000000019-a/checkpoint"));
    }
}
