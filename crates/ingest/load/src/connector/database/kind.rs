//! The kind `database`: the description of its settings, and its implementation of [`Source`].

use serde_json::Value as Json;
use tagma_client::Failure;
use tagma_core::{
    Message,
    catalog::Catalog,
    schedule::Schedule,
    schema::{Name, TableKind, TableSchema},
    time::Zone,
};

use super::settings::DatabaseSource;
use crate::connector::{
    ConnectorDocument, ConnectorEnvironment, ConnectorJob, ResetRequest, RunRequest, Totals,
    kind::{
        ConnectorKind, SettingInfo,
        SettingType::{Choice, Flag, Lines, List, Secret, Text},
        Trigger, deserialize,
    },
    source::{Deletions, RunMemory, Source, SourceFuture},
};

pub(in crate::connector) static KIND: ConnectorKind = ConnectorKind {
    name: "database",
    trigger: Trigger::Schedule("*/5 * * * *"),
    created_table: None,
    settings: &[
        SettingInfo::new("url", Text)
            .required()
            .example("mysql://USER@HOST/DATABASE, postgres://…"),
        SettingInfo::new("password", Secret),
        SettingInfo::new("query", Lines).required(),
        SettingInfo::new("cursor", Text)
            .required()
            .example("updated_at"),
        SettingInfo::new("compare", Text).example("0 3 * * *"),
        SettingInfo::new("delay", Text).advanced().example("10s"),
        SettingInfo::new("overlap", Text)
            .advanced()
            .example("1h, 10000"),
        SettingInfo::new("missing", Choice(&["delete", "keep"])).advanced(),
        SettingInfo::new("exclude", List).advanced(),
        SettingInfo::new("timeout", Text).advanced().example("30m"),
        SettingInfo::new("tls_ca", Secret).advanced(),
        SettingInfo::new("tls_certificate", Secret).advanced(),
        SettingInfo::new("tls_key", Secret).advanced(),
        SettingInfo::new("null_clears", Flag).advanced(),
        SettingInfo::new("resend_changed", Flag).advanced(),
    ],
    parse: deserialize::<DatabaseSource>,
};

impl Source for DatabaseSource {
    fn check(&self, _table: &Name, environment: &dyn ConnectorEnvironment) -> Result<(), Failure> {
        self.secrets(environment).map(drop)
    }

    fn normalize(&self, settings: &mut Json) -> Result<(), Failure> {
        self.normalize_durations(settings)
    }

    fn deletions(&self, _table: &TableSchema, request: &RunRequest) -> Result<Deletions, Failure> {
        if request.compares || self.comparisons(Zone::UTC)?.is_some() {
            return Ok(Deletions::Rows);
        }
        Ok(Deletions::None)
    }

    fn location(&self) -> &str {
        &self.url
    }

    fn position_name(&self, document: &ConnectorDocument) -> String {
        format!(
            "connector/{}/{}/{}",
            document.name, self.cursor, document.table
        )
    }

    fn rows_digest(&self) -> Option<String> {
        Some(self.digest())
    }

    fn committed(&self, document: &ConnectorDocument, catalog: &Catalog, name: &str) -> Totals {
        let table = catalog.table_at(document.table.as_str(), catalog.applied);
        let is_events = table.is_some_and(|table| table.kind == TableKind::Events);
        Self::totals(catalog, name, &document.name, is_events)
    }

    fn can_compare(&self) -> bool {
        true
    }

    fn comparison_schedule(&self, zone: Zone) -> Option<Schedule> {
        self.comparisons(zone).ok().flatten()
    }

    fn read<'a>(
        &'a self,
        job: &'a ConnectorJob,
        memory: &'a mut RunMemory,
        request: &'a RunRequest,
    ) -> SourceFuture<'a, Vec<Message>> {
        Box::pin(async move {
            self.run(job, job.destination()?, memory.of(), request)
                .await
        })
    }

    fn reposition<'a>(
        &'a self,
        job: &'a ConnectorJob,
        table: &'a TableSchema,
        request: &'a ResetRequest,
    ) -> SourceFuture<'a, RunRequest> {
        Box::pin(async move {
            self.reset(job, table, request).await?;
            Ok(RunRequest::default())
        })
    }
}
