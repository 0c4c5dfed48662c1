//! The settings under `webhook`, and the kind's implementations of [`Source`] and [`Receiver`].

use std::collections::BTreeMap;

use futures::future;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use tagma_client::Failure;
use tagma_core::{
    Message,
    business_event::BusinessEvent,
    message,
    schema::{ColumnType, Name, TableKind, TableSchema},
    time::Zone,
};

use super::{fields::is_path, proposal, rows, signature};
use crate::connector::{
    ConnectorDocument, ConnectorEnvironment, ConnectorJob, InboundRequest, MappingProposal,
    RunRequest,
    environment::{invalid_setting, secret},
    inbound::{Receiver, retryable},
    kind::{
        ConnectorKind, SettingInfo,
        SettingType::{self, Choice, Flag, List, Secret, Text},
        Trigger, deserialize,
    },
    source::{Deletions, RunMemory, Source, SourceFuture},
};
use crate::preset::{Preset, WebhookDefaults};

/// The header of GitHub and Gitea, which many other senders have adopted.
const SIGNATURE_HEADER: &str = "X-Hub-Signature-256";

pub(in crate::connector) static KIND: ConnectorKind = ConnectorKind {
    name: "webhook",
    trigger: Trigger::Requests,
    created_table: None,
    settings: &[
        SettingInfo::new("preset", Choice(&["woocommerce", "shopify"])),
        SettingInfo::new("secret", Secret).required(),
        SettingInfo::new("signature_header", Text).example(SIGNATURE_HEADER),
        SettingInfo::new("records", Text)
            .advanced()
            .example("data.orders"),
        SettingInfo::new("columns", SettingType::Map)
            .advanced()
            .example("email: billing.email"),
        SettingInfo::new("event", Text)
            .advanced()
            .example("$.action, header:X-Topic"),
        SettingInfo::new("event_time", Text).advanced(),
        SettingInfo::new("events", List).advanced(),
        SettingInfo::new("delete_events", List).advanced(),
        SettingInfo::new("restores", Flag).advanced(),
    ],
    parse: deserialize::<WebhookSource>,
};

/// The settings under `webhook`. Those that are absent come from the preset.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct WebhookSource {
    preset: Option<String>,
    secret: Option<String>,
    signature_header: Option<String>,
    pub(super) records: Option<String>,
    columns: BTreeMap<Name, String>,
    event: Option<String>,
    event_time: Option<String>,
    events: Option<Vec<String>>,
    delete_events: Option<Vec<String>>,
    restores: Option<bool>,
}

/// What a record means for its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Write,
    Delete,
    Ignore,
}

impl WebhookSource {
    pub(super) fn preset(&self) -> Option<&'static Preset> {
        Preset::named(self.preset.as_deref()?)
    }

    fn defaults(&self) -> Option<&'static WebhookDefaults> {
        self.preset()?.webhook.as_ref()
    }

    /// The path of a column's value. By default, it is the column's name.
    pub(super) fn path<'a>(&'a self, column: &'a Name) -> &'a str {
        let known = self.defaults().and_then(|one| one.columns.get(column));
        let path = self.columns.get(column).or(known);
        path.map_or(column.as_str(), String::as_str)
    }

    pub(super) fn event_path(&self) -> Option<&str> {
        let known = self.defaults().and_then(|one| one.event.as_deref());
        self.event.as_deref().or(known)
    }

    pub(super) fn event_time_path(&self) -> Option<&str> {
        let known = self.defaults().and_then(|one| one.event_time.as_deref());
        self.event_time.as_deref().or(known)
    }

    pub(super) fn change(&self, event: &str) -> Change {
        // `None` if neither the settings nor the preset have the list.
        let has = |own: Option<&[String]>, known: Option<&[String]>| {
            let list = own.or(known)?;
            Some(list.iter().any(|name| name == event))
        };
        let deletions = self.defaults().and_then(|one| one.delete_events.as_deref());
        let writes = self.defaults().and_then(|one| one.events.as_deref());
        if has(self.delete_events.as_deref(), deletions) == Some(true) {
            Change::Delete
        } else if has(self.events.as_deref(), writes) == Some(false) {
            Change::Ignore
        } else {
            Change::Write
        }
    }

    pub(super) fn restores(&self) -> bool {
        let known = self.defaults().is_some_and(|preset| preset.restores);
        self.restores.unwrap_or(known)
    }

    fn deletes(&self) -> bool {
        let own = self.delete_events.as_ref();
        own.map_or(self.preset.is_some(), |events| !events.is_empty())
    }

    fn read_secret(&self, environment: &dyn ConnectorEnvironment) -> Result<String, Failure> {
        let value = secret(environment, "secret", self.secret.as_ref())?;
        value.ok_or_else(|| invalid_setting("secret", "a value is required"))
    }

    /// Returns a warning if the order of arrival decides.
    fn check_table(&self, table: &TableSchema) -> Result<Option<Message>, Failure> {
        if table.kind == TableKind::Events || table.derivation.is_some() {
            return Err(Failure::invalid(message!(
                "webhook_needs_key",
                "senders repeat requests, so table `{table}` must be of kind keyed, reference or \
                 attributes",
                table = table.name
            )));
        }
        if let Some(column) = self.columns.keys().find(|column| !table.accepts(column)) {
            let problem = format!("table `{}` has no column `{column}`", table.name);
            return Err(invalid_setting("columns", problem));
        }
        let Some(version) = rows::version_column(table) else {
            return Ok(Some(message!(
                "webhook_without_version",
                "table `{table}` has no version, so a late request replaces a newer one",
                table = table.name
            )));
        };
        if self.event_time.is_some() && version.column_type != ColumnType::Timestamp {
            let rule = "the table's version must be a timestamp";
            return Err(invalid_setting("event_time", rule));
        }
        let ranks_deletions = version.column_type == ColumnType::Timestamp
            || (version.column_type == ColumnType::Int && !self.restores());
        if self.deletes() && !ranks_deletions {
            let rule = "the table's version must be a timestamp or, without `restores`, an int";
            return Err(invalid_setting("delete_events", rule));
        }
        Ok(None)
    }
}

impl Source for WebhookSource {
    fn check(&self, _table: &Name, environment: &dyn ConnectorEnvironment) -> Result<(), Failure> {
        if self.preset.is_some() && self.defaults().is_none() {
            return Err(invalid_setting("preset", "expected woocommerce or shopify"));
        }
        if self.event_path().is_none() && (self.events.is_some() || self.deletes()) {
            return Err(invalid_setting(
                "event",
                "`events` and `delete_events` require it",
            ));
        }
        let columns = self.columns.values().map(|path| ("columns", path));
        let event = self.event.iter().map(|path| ("event", path));
        let time = self.event_time.iter().map(|path| ("event_time", path));
        let records = self.records.iter().map(|path| ("records", path));
        let mut paths = columns.chain(event).chain(time).chain(records);
        if let Some((key, path)) = paths.find(|(_, path)| !is_path(path)) {
            let problem = format!("`{path}` is not a path, such as `billing.email` or `items.0`");
            return Err(invalid_setting(key, problem));
        }
        self.read_secret(environment).map(drop)
    }

    fn deletions(&self, table: &TableSchema, _request: &RunRequest) -> Result<Deletions, Failure> {
        self.check_table(table).map(|_| Deletions::None)
    }

    fn location(&self) -> &str {
        self.preset.as_deref().unwrap_or("webhook")
    }

    fn position_name(&self, document: &ConnectorDocument) -> String {
        format!("webhook/{}/{}", document.name, document.table)
    }

    fn receiver(&self) -> Option<&dyn Receiver> {
        Some(self)
    }

    fn read<'a>(
        &'a self,
        job: &'a ConnectorJob,
        _memory: &'a mut RunMemory,
        _request: &'a RunRequest,
    ) -> SourceFuture<'a, Vec<Message>> {
        let secret = self.read_secret(job.environment.as_ref());
        let checked = secret.and_then(|_| self.check_table(job.destination()?));
        Box::pin(future::ready(checked.map(Vec::from_iter)))
    }
}

impl Receiver for WebhookSource {
    fn is_ping(&self, request: &InboundRequest) -> bool {
        let start = self.defaults().and_then(|preset| preset.ping.as_deref());
        let number = start.and_then(|start| request.body.strip_prefix(start.as_bytes()));
        number.is_some_and(|number| number.iter().all(u8::is_ascii_digit))
    }

    fn verify(
        &self,
        request: &InboundRequest,
        environment: &dyn ConnectorEnvironment,
    ) -> Result<(), Failure> {
        let secret = self.read_secret(environment).map_err(retryable)?;
        let known = self
            .defaults()
            .and_then(|one| one.signature_header.as_deref());
        let header = self.signature_header.as_deref().or(known);
        let header = header.unwrap_or(SIGNATURE_HEADER);
        let given = request.header(header).unwrap_or_default();
        if signature::is_valid(&secret, &request.body, given) {
            return Ok(());
        }
        Err(Failure::invalid(message!(
            "webhook_signature",
            "the signature is missing or wrong: the header `{header}` must have the HMAC-SHA256 of \
             the body, in hexadecimal or Base64",
            header
        )))
    }

    fn rows(
        &self,
        request: &InboundRequest,
        table: &TableSchema,
        zone: Zone,
    ) -> Result<Vec<String>, Failure> {
        // The table can have changed since the connector was saved.
        self.check_table(table).map_err(retryable)?;
        rows::convert(self, request, table, zone)
    }

    fn propose(
        &self,
        settings: Map<String, Json>,
        name: &Name,
        existing: Option<&TableSchema>,
        purchase: Option<&BusinessEvent>,
        sample: &str,
    ) -> Result<MappingProposal, Failure> {
        let Some(preset) = self.preset() else {
            return proposal::propose(self, settings, name, existing, sample);
        };
        let tables = match existing {
            Some(_) => String::new(),
            None => preset.documents(name, purchase)?,
        };
        Ok(MappingProposal { tables, settings })
    }
}
