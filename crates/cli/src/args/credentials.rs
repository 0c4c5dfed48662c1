//! The token and the CA with which client commands connect.

use std::{
    env, fmt, fs,
    path::{Path, PathBuf},
    time::Duration,
};

use tagma_client::{Connection, Failure};

use crate::console::Console;

/// Flags for authentication and TLS.
///
/// The variables are read here and not by clap, so that --help cannot print a token, and so that
/// either token flag overrides both variables.
#[derive(clap::Args)]
pub(crate) struct CredentialArgs {
    /// API token or OIDC token; other users of this machine can see it, so prefer --token-file
    /// [env: TAGMA_TOKEN] [default: the token saved by `tagma login`]
    #[arg(long = "token", global = true, value_name = "TOKEN")]
    bearer_token: Option<String>,
    /// File that contains the token [env: TAGMA_TOKEN_FILE]
    #[arg(long = "token-file", global = true, value_name = "FILE")]
    bearer_token_file: Option<PathBuf>,
    /// PEM file with the CAs to trust for https:// endpoints [env: TAGMA_CA_CERT] [default: the
    /// system's CAs]
    #[arg(long, global = true, value_name = "FILE")]
    ca_cert: Option<PathBuf>,
}

impl CredentialArgs {
    /// A connection with these credentials. `saved_token` looks up the token of an earlier login by
    /// endpoint URL.
    ///
    /// # Errors
    /// An endpoint or the token is malformed, or a file cannot be read.
    pub(crate) fn connect(
        &self,
        endpoints: &str,
        request_timeout: Option<Duration>,
        saved_token: impl Fn(&str) -> Option<String>,
        console: &mut Console,
    ) -> Result<Connection, Failure> {
        let from_variable = || variable("TAGMA_CA_CERT").map(PathBuf::from);
        let ca_cert = self.ca_cert.clone().or_else(from_variable);
        let connection = Connection::with_ca_cert(endpoints, request_timeout, ca_cert.as_deref())?;
        let saved = || {
            connection
                .endpoints()
                .iter()
                .find_map(|url| saved_token(url))
        };
        let Some(token) = self.token(variable)?.or_else(saved) else {
            return Ok(connection);
        };
        if let Some(url) = connection.unencrypted_endpoint() {
            console.note(&format!(
                "warning: the token is sent to {url} without encryption; use https://"
            ));
        }
        connection.with_token(token.trim())
    }

    fn token(&self, variable: impl Fn(&str) -> Option<String>) -> Result<Option<String>, Failure> {
        match (&self.bearer_token, &self.bearer_token_file) {
            (Some(_), Some(_)) => {
                let rule = "--token and --token-file cannot be used together";
                Err(Failure::Usage(rule.to_owned()))
            }
            (Some(token), None) => Ok(Some(token.clone())),
            (None, Some(file)) => read_token(file).map(Some),
            (None, None) => match (variable("TAGMA_TOKEN"), variable("TAGMA_TOKEN_FILE")) {
                (None, Some(file)) => read_token(Path::new(&file)).map(Some),
                (token, _) => Ok(token),
            },
        }
    }
}

impl fmt::Debug for CredentialArgs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CredentialArgs").finish_non_exhaustive()
    }
}

/// An empty variable counts as unset.
fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

fn read_token(file: &Path) -> Result<String, Failure> {
    let text = fs::read_to_string(file);
    let text = text.map_err(|error| Failure::file("cannot read the token file", file, &error))?;
    if text.trim().is_empty() {
        let message = format!("the token file `{}` is empty", file.display());
        return Err(Failure::invalid(message));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_overrides_both_variables() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let path = file.path().to_string_lossy().into_owned();
        let token = |flag: Option<&str>, file_flag: Option<&str>, set: &[&str]| {
            let args = CredentialArgs {
                bearer_token: flag.map(str::to_owned),
                bearer_token_file: file_flag.map(PathBuf::from),
                ca_cert: None,
            };
            args.token(|name| match name {
                _ if !set.contains(&name) => None,
                "TAGMA_TOKEN" => Some("variable".to_owned()),
                _ => Some(path.clone()),
            })
        };
        assert!(token(None, Some(&path), &[]).is_err(), "an empty file");
        fs::write(&path, "file").expect("written");
        let is = |token: &str| Ok(Some(token.to_owned()));
        let both = ["TAGMA_TOKEN", "TAGMA_TOKEN_FILE"];
        assert_eq!(token(Some("flag"), None, &both), is("flag"));
        assert_eq!(token(None, Some(&path), &both), is("file"));
        assert_eq!(token(None, None, &both), is("variable"));
        assert_eq!(token(None, None, &both[1..]), is("file"));
        assert_eq!(token(None, None, &[]), Ok(None));
        assert!(token(Some("flag"), Some(&path), &[]).is_err());
    }
}
