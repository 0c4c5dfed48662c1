//! WeCom and Official Accounts as sources. The server has their clients, and runs them.

use std::sync::Arc;

use serde_json::{Map, Value as Json};
use tagma_client::Failure;
use tagma_core::{
    Message,
    schema::{Name, TableSchema},
};

use super::{
    ConnectorDocument, ConnectorEnvironment, ConnectorJob, RunRequest,
    environment::{invalid_setting, secret},
    kind::{
        ConnectorKind, SettingInfo,
        SettingType::{Secret, Text},
        Trigger, unknown_key,
    },
    source::{Deletions, RunMemory, Source, SourceFuture},
};

/// A listing makes a call for every 100 contacts, so it runs once a day.
const DAILY: Trigger = Trigger::Schedule("0 3 * * *");

pub(super) static WECOM: ConnectorKind = ConnectorKind {
    name: "wecom",
    trigger: DAILY,
    created_table: Some("wecom_friends"),
    settings: &account_settings("corp_id"),
    parse,
};

pub(super) static OFFICIAL_ACCOUNT: ConnectorKind = ConnectorKind {
    name: "official_account",
    trigger: DAILY,
    created_table: Some("followers"),
    settings: &account_settings("app_id"),
    parse,
};

/// `tagma_channels::contact_source` reads these, and validates their values.
const fn account_settings(id: &'static str) -> [SettingInfo; 8] {
    [
        SettingInfo::new(id, Text).required(),
        SettingInfo::new("secret", Secret).required(),
        SettingInfo::new("callback_token", Secret),
        SettingInfo::new("callback_key", Secret),
        SettingInfo::new("forward_url", Text).example("https://…"),
        SettingInfo::new("exclude_tags", Text).advanced(),
        SettingInfo::new("endpoint", Text).advanced(),
        SettingInfo::new("timeout_ms", Text).advanced(),
    ]
}

#[derive(Debug)]
struct AccountSource {
    kind: &'static ConnectorKind,
    settings: Map<String, Json>,
}

fn parse(kind: &'static ConnectorKind, settings: Json) -> Result<Arc<dyn Source>, Failure> {
    let settings = serde_json::from_value::<Map<String, Json>>(settings);
    let settings = settings.map_err(|error| invalid_setting(kind.name, error))?;
    let known = Vec::from_iter(kind.settings.iter().map(|one| one.name));
    if let Some(key) = settings.keys().find(|key| !known.contains(&key.as_str())) {
        return Err(invalid_setting(kind.name, unknown_key(key, &known)));
    }
    Ok(Arc::new(AccountSource { kind, settings }))
}

impl Source for AccountSource {
    fn check(&self, _table: &Name, environment: &dyn ConnectorEnvironment) -> Result<(), Failure> {
        for key in self.kind.secret_settings() {
            if let Some(Json::String(reference)) = self.settings.get(key) {
                secret(environment, key, Some(reference))?;
            }
        }
        Ok(())
    }

    fn deletions(&self, _table: &TableSchema, _request: &RunRequest) -> Result<Deletions, Failure> {
        Ok(Deletions::Rows)
    }

    fn location(&self) -> &str {
        let id = self.settings.get("corp_id").or(self.settings.get("app_id"));
        id.and_then(Json::as_str).unwrap_or_default()
    }

    fn position_name(&self, document: &ConnectorDocument) -> String {
        format!("contacts/{}/{}", self.location(), document.table)
    }

    fn read<'a>(
        &'a self,
        job: &'a ConnectorJob,
        _memory: &'a mut RunMemory,
        request: &'a RunRequest,
    ) -> SourceFuture<'a, Vec<Message>> {
        Box::pin(async move {
            let run = job
                .host
                .sync_contacts(&job.document, request.allows_deletions);
            let run = run.await?;
            job.monitor
                .update(|status| status.held_deletions = run.held_deletions);
            Ok(run.warnings)
        })
    }
}
