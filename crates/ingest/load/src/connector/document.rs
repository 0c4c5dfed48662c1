//! The `connector:` document.

use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Map, Value as Json};
use tagma_client::Failure;
use tagma_core::{
    LogIndex,
    catalog::Catalog,
    schedule::Schedule,
    schema::{Name, TableKind, TableSchema},
    time::{self, Zone},
};

use super::{
    ConnectorEnvironment, RunRequest, Totals,
    bucket::BucketSource,
    database::DatabaseSource,
    environment::{SyntaxCheck, invalid_setting, secret},
    kafka::KafkaSource,
};
use crate::table::next_file::replaces_part;

const DOCUMENT_BYTES_MAX: usize = 64 << 10;

/// A valid connector.
#[derive(Debug, Clone)]
pub struct ConnectorDocument {
    /// Its name.
    pub name: Name,
    /// The destination table.
    pub table: Name,
    /// The document as it is stored: as written, apart from the units of some durations.
    pub keys: Map<String, Json>,
    pub(super) source: SourceSettings,
    schedule: Option<String>,
    timezone: Option<String>,
}

#[derive(Debug, Clone)]
pub(super) enum SourceSettings {
    Kafka(KafkaSource),
    Database(DatabaseSource),
    Bucket(BucketSource),
    /// Its kind and settings. The server has the clients of these sources.
    Contacts(&'static str, Map<String, Json>),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TopLevel {
    connector: Name,
    table: Name,
    schedule: Option<String>,
    timezone: Option<String>,
    kafka: Option<Json>,
    database: Option<Json>,
    bucket: Option<Json>,
    wecom: Option<Json>,
    official_account: Option<Json>,
}

impl ConnectorDocument {
    /// The keys of a document besides its name.
    pub const KEYS: [&str; 8] = [
        "table",
        "schedule",
        "timezone",
        "kafka",
        "database",
        "bucket",
        "wecom",
        "official_account",
    ];

    /// Reads and validates a document without using the network or a secret.
    ///
    /// # Errors
    /// Invalid, naming the setting.
    pub fn from_json(json: &str) -> Result<Self, Failure> {
        if json.len() > DOCUMENT_BYTES_MAX {
            return Err(Failure::invalid("a connector must be at most 64 KiB"));
        }
        let keys = serde_json::from_str(json);
        let keys = keys.map_err(|error| Failure::invalid(format!("invalid JSON: {error}")))?;
        let mut document = Self::from_keys(keys)?;
        if let SourceSettings::Database(source) = &document.source {
            source.normalize_durations(&mut document.keys["database"])?;
        }
        match (document.is_continuous(), document.schedule(Zone::UTC)?) {
            (true, Some(_)) => Err(invalid_setting("schedule", "a topic is read continuously")),
            (false, None) => Err(Failure::invalid(
                "the key `schedule` is missing: for example, '*/5 * * * *' is every five minutes",
            )),
            _ => document.check(&SyntaxCheck).map(|()| document),
        }
    }

    /// Reads a document that was validated when it was stored.
    ///
    /// # Errors
    /// Invalid for missing or unknown keys.
    pub fn from_keys(keys: Map<String, Json>) -> Result<Self, Failure> {
        let top: TopLevel = serde_json::from_value(Json::Object(keys.clone()))
            .map_err(|error| Failure::invalid(error.to_string()))?;
        let sources = [
            ("kafka", top.kafka),
            ("database", top.database),
            ("bucket", top.bucket),
            ("wecom", top.wecom),
            ("official_account", top.official_account),
        ];
        let mut sources = sources
            .into_iter()
            .filter_map(|(kind, keys)| Some((kind, keys?)));
        let (Some((kind, own)), None) = (sources.next(), sources.next()) else {
            return Err(Failure::invalid(
                "exactly one of `kafka`, `database`, `bucket`, `wecom` and `official_account` is \
                 required",
            ));
        };
        let source = match kind {
            "kafka" => SourceSettings::Kafka(settings(kind, own)?),
            "database" => SourceSettings::Database(settings(kind, own)?),
            "bucket" => SourceSettings::Bucket(settings(kind, own)?),
            _ => SourceSettings::Contacts(kind, settings(kind, own)?),
        };
        Ok(Self {
            name: top.connector,
            table: top.table,
            keys,
            source,
            schedule: top.schedule,
            timezone: top.timezone,
        })
    }

    /// Checks the source's settings.
    fn check(&self, environment: &dyn ConnectorEnvironment) -> Result<(), Failure> {
        match &self.source {
            SourceSettings::Kafka(source) => source.config(environment).map(drop),
            SourceSettings::Database(source) => source.secrets(environment).map(drop),
            SourceSettings::Bucket(source) => source.options(&self.table, environment).map(drop),
            SourceSettings::Contacts(kind, settings) => Self::secret_settings(kind)
                .iter()
                .try_for_each(|key| match settings.get(*key) {
                    Some(Json::String(text)) => secret(environment, key, Some(text)).map(drop),
                    _ => Ok(()),
                }),
        }
    }

    /// The settings of a `wecom` or `official_account` connector.
    pub fn contact_settings(&self) -> Option<&Map<String, Json>> {
        match &self.source {
            SourceSettings::Contacts(_, settings) => Some(settings),
            _ => None,
        }
    }

    /// The key of its source, such as `kafka`.
    pub fn kind(&self) -> &'static str {
        match &self.source {
            SourceSettings::Kafka(_) => "kafka",
            SourceSettings::Database(_) => "database",
            SourceSettings::Bucket(_) => "bucket",
            SourceSettings::Contacts(kind, _) => kind,
        }
    }

    /// The names of the settings that are secrets, for a `kind` of source.
    pub fn secret_settings(kind: &str) -> &'static [&'static str] {
        match kind {
            "kafka" | "database" => &["password", "tls_ca", "tls_certificate", "tls_key"],
            "bucket" => &["access_key_id", "secret_access_key"],
            "wecom" | "official_account" => &["secret", "callback_token", "callback_key"],
            _ => &[],
        }
    }

    /// Whether it has no schedule.
    pub fn is_continuous(&self) -> bool {
        matches!(self.source, SourceSettings::Kafka(_))
    }

    /// The topic, the URL, or the ID of the account.
    pub fn location(&self) -> &str {
        match &self.source {
            SourceSettings::Kafka(source) => &source.topic,
            SourceSettings::Database(source) => &source.url,
            SourceSettings::Bucket(source) => &source.url,
            SourceSettings::Contacts(_, settings) => {
                let id = settings.get("corp_id").or(settings.get("app_id"));
                id.and_then(Json::as_str).unwrap_or_default()
            }
        }
    }

    /// Whether two connectors continue from the same stored position.
    pub fn shares_position_with(&self, other: &Self) -> bool {
        let name = |one: &Self| one.position_name(LogIndex::ZERO);
        self.table == other.table && name(self) == name(other)
    }

    /// Whether `self` continues from the position of `old`, but with another query or database.
    pub fn changes_source_of(&self, old: &Self) -> bool {
        match (&self.source, &old.source) {
            (SourceSettings::Database(new), SourceSettings::Database(before)) => {
                self.shares_position_with(old) && new.digest() != before.digest()
            }
            _ => false,
        }
    }

    /// Whether it has `compare: never`, which release 0.3.0 cannot read.
    pub fn never_compares(&self) -> bool {
        matches!(&self.source, SourceSettings::Database(source) if source.never_compares())
    }

    /// Checks that its settings, and those of a requested run, suit its `table`.
    ///
    /// # Errors
    /// Invalid, with what to do instead.
    pub fn check_run(&self, table: &TableSchema, request: &RunRequest) -> Result<(), Failure> {
        let kind = table.kind;
        let deletes = match &self.source {
            SourceSettings::Database(source) => {
                request.compares || source.comparisons(Zone::UTC)?.is_some()
            }
            _ if request.compares => {
                return Err(Failure::invalid(
                    "only a database connector can compare its source with the table",
                ));
            }
            SourceSettings::Bucket(source) => source.replace || replaces_part(table),
            SourceSettings::Contacts(..) => true,
            SourceSettings::Kafka(source) if source.envelope.is_some() => kind == TableKind::Events,
            SourceSettings::Kafka(_) => false,
        };
        if deletes && kind == TableKind::Events {
            return Err(comparison_of_events(&self.table));
        }
        // A stream of changes holds the loss of a column's values.
        let has_changes =
            matches!(&self.source, SourceSettings::Kafka(source) if source.envelope.is_some());
        if request.allows_deletions && !deletes && !has_changes {
            return Err(Failure::invalid(
                "there are no deletions to allow: only a comparison or `replace: true` holds any",
            ));
        }
        Ok(())
    }

    /// What it has committed so far.
    pub fn totals(&self, catalog: &Catalog) -> Totals {
        let name = self.position_name(catalog.table_generation(&self.table, catalog.applied));
        match &self.source {
            SourceSettings::Kafka(_) => KafkaSource::totals(catalog, &name, &self.table),
            SourceSettings::Database(_) => {
                let table = catalog.table_at(self.table.as_str(), catalog.applied);
                let is_events = table.is_some_and(|table| table.kind == TableKind::Events);
                DatabaseSource::totals(catalog, &name, &self.name, is_events)
            }
            SourceSettings::Bucket(source) => source.totals(catalog, &self.table),
            SourceSettings::Contacts(..) => {
                let mut totals = Totals::default();
                let producers = catalog.producers.values();
                let own = producers.filter(|one| one.stream_name() == Some(name.as_str()));
                own.for_each(|producer| totals.add(producer));
                totals
            }
        }
    }

    /// The name under which its position is stored. A table that was deleted and created again has
    /// another `generation`, and is filled from the start.
    pub fn position_name(&self, generation: LogIndex) -> String {
        let name = match &self.source {
            SourceSettings::Kafka(source) => source.log_name(),
            SourceSettings::Database(source) => {
                format!("connector/{}/{}/{}", self.name, source.cursor, self.table)
            }
            SourceSettings::Bucket(source) => source.url.clone(),
            SourceSettings::Contacts(..) => format!("contacts/{}/{}", self.location(), self.table),
        };
        match generation.0 {
            0 => name,
            generation => format!("{name}@{generation}"),
        }
    }

    /// The time zone of its schedules.
    pub(super) fn zone(&self, default_zone: Zone) -> Result<Zone, Failure> {
        let zone = self
            .timezone
            .as_deref()
            .map_or(Ok(default_zone), time::zone);
        zone.map_err(|error| invalid_setting("timezone", error))
    }

    /// The schedules of its runs and of its comparisons.
    pub(super) fn schedules(&self, default_zone: Zone) -> Vec<Schedule> {
        let mut all = Vec::from_iter(self.schedule(default_zone).ok().flatten());
        if let (SourceSettings::Database(source), Ok(zone)) =
            (&self.source, self.zone(default_zone))
        {
            all.extend(source.comparisons(zone).ok().flatten());
        }
        all
    }

    fn schedule(&self, default_zone: Zone) -> Result<Option<Schedule>, Failure> {
        let zone = self.zone(default_zone)?;
        let schedule = self.schedule.as_ref().map(|text| Schedule::new(text, zone));
        let schedule = schedule.transpose();
        schedule.map_err(|problem| invalid_setting("schedule", problem))
    }
}

/// The error for making an events table equal to its source.
pub(super) fn comparison_of_events(table: &Name) -> Failure {
    Failure::invalid(format!(
        "`{table}` is an events table, whose rows cannot be replaced or deleted: convert it to \
         kind keyed with `key_scope: table`, or to attributes"
    ))
}

/// Settings are text, but YAML reads an unquoted topic, user name or count as a number.
fn settings<T: DeserializeOwned>(key: &str, mut keys: Json) -> Result<T, Failure> {
    let map = keys.as_object_mut();
    let map = map.ok_or_else(|| invalid_setting(key, "expected a map of settings"))?;
    for value in map.values_mut().filter(|value| value.is_number()) {
        *value = Json::String(value.to_string());
    }
    serde_json::from_value(keys).map_err(|error| invalid_setting(key, error))
}

#[cfg(test)]
mod tests {
    use tagma_core::document::yaml_to_json;

    use super::*;

    const KAFKA: &str = "kafka:\n  brokers: ['127.0.0.1:1']\n  topic: t\n";
    const DATABASE: &str = "schedule: '@daily'\ndatabase:\n  url: mysql://u@127.0.0.1/d\n  \
                            query: orders\n  cursor: id\n";
    const BUCKET: &str = "schedule: '@daily'\nbucket:\n  url: s3://b/p/\n  region: r\n  \
                          access_key_id: env:A\n  secret_access_key: env:B\n";

    fn read(keys: &str) -> Result<ConnectorDocument, Failure> {
        let text = format!("connector: c\ntable: orders\n{keys}");
        ConnectorDocument::from_json(&yaml_to_json(&text, "a.yaml").unwrap())
    }

    #[test]
    fn an_error_names_the_setting_and_never_shows_a_password() {
        for (keys, expected) in [
            (String::new(), "exactly one of"),
            (format!("{KAFKA}schedule: '@daily'"), "`schedule`"),
            (format!("{KAFKA}  username: u"), "`sasl_mechanism`"),
            (format!("{KAFKA}  tls_ca: env:A"), "`tls`"),
            (format!("{KAFKA}  topik: t"), "unknown field `topik`"),
            (format!("{KAFKA}  envelope: avro"), "debezium or canal"),
            (format!("{KAFKA}  source_table: t"), "`envelope`"),
            (KAFKA.replace(":1'", "'"), "`brokers`"),
            (format!("{DATABASE}  password: 864209"), "`password`"),
            (format!("{DATABASE}  delay: soon"), "`delay`"),
            (format!("{DATABASE}  delay: 500ms"), "whole seconds"),
            (format!("{DATABASE}  timeout: 65537s"), "at most 65535"),
            (format!("{DATABASE}  overlap: -5"), "`overlap`"),
            (format!("{DATABASE}  compare: nightly"), "`compare`"),
            (format!("{DATABASE}  missing: drop"), "`delete` or `keep`"),
            (DATABASE.replace("u@", "u:864209@"), "`url`"),
            (DATABASE.replace("@daily", "often"), "`schedule`"),
            (BUCKET.replace("region: r", "region: a/b"), "`region`"),
            (BUCKET.replace("s3://b/p/", "/data"), "`url`"),
        ] {
            let error = read(&keys).unwrap_err().to_string();
            assert!(error.contains(expected), "{keys}: {error}");
            assert!(!error.contains("864209"), "{error}");
        }
    }

    #[test]
    fn only_another_query_or_database_changes_the_source() {
        for (from, to, expected) in [
            ("query: orders", "query: sales", true),
            ("/d\n", "/e\n", true),
            ("/d\n", "/d?connect-timeout=5\n", false),
            ("u@", "v@", false),
            ("cursor: id", "cursor: id\n  overlap: 5", false),
        ] {
            let new = read(&DATABASE.replace(from, to)).unwrap();
            let old = read(DATABASE).unwrap();
            assert_eq!(new.changes_source_of(&old), expected, "{to}");
        }
    }

    #[test]
    fn durations_are_stored_in_units_that_every_release_reads() {
        for (key, text, stored) in [
            ("overlap", "2w", Json::from("14d")),
            ("overlap", "500", Json::from(500)),
            ("overlap", "0", Json::from(0)),
            ("delay", "0", Json::from("0s")),
            ("delay", "2000ms", Json::from("2s")),
            ("timeout", "86400s", Json::from("1d")),
            ("timeout", "60m", Json::from("60m")),
        ] {
            let document = read(&format!("{DATABASE}  {key}: {text}")).unwrap();
            assert_eq!(document.keys["database"][key], stored, "{key}: {text}");
        }
    }

    #[test]
    fn stored_positions_keep_their_names() {
        let name = |keys, generation| read(keys).unwrap().position_name(LogIndex(generation));
        assert_eq!(name(KAFKA, 0), "kafka/main/t");
        assert_eq!(name(DATABASE, 7), "connector/c/id/orders@7");
    }
}
