//! A bucket prefix as a connector's source.
//!
//! Each object is an ordinary load, and the table's loads are the position: an object is new until
//! a load has its URL and size. So objects can arrive in any order of keys.

use std::{collections::BTreeSet, time::Duration};

use serde::Deserialize;
use tagma_client::{Failure, Progress};
use tagma_core::{catalog::Catalog, schema::Name};
use tagma_proto::pb::ingest::v1::{ListLoadsRequest, Load};
use tagma_store::{BucketOptions, BucketUrl, Credentials, Patience};

use super::{
    ConnectorEnvironment, ConnectorJob, ConnectorState, Totals,
    environment::{invalid_setting, secret},
    job::state_after,
};
use crate::{
    Delimiter, Format, LoadEvent, LoadOptions, NamedFile, load_named, parse_encoding,
    read::source::{Copies, FoundObjects, list_objects},
};

/// URLs and sizes of objects.
pub(super) type ObjectSet = BTreeSet<(String, u64)>;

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
            endpoint: endpoint.map_err(|problem| invalid_setting("endpoint", problem))?,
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
        })
    }

    /// Loads the new objects in the order of their keys. An invalid one does not hold up the rest.
    /// `done` remembers objects that leave no load of their own: empty ones, and copies.
    pub(super) async fn run(
        &self,
        job: &ConnectorJob,
        done: &mut ObjectSet,
    ) -> Result<(), Failure> {
        let options = self.options(&job.document.table, job.environment.as_ref())?;
        let found = list_objects(&self.url, &options.bucket, options.format.is_some()).await?;
        let mut partial = Vec::new();
        for load in job
            .connection
            .list_loads(ListLoadsRequest::default())
            .await?
            .loads
        {
            let is_of_deleted_table = (1..=job.generation.0).contains(&load.undone_log_index);
            if load.table != options.table.as_str() || is_of_deleted_table {
                continue;
            }
            if load.finished {
                done.insert((load.file, load.file_bytes));
            } else if load.undone_log_index == 0 && load.rows > 0 {
                partial.push(load);
            }
        }
        let identity = |(key, bytes): &(String, u64)| (format!("{}/{key}", found.root), *bytes);
        let mut new = found.objects.clone();
        new.retain(|object| object.1 > 0 && !done.contains(&identity(object)));
        // A replacement of the same size shows only once it has a complete load of its own.
        let superseded = partial.iter().find(|load| {
            load.file.starts_with(&found.root)
                && done.contains(&(load.file.clone(), load.file_bytes))
        });
        let (mut backlog, mut first_error) = (new.len() as u64, superseded.map(replaced));
        job.monitor.update(|status| status.backlog = Some(backlog));
        for object in &new {
            match load_object(job, &options, &found, object, &partial).await {
                Err(error) if state_after(&error) == ConnectorState::Retrying => return Err(error),
                Err(error) => first_error = first_error.or(Some(error)),
                Ok(()) => {
                    done.insert(identity(object));
                    backlog -= 1;
                    job.monitor.update(|status| {
                        (status.state, status.backlog) = (ConnectorState::Running, Some(backlog));
                    });
                }
            }
        }
        first_error.map_or(Ok(()), Err)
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

async fn load_object(
    job: &ConnectorJob,
    options: &LoadOptions,
    found: &FoundObjects,
    object: &(String, u64),
    partial: &[Load],
) -> Result<(), Failure> {
    let (key, bytes) = object;
    let url = format!("{}/{key}", found.root);
    if let Some(load) = partial
        .iter()
        .find(|load| load.file == url && load.file_bytes != *bytes)
    {
        return Err(replaced(load));
    }
    let mut copies = Copies::default();
    let copy = copies
        .fetch(&found.store, key, *bytes, &Progress::hidden())
        .await;
    let files = [NamedFile {
        content: copy.map_err(|error| error.into_failure(&url))?,
        name: url.into(),
    }];
    let mut ignore = |_: LoadEvent<'_>| {};
    load_named(&job.session(), &files, options, &mut ignore).await?;
    Ok(())
}

fn replaced(partial: &Load) -> Failure {
    Failure::invalid(format!(
        "`{}` was replaced while it was being loaded: run `tagma load undo {}`",
        partial.file, partial.producer
    ))
}
