//! The settings of a database connector.

use std::time::Duration;

use serde::Deserialize;
use serde_json::Value as Json;
use tagma_client::Failure;
use tagma_core::{
    schedule::Schedule,
    time::{Zone, parse_duration, print_duration, whole_seconds},
};

use crate::{
    connector::{
        ConnectorEnvironment,
        environment::{invalid_setting, rejected_setting, secret},
    },
    read::database::{Address, Overlap, Secrets},
};

/// The settings under `database`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct DatabaseSource {
    pub(crate) url: String,
    pub(super) query: String,
    pub(crate) cursor: String,
    delay: Option<String>,
    timeout: Option<String>,
    overlap: Option<String>,
    compare: Option<String>,
    pub(super) missing: Option<MissingRows>,
    pub(super) exclude: Vec<String>,
    pub(super) null_clears: Option<bool>,
    pub(super) resend_changed: bool,
    password: Option<String>,
    tls_ca: Option<String>,
    tls_certificate: Option<String>,
    tls_key: Option<String>,
}

/// What a comparison does with rows that only the table has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum MissingRows {
    Delete,
    Keep,
}

impl DatabaseSource {
    /// Checks the settings, and reads their secrets.
    pub(crate) fn secrets(
        &self,
        environment: &dyn ConnectorEnvironment,
    ) -> Result<Secrets, Failure> {
        for (key, value) in [
            ("url", &self.url),
            ("query", &self.query),
            ("cursor", &self.cursor),
        ] {
            if value.trim().is_empty() {
                return Err(invalid_setting(key, "a value is required"));
            }
        }
        self.delay()?;
        self.timeout()?;
        self.overlap()?;
        self.comparisons(Zone::UTC)?;
        self.connection_secrets(environment)
    }

    /// Checks the URL and its hosts, and reads the secrets.
    pub(super) fn connection_secrets(
        &self,
        environment: &dyn ConnectorEnvironment,
    ) -> Result<Secrets, Failure> {
        let address = Address::isolated(&self.url, &Secrets::default());
        let address = address.map_err(|error| invalid_setting("url", error))?;
        if address.has_url_password() {
            let rule = "it must not contain a password: set `password` to a secret's reference";
            return Err(invalid_setting("url", rule));
        }
        for (host, port) in address.hosts() {
            let allowed = environment.check_host(host, *port);
            allowed.map_err(|problem| rejected_setting("url", problem))?;
        }
        Ok(Secrets {
            password: secret(environment, "password", self.password.as_ref())?,
            ca: secret(environment, "tls_ca", self.tls_ca.as_ref())?,
            certificate: secret(
                environment,
                "tls_certificate",
                self.tls_certificate.as_ref(),
            )?,
            key: secret(environment, "tls_key", self.tls_key.as_ref())?,
        })
    }

    pub(super) fn delay(&self) -> Result<Duration, Failure> {
        duration("delay", self.delay.as_deref().unwrap_or("10s"))
    }

    pub(super) fn timeout(&self) -> Result<Duration, Failure> {
        duration("timeout", self.timeout.as_deref().unwrap_or("30m"))
    }

    pub(super) fn overlap(&self) -> Result<Overlap, Failure> {
        let Some(text) = self.overlap.as_deref() else {
            return Ok(Overlap::Default);
        };
        if let Ok(rows) = text.parse::<u32>() {
            return Ok(Overlap::Rows(rows.into()));
        }
        let rule = "expected a number of rows, or a duration such as 30m, 2h or 1d";
        match duration("overlap", text).map_err(|_| invalid_setting("overlap", rule))? {
            Duration::ZERO => Ok(Overlap::Rows(0)),
            time => Ok(Overlap::Time(time)),
        }
    }

    /// Rewrites the durations in `keys`, the JSON of these settings, that cannot be stored as they
    /// are. Others stay, so that applying the same document again changes nothing.
    pub(crate) fn normalize_durations(&self, keys: &mut Json) -> Result<(), Failure> {
        // An overlap without a unit is a number of rows.
        let has_unit = |text: &&str| *text != "0" && parse_duration(text).is_ok();
        for (key, text) in [
            ("delay", self.delay.as_deref()),
            ("timeout", self.timeout.as_deref()),
            ("overlap", self.overlap.as_deref().filter(has_unit)),
        ] {
            let Some(text) = text.filter(|text| !is_storable(text)) else {
                continue;
            };
            let stored = print_duration(duration(key, text)?.as_secs());
            if !is_storable(&stored) {
                let rule = "expected at most 65535 whole seconds, minutes, hours or days";
                return Err(invalid_setting(key, rule));
            }
            keys[key] = Json::String(stored);
        }
        Ok(())
    }

    /// Whether comparisons run only on request.
    pub(crate) fn never_compares(&self) -> bool {
        self.compare.as_deref() == Some("never")
    }

    /// Whether comparisons are neither scheduled nor turned off.
    pub(super) fn compares_by_default(&self) -> bool {
        self.compare.is_none()
    }

    /// The schedule of comparisons, if the document has one.
    pub(crate) fn comparisons(&self, zone: Zone) -> Result<Option<Schedule>, Failure> {
        let text = self.compare.as_ref().filter(|_| !self.never_compares());
        let schedule = text.map(|text| Schedule::new(text, zone));
        let schedule = schedule.transpose();
        schedule.map_err(|problem| invalid_setting("compare", problem))
    }

    /// Identifies the rows that a position refers to: the database and the query.
    pub(crate) fn digest(&self) -> String {
        let place = self.url.split('?').next().unwrap_or_default();
        let place = place.rsplit_once('@').map_or(place, |(_, place)| place);
        let words: Vec<&str> = self.query.split_whitespace().collect();
        let digest = blake3::hash(format!("{place} {}", words.join(" ")).as_bytes());
        digest.to_hex()[..16].to_owned()
    }
}

fn duration(key: &str, text: &str) -> Result<Duration, Failure> {
    let seconds = parse_duration(text).and_then(whole_seconds);
    let rule = "expected a duration in whole seconds, such as 30s, 5m, 2h or 1d";
    seconds
        .map(Duration::from_secs)
        .map_err(|_| invalid_setting(key, rule))
}

/// Whether a coordinator of release 0.3.0 can read this duration in a stored connector.
fn is_storable(text: &str) -> bool {
    let number = text.strip_suffix(['s', 'm', 'h', 'd']);
    number.is_some_and(|number| number.parse::<u16>().is_ok())
}
