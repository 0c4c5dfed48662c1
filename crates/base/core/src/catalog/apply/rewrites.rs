//! Swaps in rewritten tag values and lists, and redacts the errors of tag runs after an erasure.

use super::super::{
    command::PublishedTag,
    objects::ObjectRef,
    outcome::Outcome,
    rewrites::ObjectReplacement,
    state::{Catalog, FailureReason, Job, JobId, RunEnd},
    static_list::KeptList,
};
use crate::{error::ErrorKind, message};

/// The message that replaces an error text which may quote a value of an erased person.
pub(super) fn redacted_text(level: u32) -> String {
    message!(
        "redacted_by_erasure",
        "the details were removed because people have been erased since: run the tag again"
    )
    .to_stored(level)
}

impl FailureReason {
    /// Removes the people and tag values that this reason may quote.
    pub(super) fn redact(&mut self, level: u32) {
        match self {
            Self::Error(text) => *text = redacted_text(level),
            // Only the tests that have examples quote values.
            Self::Tests(tests) => {
                for test in tests.iter_mut().filter(|test| !test.examples.is_empty()) {
                    test.found = redacted_text(level);
                    test.examples.clear();
                }
            }
            Self::Input(_) | Self::Overtaken(_) => {}
        }
    }
}

impl Catalog {
    /// Redacts the errors of past tag runs, and marks the open runs so that theirs will be too.
    pub(in crate::catalog) fn redact_tag_errors(&mut self) {
        let level = self.level;
        let failed = self.tags.iter().filter(|(_, tag)| !tag.failures.is_empty());
        for (name, mut tag) in Vec::from_iter(failed.map(|(n, t)| (n.clone(), t.clone()))) {
            for failure in tag.failures.iter_mut() {
                failure.reason.redact(level);
            }
            self.tags.insert(name, tag);
        }
        for run in self.ended_runs.iter_mut() {
            if let RunEnd::Failed(text) = &mut run.end {
                *text = redacted_text(level);
            }
        }
        for (_, text) in self.failed_jobs.iter_mut() {
            *text = redacted_text(level);
        }
        self.mark_open_runs(&|job| job.spans_erasure = true);
    }

    pub(super) fn replace_objects(&mut self, replacement: &ObjectReplacement) -> Outcome {
        match replacement {
            ObjectReplacement::TagManifest {
                job,
                old,
                new,
                tags,
            } => self.replace_manifest(*job, old, new, tags),
            ObjectReplacement::ListEntries {
                old,
                new,
                identifiers,
                people,
            } => self.replace_entries(old, new, *identifiers, *people),
            ObjectReplacement::Definitions {
                segments,
                templates,
            } => {
                let floor = self.oldest_kept();
                for (from, new) in segments {
                    if let Some(history) = self.segments.get_mut(&new.name) {
                        history.replace_unreadable(floor, *from, new);
                    }
                }
                for (from, new) in templates {
                    if let Some(history) = self.templates.get_mut(&new.name) {
                        history.replace_unreadable(floor, *from, new);
                    }
                }
                Outcome::Done
            }
            ObjectReplacement::ExpiredVersions(versions) => {
                self.drop_unused_versions(versions);
                Outcome::Done
            }
        }
    }

    /// Replaces the manifest `old` in the retained versions of `tags`. Rollbacks and skipped tags
    /// copy a manifest when they are applied, so later ones get the new manifest too.
    fn replace_manifest(
        &mut self,
        job: JobId,
        old: &str,
        new: &ObjectRef,
        tags: &[PublishedTag],
    ) -> Outcome {
        if !self.jobs.get(&job).is_some_and(Job::is_rewrite) {
            return Outcome::refused(ErrorKind::Conflict, format!("job {} is not running", job.0));
        }
        self.jobs.remove(&job);
        let mut replaced = None;
        for tag in tags {
            let versions = self.tags.get_mut(&tag.name).into_iter();
            let versions = versions.flat_map(|state| state.versions.iter_mut());
            for version in versions.filter(|version| version.manifest.key == old) {
                replaced = Some(version.stored_by());
                (version.manifest, version.rows) = (new.clone(), tag.rows);
            }
        }
        self.mark_open_runs(&|job| job.replaced_jobs.extend(replaced));
        Outcome::Done
    }

    fn replace_entries(
        &mut self,
        old: &str,
        new: &ObjectRef,
        identifiers: u64,
        people: u64,
    ) -> Outcome {
        let is_old = |list: &KeptList| list.entries.key == old;
        let mut lists = self.lists.iter();
        let Some((name, history)) = lists.find(|(_, history)| history.values().any(is_old)) else {
            let message = format!("no list has the entries {old} any more");
            return Outcome::refused(ErrorKind::Conflict, message);
        };
        let history = history.map(|list| {
            let mut list = list.clone();
            if is_old(&list) {
                (list.entries, list.identifiers, list.people) = (new.clone(), identifiers, people);
            }
            list
        });
        let name = name.clone();
        self.lists.insert(name, history);
        self.drop_objects([old.to_owned()]);
        Outcome::Done
    }

    fn mark_open_runs(&mut self, mark: &dyn Fn(&mut Job)) {
        for (number, mut job) in self.jobs.clone() {
            mark(&mut job);
            self.jobs.insert(number, job);
        }
    }
}
