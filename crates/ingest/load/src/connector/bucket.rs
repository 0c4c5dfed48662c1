//! A bucket prefix as a connector's source.
//!
//! Each object is an ordinary load, and the table's loads are the position: an object is new until
//! a load has its URL and size. So objects can arrive in any order of keys. One that was modified
//! since it was seen is fetched again, and its content decides.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde::Deserialize;
use tagma_client::{Failure, Progress, thousands};
use tagma_core::{
    Message,
    catalog::{Catalog, LoadInfo},
    message,
    schema::{Name, NextFile, TableSchema},
};
use tagma_proto::pb::ingest::v1::Load;
use tagma_store::{BucketOptions, BucketUrl, Credentials, Patience};

use super::{
    ConnectorDocument, ConnectorEnvironment, ConnectorJob, ConnectorState, ResetRequest,
    RunRequest, Totals,
    environment::{invalid_setting, rejected_setting, secret},
    job::state_after,
    kind::{
        ConnectorKind, SettingInfo,
        SettingType::{Choice, Flag, List, Secret, Text},
        Trigger, deserialize,
    },
    source::{Deletions, RunMemory, Source, SourceFuture},
};
use crate::{
    Delimiter, Format, LoadEvent, LoadMode, LoadOptions, LoadOutcome, NamedFile, Replacement,
    load_named, parse_encoding,
    read::source::{Copies, FoundObjects, list_objects},
    send::staged::content_digest,
    table::next_file::replaces_part,
};

/// The limits of the objects that are downloaded and loaded together.
const PARTS_MAX: usize = 1_000;
const PARTS_BYTES_MAX: u64 = 1 << 30;

/// When objects that need no more work were modified, by URL and size.
pub(super) type SeenObjects = BTreeMap<(String, u64), i64>;

pub(super) static KIND: ConnectorKind = ConnectorKind {
    name: "bucket",
    trigger: Trigger::Schedule("*/5 * * * *"),
    created_table: None,
    settings: &[
        SettingInfo::new("url", Text)
            .required()
            .example("s3://BUCKET/PREFIX/, oss://…, cos://…"),
        SettingInfo::new("access_key_id", Secret).required(),
        SettingInfo::new("secret_access_key", Secret).required(),
        SettingInfo::new("region", Text),
        SettingInfo::new("endpoint", Text),
        SettingInfo::new("path_style", Flag),
        SettingInfo::new("format", Choice(&["csv", "ndjson", "parquet"])).advanced(),
        SettingInfo::new("encoding", Text).advanced(),
        SettingInfo::new("delimiter", Text).advanced(),
        SettingInfo::new("sheet", Text).advanced(),
        SettingInfo::new("replace", Flag).advanced(),
        SettingInfo::new("exclude", List).advanced(),
    ],
    parse: deserialize::<BucketSource>,
};

/// The settings under `bucket`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct BucketSource {
    pub(super) url: String,
    access_key_id: String,
    secret_access_key: String,
    region: Option<String>,
    endpoint: Option<String>,
    path_style: bool,
    format: Option<String>,
    encoding: Option<String>,
    delimiter: Option<String>,
    sheet: Option<String>,
    exclude: Vec<String>,
    pub(super) replace: bool,
}

impl Source for BucketSource {
    fn check(&self, table: &Name, environment: &dyn ConnectorEnvironment) -> Result<(), Failure> {
        self.options(table, environment).map(drop)
    }

    fn deletions(&self, table: &TableSchema, _request: &RunRequest) -> Result<Deletions, Failure> {
        if self.replace || replaces_part(table) {
            return Ok(Deletions::Rows);
        }
        Ok(Deletions::None)
    }

    fn location(&self) -> &str {
        &self.url
    }

    fn position_name(&self, _document: &ConnectorDocument) -> String {
        self.url.clone()
    }

    fn committed(&self, document: &ConnectorDocument, catalog: &Catalog, _name: &str) -> Totals {
        self.totals(catalog, &document.table)
    }

    fn read<'a>(
        &'a self,
        job: &'a ConnectorJob,
        memory: &'a mut RunMemory,
        request: &'a RunRequest,
    ) -> SourceFuture<'a, Vec<Message>> {
        Box::pin(async move {
            job.destination()?;
            self.run(job, memory.of(), request).await
        })
    }

    fn reposition<'a>(
        &'a self,
        _job: &'a ConnectorJob,
        _table: &'a TableSchema,
        request: &'a ResetRequest,
    ) -> SourceFuture<'a, RunRequest> {
        Box::pin(async move {
            Ok(RunRequest {
                reloads_after: Some(self.reset_url(request.position.as_deref())?),
                ..RunRequest::default()
            })
        })
    }
}

impl BucketSource {
    pub(super) fn options(
        &self,
        table: &Name,
        environment: &dyn ConnectorEnvironment,
    ) -> Result<LoadOptions, Failure> {
        let mut options = LoadOptions::new(table.clone());
        options.bucket = self.access(environment)?;
        options.format = match self.format.as_deref() {
            None => None,
            Some("csv") => Some(Format::Text),
            Some("ndjson") => Some(Format::Json),
            Some("parquet") => Some(Format::Parquet),
            Some(_) => return Err(invalid_setting("format", "expected csv, ndjson or parquet")),
        };
        let encoding = self.encoding.as_deref().map(parse_encoding).transpose();
        options.text.encoding = encoding.map_err(|error| invalid_setting("encoding", error))?;
        let delimiter = self
            .delimiter
            .as_deref()
            .map(str::parse::<Delimiter>)
            .transpose();
        options.text.delimiter = delimiter.map_err(|error| invalid_setting("delimiter", error))?;
        options.finds_duplicates = true;
        options.sheet = self.sheet.clone();
        options.exclude = self.exclude.clone();
        Ok(options)
    }

    /// The connector's own keys are required: it never gets the server's credentials.
    fn access(&self, environment: &dyn ConnectorEnvironment) -> Result<BucketOptions, Failure> {
        let url = self.url.parse::<BucketUrl>();
        let url = url.map_err(|error| invalid_setting("url", error))?;
        // The region becomes part of a host name.
        let is_label = |text: &String| text.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-');
        if !self
            .region
            .as_ref()
            .map_or(self.endpoint.is_some(), is_label)
        {
            let rule = "a bucket needs an `endpoint`, or a `region` of letters, digits and hyphens";
            return Err(Failure::invalid(rule));
        }
        let subdomain = (!self.path_style).then_some(url.bucket.as_str());
        let endpoint = self.endpoint.as_ref();
        let endpoint = endpoint
            .map(|url| environment.check_endpoint(url, subdomain))
            .transpose();
        let key = |key, reference| secret(environment, key, Some(reference));
        Ok(BucketOptions {
            endpoint: endpoint.map_err(|problem| rejected_setting("endpoint", problem))?,
            region: self.region.clone(),
            path_style: self.path_style,
            allow_http: true,
            credentials: Credentials::Keys {
                id: key("access_key_id", &self.access_key_id)?.unwrap_or_default(),
                secret: key("secret_access_key", &self.secret_access_key)?.unwrap_or_default(),
            },
            patience: Patience {
                retries: 2,
                retry_for: Duration::from_secs(5),
                ..Patience::default()
            },
            ..BucketOptions::default()
        })
    }

    /// Loads the new objects in the order of their keys, and returns warnings. An invalid object
    /// does not hold up the rest. `seen` also has objects that leave no load, such as copies.
    pub(super) async fn run(
        &self,
        job: &ConnectorJob,
        seen: &mut SeenObjects,
        request: &RunRequest,
    ) -> Result<Vec<Message>, Failure> {
        let mut options = self.options(&job.document.table, job.environment.as_ref())?;
        options.holds_missing_columns = job.is_only_writer();
        options.appends = has_complete_lists(&job.host.catalog(), &job.document.table);
        options.allow_deletions = request.allows_deletions;
        let mut found = list_objects(&self.url, &options.bucket, options.format.is_some()).await?;
        found.objects.retain(|(_, bytes)| *bytes > 0);
        found.reject_lake_objects().await?;
        if self.replace {
            let allow_deletions = request.allows_deletions;
            options.mode = LoadMode::Replace { allow_deletions };
            let newest = found
                .objects
                .iter()
                .max_by_key(|(key, _)| found.modified[key]);
            found.objects = Vec::from_iter(newest.cloned());
        }
        let loads = TableLoads::of(job, self.prefix()).await?;
        let identity = |(key, bytes): &(String, u64)| (format!("{}/{key}", found.root), *bytes);
        let mut new = Vec::new();
        for object in &found.objects {
            let (identity, modified) = (identity(object), found.modified[&object.0]);
            let is_reset = (request.reloads_after.as_ref()).is_some_and(|url| identity.0 > *url);
            let is_modified = job.synced.map_or(self.replace, |at| modified > at);
            let is_new = match (seen.get(&identity), loads.state_of(&identity)) {
                (Some(known), _) => *known != modified,
                (None, None) => true,
                // Repeating a completed replacement would revert what was written since.
                (None, Some(true)) => {
                    is_modified || self.replace && (is_reset || loads.pending.contains(&identity))
                }
                (None, Some(false)) => {
                    is_reset || loads.partial.iter().any(|load| load.file == identity.0)
                }
            };
            if is_new {
                new.push(object);
            } else {
                seen.insert(identity, modified);
            }
        }
        let superseded = loads.superseded(
            &found.root,
            &Vec::from_iter(new.iter().copied().map(identity)),
        );
        let (mut backlog, mut first_error) = (new.len() as u64, superseded.map(replaced));
        let mut warnings = Vec::new();
        job.monitor
            .update(|status| (status.backlog, status.held_deletions) = (Some(backlog), 0));
        let is_restart = self.replace && seen.is_empty() && request.reloads_after.is_none();
        let synced = job.synced.filter(|_| is_restart);
        let catalog = job.host.catalog();
        let table = catalog.table_at(job.document.table.as_str(), catalog.applied);
        let has_parts = table.is_some_and(replaces_part);
        let is_new = BTreeSet::from_iter(new.iter().map(|object| &object.0));
        // The loaded parts of an export must be named too, or a late one would replace them.
        let is_loaded = |one| has_parts && loads.state_of(&identity(one)) == Some(true);
        let listed = Vec::from_iter(
            found
                .objects
                .iter()
                .filter(|one| is_new.contains(&one.0) || is_loaded(*one)),
        );
        for objects in commands(&found, &listed, has_parts) {
            let added = objects.iter().filter(|one| is_new.contains(&one.0)).count();
            if added == 0 {
                continue;
            }
            let first = objects[0];
            // An earlier job has seen this dump. If it was a copy, it left no load of its own.
            let was_seen = synced.is_some_and(|at| found.modified[&first.0] <= at);
            match load_objects(job, &options, &found, objects, &loads, was_seen).await {
                Err(error) if state_after(&error) == ConnectorState::Retrying => return Err(error),
                Err(error) => first_error = first_error.or(Some(reworded(&error))),
                Ok(outcome) => {
                    if !report(job, &identity(first).0, &outcome, &mut warnings) {
                        seen.extend(
                            objects
                                .iter()
                                .map(|one| (identity(one), found.modified[&one.0])),
                        );
                    }
                    backlog -= added as u64;
                    job.monitor.update(|status| {
                        (status.state, status.backlog) = (ConnectorState::Running, Some(backlog));
                    });
                }
            }
        }
        first_error.map_or(Ok(warnings), Err)
    }

    /// What the URLs of all its objects start with.
    fn prefix(&self) -> &str {
        self.url.split(['*', '?', '[']).next().unwrap_or_default()
    }

    /// The URL after which a reset to `position` starts.
    pub(super) fn reset_url(&self, position: Option<&str>) -> Result<String, Failure> {
        let root = Vec::from_iter(self.url.split('/').take(3)).join("/") + "/";
        match position {
            Some(url) if !url.starts_with(&root) => Err(Failure::invalid(format!(
                "invalid position `{url}`: expected the URL of an object, which starts with {root}"
            ))),
            url => Ok(url.unwrap_or_default().to_owned()),
        }
    }

    pub(super) fn totals(&self, catalog: &Catalog, table: &Name) -> Totals {
        let prefix = format!("{}/", self.url.trim_end_matches('/'));
        let pattern = glob::Pattern::new(&self.url).unwrap_or_default();
        let mut totals = Totals::default();
        for (id, load) in catalog.loads_of(table) {
            if (load.file.starts_with(&prefix) || pattern.matches(&load.file))
                && let Some(producer) = catalog.producers.get(&id)
            {
                totals.add(producer);
                totals.position.clone_from(&load.file);
            }
        }
        totals
    }
}

/// The loads of a connector's table.
#[derive(Default)]
struct TableLoads {
    /// For the URL and size of each complete load: false if all such loads were undone.
    is_loaded: BTreeMap<(String, u64), bool>,
    /// The URL and size of each complete load since the table's last replacement. If it is a dump,
    /// its own replacement was held or interrupted.
    pending: BTreeSet<(String, u64)>,
    /// The incomplete loads that have rows.
    partial: Vec<Load>,
    /// The content digests of the table's last replacement and of the source's last complete load,
    /// unless that one is pending.
    last_dumps: BTreeSet<String>,
    /// The summary of the old loads, which are no longer listed.
    summary: Option<LoadInfo>,
}

impl TableLoads {
    /// The entry of `is_loaded` for a URL and size, or true if such a load was folded.
    fn state_of(&self, object: &(String, u64)) -> Option<bool> {
        match &self.summary {
            Some(summary) if summary.has_folded_file(&object.0, object.1) => Some(true),
            _ => self.is_loaded.get(object).copied(),
        }
    }

    /// An incomplete load of an earlier version of the same size, whose rows stay beside those of
    /// a complete load. `new` are the objects that are about to be loaded.
    fn superseded(&self, root: &str, new: &[(String, u64)]) -> Option<&Load> {
        self.partial.iter().find(|load| {
            let own = (load.file.clone(), load.file_bytes);
            load.file.starts_with(root) && self.state_of(&own) == Some(true) && !new.contains(&own)
        })
    }

    async fn of(job: &ConnectorJob, prefix: &str) -> Result<Self, Failure> {
        let listed = crate::table_loads(&job.connection, &job.document.table);
        let catalog = job.host.catalog();
        let replacement = catalog.last_replacement(&job.document.table);
        let replaced_at = replacement.map_or(0, |(index, _)| index.0);
        let mut loads = Self::default();
        let mut last = (0, None);
        for load in listed.await?.loads {
            let is_of_deleted_table = (1..=job.generation.0).contains(&load.undone_log_index);
            if is_of_deleted_table {
                continue;
            }
            let is_live = load.undone_log_index == 0;
            let is_pending = load.finished && is_live && load.last_log_index > replaced_at;
            if is_pending {
                loads.pending.insert((load.file.clone(), load.file_bytes));
            }
            if replacement.is_some_and(|(_, own)| own.loads.iter().any(|id| id.0 == load.producer))
            {
                loads.last_dumps.insert(load.content.clone());
            }
            if load.finished && load.file.starts_with(prefix) && load.producer > last.0 {
                last = (load.producer, Some((load.content.clone(), is_pending)));
            }
            if is_live && load.finished && load.awaits_cover {
                // Loading its object again completes the replacement.
                continue;
            }
            if load.finished {
                *loads
                    .is_loaded
                    .entry((load.file, load.file_bytes))
                    .or_default() |= is_live;
            } else if is_live && load.rows > 0 {
                loads.partial.push(load);
            }
        }
        // Read after the list, so that it has the loads that were folded meanwhile.
        let latest = job.host.catalog();
        let summary = latest.load_summary(&job.document.table);
        loads.summary = summary.map(|(_, summary)| summary.clone());
        match last.1 {
            // The newest object may be that dump, which must still be completed.
            Some((content, true)) => loads.last_dumps.retain(|known| *known != content),
            Some((content, false)) => loads.last_dumps.extend([content]),
            None => {}
        }
        Ok(loads)
    }
}

/// Adds the warnings of an object's load, and returns whether its replacement is held.
fn report(
    job: &ConnectorJob,
    url: &str,
    outcome: &LoadOutcome,
    warnings: &mut Vec<Message>,
) -> bool {
    for reason in outcome
        .loads
        .iter()
        .filter_map(|load| load.duplicates_unchecked.as_ref())
    {
        warnings.push(message!(
            "object_not_compared",
            "`{url}` was not checked for rows that the table already has: {reason}",
            url,
            reason
        ));
    }
    warnings.extend(outcome.replacement.iter().filter_map(Replacement::warning));
    for warning in &outcome.warnings {
        let warning = Message::from(warning);
        if warnings.iter().all(|known| known.text != warning.text) {
            warnings.push(warning);
        }
    }
    let detected = outcome.loads.iter().flat_map(|load| &load.detected);
    let doubts = detected.filter_map(|decision| crate::read::notation::warning_in(decision));
    warnings
        .extend(doubts.map(|doubt| message!("object_doubtful", "`{url}`: {doubt}", url, doubt)));
    let Some(replacement) = &outcome.replacement else {
        return false;
    };
    let Some(reason) = &replacement.held else {
        return false;
    };
    warnings.push(message!(
        "object_deletions_held",
        "`{url}` was loaded, but {rows} rows that it lacks were not deleted: {reason}. Confirm \
         with `tagma connector run {name} --allow-deletions`",
        url,
        rows = thousands(replacement.deleted),
        reason,
        name = job.document.name
    ));
    (job.monitor).update(|status| status.held_deletions = replacement.deleted);
    true
}

/// Names the connector's setting instead of the flag of `tagma load`.
fn reworded(failure: &Failure) -> Failure {
    let message = failure.to_string();
    let message = message.replace("--exclude ", "the connector's `exclude` for ");
    let message = message.replace("load it with --rename", "use `tagma load` with --rename");
    Failure::local(failure.kind(), message)
}

/// Divides `objects` into those that are loaded together. Unless the table `has_parts`, each is
/// loaded alone.
fn commands<'a, 'o>(
    found: &FoundObjects,
    objects: &'a [&'o (String, u64)],
    has_parts: bool,
) -> Vec<&'a [&'o (String, u64)]> {
    let mut count = 1;
    let mut bytes = 0;
    let together = objects.chunk_by(|one, next| {
        count += 1;
        bytes += one.1;
        let joins = has_parts
            && count <= PARTS_MAX
            && bytes + next.1 <= PARTS_BYTES_MAX
            && found.were_written_together(&one.0, &next.0);
        if !joins {
            count = 1;
            bytes = 0;
        }
        joins
    });
    together.collect()
}

/// Loads objects as the files of one command. If it `was_seen`, a single object with the content of
/// one of the last dumps is not loaded.
async fn load_objects(
    job: &ConnectorJob,
    options: &LoadOptions,
    found: &FoundObjects,
    objects: &[&(String, u64)],
    loads: &TableLoads,
    was_seen: bool,
) -> Result<LoadOutcome, Failure> {
    let mut copies = Copies::default();
    let mut files = Vec::new();
    let mut is_known = false;
    for (key, bytes) in objects {
        let url = format!("{}/{key}", found.root);
        let mut partial = loads.partial.iter().filter(|load| load.file == url);
        is_known |=
            loads.state_of(&(url.clone(), *bytes)).is_some() || partial.clone().next().is_some();
        if let Some(load) = partial.find(|load| load.file_bytes != *bytes) {
            return Err(replaced(load));
        }
        let copy = copies
            .fetch(&found.store, key, *bytes, &Progress::hidden())
            .await;
        files.push(NamedFile {
            content: copy.map_err(|error| error.into_failure(&url))?,
            name: url.into(),
        });
    }
    if was_seen && !is_known && !loads.last_dumps.is_empty() {
        let content = content_digest(&job.session(), &files[0], options).await?;
        if content.is_some_and(|content| loads.last_dumps.contains(&content)) {
            return Ok(LoadOutcome::default());
        }
    }
    let mut ignore = |_: LoadEvent<'_>| {};
    let outcome = load_named(&job.session(), &files, options, &mut ignore).await?;
    if let Some(held) = outcome.range.as_ref().filter(|one| !one.held.is_empty()) {
        return Err(Failure::invalid(format!(
            "{}. Confirm with `tagma connector run {} --allow-deletions`, or remove the object",
            held.message, job.document.name
        )));
    }
    Ok(outcome)
}

/// Such a table's objects only add rows, unless the connector has the `replace` setting.
fn has_complete_lists(catalog: &Catalog, table: &Name) -> bool {
    let table = catalog.table_at(table.as_str(), catalog.applied);
    table.is_some_and(|table| table.next_file == Some(NextFile::Complete))
}

fn replaced(partial: &Load) -> Failure {
    Failure::invalid(format!(
        "`{}` was replaced while it was being loaded: run `tagma load undo {}`",
        partial.file, partial.producer
    ))
}
