//! Opens, publishes and fails tag runs. A run is published at most once.

use std::collections::{BTreeMap, BTreeSet};

use super::super::{
    command::{FailedTag, JobEnd, PublishTags},
    outcome::{Outcome, Refusal},
    state::{Catalog, EndedRun, FailureReason, Job, JobId, Published, RunEnd, TagFailure},
    tag_days::{PastDay, VersionDay, backfill_number},
    tag_lives::VersionsInUse,
};
use super::rewrites::redacted_text;
use crate::{
    Message,
    error::ErrorKind,
    id::{AsOf, LogIndex, TagVersion},
    known_bug,
    limits::{ENDED_RUN_TAGS_MAX, ENDED_RUNS_MAX, TAG_FAILURES_MAX},
    message,
    schema::{Name, OnMissing, TagDefinition},
    segment::print,
    tag_checks::held,
};

/// The maximum number of failed runs that are remembered.
const FAILED_JOBS_MAX: usize = 256;

impl Catalog {
    pub(super) fn open_job(
        &mut self,
        index: LogIndex,
        tags: &[Name],
        as_of: i64,
        past_day: Option<PastDay>,
    ) -> Outcome {
        let definitions: Result<Vec<TagDefinition>, Refusal> = tags
            .iter()
            .map(|name| self.current_tag(name).cloned())
            .collect();
        match definitions {
            Ok(tags) => {
                self.jobs.insert(
                    JobId(index.0),
                    Job {
                        index,
                        as_of: AsOf(as_of),
                        tags,
                        is_due: false,
                        opened: self.stamp,
                        spans_erasure: false,
                        replaced_jobs: BTreeSet::new(),
                        past_day,
                    },
                );
                Outcome::Job(JobId(index.0))
            }
            Err(refusal) => Outcome::Refused(refusal),
        }
    }

    pub(super) fn publish(&mut self, index: LogIndex, publish: &PublishTags) -> Outcome {
        let Some(job) = self.jobs.get(&publish.job).cloned() else {
            let message = format!("job {} is not running", publish.job.0);
            return Outcome::refused(ErrorKind::Conflict, message);
        };
        let missing = job.tags.iter().find(|tag| !publish.names(&tag.name));
        if let Some(tag) = missing {
            let message = format!("job {} has no result for tag `{}`", publish.job.0, tag.name);
            return Outcome::refused(ErrorKind::Invalid, message);
        }
        // Skip tags that were deleted during the run: new tags may have their names by now.
        let tags = job.tags.iter();
        let tags = tags.filter(|tag| self.is_same_tag_since(&tag.name, job.index));
        let tags: Vec<&TagDefinition> = tags.collect();
        let is_new = |name: &Name| self.version_at(name.as_str(), job.index).is_none();
        let mut skipped = tags
            .iter()
            .filter(|tag| publish.skipped.contains(&tag.name));
        if let Some(tag) = skipped.find(|tag| is_new(&tag.name)) {
            let message = format!("tag `{}` has no version and cannot be skipped", tag.name);
            return Outcome::refused(ErrorKind::Invalid, message);
        }
        // At feature level 0, reject the whole run as older versions do: all coordinators must
        // agree.
        let is_overtaken = |tag: &&TagDefinition| self.overtaken_by(tag, &job).is_some();
        if self.level == 0
            && let Some(tag) = tags.iter().copied().find(is_overtaken)
        {
            let message = format!(
                "the version of tag `{}` has changed since the run started",
                tag.name
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        let mut failed = self.not_taken(&job, &tags, publish);
        if job.spans_erasure {
            let reasons = failed.iter_mut().map(|failed| &mut failed.reason);
            reasons.for_each(|reason| reason.redact(self.level));
        }
        if !known_bug("bug.publishes_twice") {
            self.jobs.remove(&publish.job);
        }
        self.end_due(publish.job, &job.tags);
        let not_taken = u32::try_from(failed.len()).unwrap_or(u32::MAX);
        self.remember_run(index, (publish.job, &job), RunEnd::Published { not_taken });
        let in_use = self.versions_in_use();
        let mut versions = Vec::new();
        for definition in tags {
            if let Some(failed) = failed.iter().find(|f| f.name == definition.name) {
                self.add_failure(index, &job, definition, &failed.reason);
                continue;
            }
            let published = self.new_version(index, &job, definition, publish);
            versions.push(self.add_version(published, &in_use));
        }
        Outcome::Published(versions)
    }

    /// The version that a run publishes for a tag, without its number.
    fn new_version(
        &self,
        index: LogIndex,
        job: &Job,
        definition: &TagDefinition,
        publish: &PublishTags,
    ) -> Published {
        let name = &definition.name;
        let shared = self.version_at(name.as_str(), job.index);
        let shared = shared.filter(|_| publish.skipped.contains(name));
        let computed = publish.tags.iter().find(|tag| tag.name == *name);
        let model_inputs = shared.map(|old| &old.model_inputs);
        let model_inputs = model_inputs.or(publish.model_inputs.get(name));
        Published {
            version: TagVersion(0),
            index,
            source_index: job.index,
            as_of: job.as_of,
            manifest: shared
                .map_or(&publish.manifest, |old| &old.manifest)
                .clone(),
            definition: definition.clone(),
            rows: shared.map_or(computed.map_or(0, |tag| tag.rows), |old| old.rows),
            rolled_back_to: None,
            reused: shared.map(Published::for_reuse),
            live: publish.live.get(name).cloned(),
            model_inputs: model_inputs.cloned().unwrap_or_default(),
            past_day: job.past_day.map(|day| VersionDay {
                day,
                is_backfill: self.is_backfill(job, definition),
            }),
        }
    }

    /// The tags of a run that are not published: those that the run reports as
    /// failed, `keep_last` tags that got a newer version during the run, and tags computed from the
    /// latter.
    fn not_taken(
        &self,
        job: &Job,
        tags: &[&TagDefinition],
        publish: &PublishTags,
    ) -> Vec<FailedTag> {
        let mut failed = publish.failed.clone();
        failed.retain(|failed| tags.iter().any(|tag| tag.name == failed.name));
        let is_given_up = |name: &Name| publish.failed.iter().any(|failed| failed.name == *name);
        let mut overtaken = BTreeMap::new();
        let mut good = BTreeSet::new();
        for tag in tags.iter().filter(|tag| !is_given_up(&tag.name)) {
            match self.overtaken_by(tag, job) {
                Some(version) => {
                    overtaken.insert(tag.name.clone(), version);
                }
                None => {
                    good.insert(tag.name.clone());
                }
            }
        }
        let held = held(&good, &publish.reads, |input| overtaken.contains_key(input));
        let overtaken = overtaken.into_iter();
        let overtaken = overtaken.map(|(name, version)| (name, FailureReason::Overtaken(version)));
        let held = held.into_iter();
        let held = held.map(|(name, input)| (name, FailureReason::Input(input)));
        failed.extend(
            overtaken
                .chain(held)
                .map(|(name, reason)| FailedTag { name, reason }),
        );
        failed
    }

    /// The newest version of a `keep_last` tag, if it was published during a run that replaces it.
    fn overtaken_by(&self, tag: &TagDefinition, job: &Job) -> Option<TagVersion> {
        let newest = self.tags.get(&tag.name)?.versions.last()?;
        let is_overtaken = tag.on_missing == OnMissing::KeepLast && newest.index > job.index;
        (is_overtaken && !self.is_backfill(job, tag)).then_some(newest.version)
    }

    pub(super) fn fail_job(
        &mut self,
        index: LogIndex,
        (job, end): (JobId, JobEnd),
        reason: &str,
    ) -> Outcome {
        let Some(open) = self.jobs.remove(&job) else {
            return Outcome::refused(ErrorKind::Conflict, format!("job {} is not running", job.0));
        };
        if open.is_rewrite() {
            return Outcome::Done;
        }
        let redacted = open.spans_erasure.then(|| redacted_text(self.level));
        let reason = redacted.as_deref().unwrap_or(reason);
        let ended = match end {
            JobEnd::Cancelled => RunEnd::Cancelled,
            JobEnd::Lost | JobEnd::Failed => RunEnd::Failed(reason.to_owned()),
        };
        self.remember_run(index, (job, &open), ended);
        let is_given_up = open.is_due && self.is_given_up((job, end), &open.tags);
        // With several tags, it is unknown which one failed, so none gets a failure.
        if let [tag] = open.tags.as_slice()
            && (end == JobEnd::Failed || is_given_up)
            && self.is_same_tag_since(&tag.name, open.index)
        {
            self.add_failure(index, &open, tag, &FailureReason::Error(reason.to_owned()));
        }
        self.failed_jobs.push_back((job, reason.to_owned()));
        if self.failed_jobs.len() > FAILED_JOBS_MAX {
            self.failed_jobs.pop_front();
        }
        Outcome::Done
    }

    pub(super) fn roll_back(
        &mut self,
        index: LogIndex,
        name: &Name,
        version: TagVersion,
    ) -> Outcome {
        let is_wanted = |kept: &&Published| kept.version == version;
        let tag = self.tags.get(name);
        let found = tag.and_then(|tag| tag.versions_at(index).find(is_wanted).cloned());
        let Some(old) = found else {
            let message = message!(
                "unknown_tag_version",
                "tag `{tag}` has no retained version {version}",
                tag = name,
                version
            );
            return Outcome::refused(ErrorKind::NotFound, message);
        };
        if let Some(table) = self.table_outdating(&old) {
            let message = message!(
                "version_outdated",
                "version {version} of tag `{name}` is live, and table `{table}` has been converted \
                 or widened to text since: apply that definition and run the tag instead",
                version,
                name,
                table
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        let again = Published {
            index,
            rolled_back_to: Some(version),
            ..old
        };
        let in_use = self.versions_in_use();
        Outcome::Published(vec![self.add_version(again, &in_use)])
    }

    /// A table whose definition has changed so that a live tag's version can no longer be updated.
    ///
    /// This compares words, and must not use the SQL analyzer: every release has to accept the same
    /// log entries, and the analyzer changes between releases.
    fn table_outdating(&self, version: &Published) -> Option<&Name> {
        let tag = Some(&version.definition).filter(|tag| tag.live)?;
        let mut text = tag.executed_sql().to_owned();
        for expr in self.all_conditions(tag, version.source_index) {
            text.push('\n');
            text.push_str(&print(&expr));
        }
        let text = text.to_lowercase();
        let words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let words: BTreeSet<&str> = words.collect();
        let is_named = |name: &Name| words.contains(name.as_str());
        let indirect = self.tables_behind(&words);
        self.tables.iter().find_map(|(name, history)| {
            let (old, new) = (history.at(version.source_index)?, history.current()?);
            if indirect.contains(name) && old.is_reinterpreted_by(new) {
                return Some(name);
            }
            (is_named(&old.name) && old.outdates_live_reader(new, &is_named)).then_some(name)
        })
    }

    pub(super) fn current_tag(&self, name: &Name) -> Result<&TagDefinition, Refusal> {
        let found = self
            .tags
            .get(name)
            .and_then(|tag| tag.definitions.current());
        found.ok_or_else(|| Refusal::new(ErrorKind::NotFound, Message::unknown("tag", &name)))
    }

    fn remember_run(&mut self, index: LogIndex, (job, run): (JobId, &Job), end: RunEnd) {
        let tags = run.tags.iter().take(ENDED_RUN_TAGS_MAX);
        self.ended_runs.push_back(EndedRun {
            job,
            tags: tags.map(|tag| tag.name.clone()).collect(),
            tag_count: u32::try_from(run.tags.len()).unwrap_or(u32::MAX),
            as_of: run.as_of,
            is_due: run.is_due,
            opened: run.opened,
            ended: self.stamp,
            index,
            end,
        });
        while self.ended_runs.len() > ENDED_RUNS_MAX {
            self.ended_runs.pop_front();
        }
    }

    fn add_failure(
        &mut self,
        index: LogIndex,
        job: &Job,
        failed: &TagDefinition,
        reason: &FailureReason,
    ) {
        let is_backfill = self.is_backfill(job, failed);
        let tag = self.tags.entry(failed.name.clone()).or_default();
        tag.failures.push_back(TagFailure {
            index,
            job: JobId(job.index.0),
            as_of: job.as_of,
            reason: reason.clone(),
            is_backfill,
        });
        while tag.failures.len() > TAG_FAILURES_MAX {
            tag.failures.pop_front();
        }
    }

    fn add_version(&mut self, published: Published, in_use: &VersionsInUse) -> (Name, TagVersion) {
        let name = published.definition.name.clone();
        let floor = self.oldest_kept();
        let tag = self.tags.entry(name.clone()).or_default();
        if let Some(past) = published.past_day.filter(|past| past.is_backfill) {
            let version = backfill_number(past.day.date);
            tag.versions.push_front(Published {
                version,
                ..published
            });
            return (name, version);
        }
        let last = tag.versions_at(published.index).next_back();
        let version = TagVersion(last.map_or(0, |last| last.version.0) + 1);
        tag.versions.push_back(Published {
            version,
            ..published
        });
        tag.forget(floor, in_use.get(&name).map_or(&[], Vec::as_slice));
        (name, version)
    }
}

impl PublishTags {
    /// Whether the result lists `tag` as published, failed or skipped.
    fn names(&self, tag: &Name) -> bool {
        let mut published = self.tags.iter().map(|published| &published.name);
        let mut failed = self.failed.iter().map(|failed| &failed.name);
        self.skipped.contains(tag)
            || published.any(|name| name == tag)
            || failed.any(|name| name == tag)
    }
}
