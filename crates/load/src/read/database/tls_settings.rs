//! The TLS settings of a connection: URL parameters, or else libpq's environment variables.

use std::path::PathBuf;

use tagma_client::Failure;
use tokio_postgres::config::{ChannelBinding, SslMode};

/// The certificate is always verified, so the three strictest modes are the same.
const MODES: [(&str, SslMode); 6] = [
    ("disable", SslMode::Disable),
    ("allow", SslMode::Prefer),
    ("prefer", SslMode::Prefer),
    ("require", SslMode::Require),
    ("verify-ca", SslMode::Require),
    ("verify-full", SslMode::Require),
];

const CHANNEL_BINDINGS: [(&str, ChannelBinding); 3] = [
    ("disable", ChannelBinding::Disable),
    ("prefer", ChannelBinding::Prefer),
    ("require", ChannelBinding::Require),
];

/// Looks up an environment variable.
pub(super) type Variables<'a> = dyn Fn(&str) -> Option<String> + 'a;

/// Whether and how a connection is encrypted.
#[derive(Debug)]
pub(super) struct TlsSettings {
    pub(super) mode: SslMode,
    pub(super) channel_binding: ChannelBinding,
    /// The file of trusted certificates; `None` for those of the system.
    pub(super) roots: Option<PathBuf>,
}

/// A value, and the start of an error message about it.
struct Setting {
    value: String,
    origin: String,
}

impl TlsSettings {
    /// Reads the settings, and removes them from the `name=value` parameters of a URL.
    ///
    /// # Errors
    /// An unknown value, which must not fall back to clear text.
    pub(super) fn take(
        parameters: &mut Vec<&str>,
        variable: &Variables<'_>,
    ) -> Result<Self, Failure> {
        let mut setting = |name: &str, variable_name: &str| {
            let prefix = format!("{name}=");
            let mut values = parameters.iter().filter_map(|p| p.strip_prefix(&prefix));
            let in_url = values.next_back().map(|value| Setting {
                value: value.to_owned(),
                origin: format!(
                    "invalid database URL, expected postgres://USER@HOST:PORT/DATABASE: {name}"
                ),
            });
            parameters.retain(|parameter| !parameter.starts_with(&prefix));
            in_url.or_else(|| {
                let value = variable(variable_name).filter(|value| !value.is_empty())?;
                let origin = variable_name.to_owned();
                Some(Setting { value, origin })
            })
        };
        let roots = setting("sslrootcert", "PGSSLROOTCERT").map(|setting| setting.value);
        let is_system = roots.as_deref() == Some("system");
        let is_required = variable("PGREQUIRESSL").is_some_and(|value| value.starts_with('1'));
        let mode = match setting("sslmode", "PGSSLMODE") {
            Some(setting) => setting.one_of(&MODES)?,
            None if is_system || is_required => SslMode::Require,
            None => SslMode::Prefer,
        };
        let channel_binding = match setting("channel_binding", "PGCHANNELBINDING") {
            Some(setting) => setting.one_of(&CHANNEL_BINDINGS)?,
            None => ChannelBinding::Prefer,
        };
        Ok(Self {
            mode,
            channel_binding,
            roots: roots.filter(|_| !is_system).map(PathBuf::from),
        })
    }
}

impl Setting {
    fn one_of<T: Copy>(&self, known: &[(&str, T)]) -> Result<T, Failure> {
        let found = known.iter().find(|(name, _)| *name == self.value);
        found.map(|(_, value)| *value).ok_or_else(|| {
            let names: Vec<&str> = known.iter().map(|(name, _)| *name).collect();
            Failure::Usage(format!(
                "{} must be one of {}",
                self.origin,
                names.join(", ")
            ))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(parameters: &[&str], name: &str, value: &str) -> Result<TlsSettings, Failure> {
        let variable = |wanted: &str| (wanted == name).then(|| value.to_owned());
        TlsSettings::take(&mut parameters.to_vec(), &variable)
    }

    #[test]
    fn the_environment_applies_unless_the_url_has_the_setting() {
        let cases: [(&[&str], _, _, _); 7] = [
            (&[], "PGSSLMODE", "verify-full", SslMode::Require),
            (&[], "PGSSLMODE", "disable", SslMode::Disable),
            (&[], "PGSSLMODE", "", SslMode::Prefer),
            (&[], "PGREQUIRESSL", "1", SslMode::Require),
            (&[], "PGSSLROOTCERT", "system", SslMode::Require),
            (
                &["sslmode=disable"],
                "PGSSLMODE",
                "require",
                SslMode::Disable,
            ),
            (&["sslmode=verify-ca"], "PGSSLMODE", "x", SslMode::Require),
        ];
        for (parameters, name, value, mode) in cases {
            let found = settings(parameters, name, value).expect("valid");
            assert_eq!((found.mode, found.roots), (mode, None), "{name}={value}");
        }
        let bound = settings(&[], "PGCHANNELBINDING", "require").expect("valid");
        assert_eq!(bound.channel_binding, ChannelBinding::Require);
        let error = settings(&[], "PGSSLMODE", "verify_full").expect_err("misspelled");
        let error = error.to_string();
        assert!(error.starts_with("PGSSLMODE must be one of"), "{error}");
    }
}
