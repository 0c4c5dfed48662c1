//! The operator's limits on the secrets, hosts and files that a channel may use.

use std::{
    collections::BTreeMap,
    fs::File,
    io::Read,
    path::{Component, Path, PathBuf},
};

use tagma_core::{catalog::STORED_SECRET, message};
use url::{Host, Url};

use crate::{
    ChannelError, Secret, StoredSecrets,
    secret::{MAX_SECRET_BYTES, SecretReference},
};

/// What the operator allows. The default allows the variables `TAGMA_SECRET_*` and nothing else.
#[derive(Debug, Clone)]
pub struct Environment {
    /// Names of environment variables that hold secrets. A final `*` matches any suffix.
    pub secret_variables: Vec<String>,
    /// Directories whose files hold secrets.
    pub secret_directories: Vec<PathBuf>,
    /// `HOST` (any port) or `HOST:PORT`. `*.example.com` matches the subdomains of `example.com`.
    pub allowed_hosts: Vec<String>,
    /// Absolute directories and bucket URLs under which the `files` kind may write.
    pub file_roots: Vec<String>,
    /// Variables that take precedence over those of the process.
    pub variables: BTreeMap<String, Secret>,
    /// What the cluster stores for the one channel or connector that this value is for.
    pub stored: StoredSecrets,
}

impl Default for Environment {
    fn default() -> Self {
        Self {
            secret_variables: vec!["TAGMA_SECRET_*".to_owned()],
            secret_directories: Vec::new(),
            allowed_hosts: Vec::new(),
            file_roots: Vec::new(),
            variables: BTreeMap::new(),
            stored: StoredSecrets::default(),
        }
    }
}

impl Environment {
    /// An environment for tests: allows the host `127.0.0.1`, and defines and allows `variables`.
    pub fn loopback(variables: &[(&str, &str)]) -> Self {
        let define = |(name, value): &(&str, &str)| ((*name).to_owned(), Secret::new(*value));
        Self {
            secret_variables: variables
                .iter()
                .map(|(name, _)| (*name).to_owned())
                .collect(),
            allowed_hosts: vec!["127.0.0.1".to_owned()],
            variables: variables.iter().map(define).collect(),
            ..Self::default()
        }
    }

    /// The same limits, for the owner of `stored`.
    #[must_use]
    pub fn with_stored(&self, stored: StoredSecrets) -> Self {
        Self {
            stored,
            ..self.clone()
        }
    }

    /// Reads the secret of `setting`, whose value is `reference`.
    pub fn setting_secret(&self, setting: &str, reference: &str) -> Result<Secret, ChannelError> {
        if reference != STORED_SECRET {
            return self.secret(reference);
        }
        let secret = self.stored.values.get(setting).cloned();
        secret.ok_or_else(|| invalid("no secret is stored: enter it with `set-secret`"))
    }

    /// Checks the syntax of an entry of [`Self::allowed_hosts`].
    pub fn validate_host_pattern(pattern: &str) -> Result<(), ChannelError> {
        HostPattern::parse(pattern).map(drop).ok_or_else(|| {
            invalid(format!(
                "`{pattern}` must be HOST, HOST:PORT or *.DOMAIN, without a scheme"
            ))
        })
    }

    /// Reads the secret that `reference` names, without surrounding white space.
    pub fn secret(&self, reference: &str) -> Result<Secret, ChannelError> {
        let value = match SecretReference::parse(reference) {
            Some(SecretReference::Variable(name)) => self.read_variable(name)?,
            Some(SecretReference::File(path)) => self.read_file(path)?,
            None => return Err(invalid("a secret must be env:NAME or file:/ABSOLUTE/PATH")),
        };
        match value.trim() {
            "" => Err(invalid(format!("the secret {reference} is empty"))),
            value => Ok(Secret::new(value)),
        }
    }

    fn read_variable(&self, name: &str) -> Result<String, ChannelError> {
        let matches = |pattern: &String| match pattern.strip_suffix('*') {
            Some(prefix) => name.starts_with(prefix),
            None => name == pattern,
        };
        if !self.secret_variables.iter().any(matches) {
            let allowed = list(&self.secret_variables);
            return Err(ChannelError::NotAllowed(message!(
                "variable_not_allowed",
                "the variable {name} is not allowed: --channel-secret-variables allows {allowed}",
                name,
                allowed
            )));
        }
        let defined = self
            .variables
            .get(name)
            .map(|secret| secret.expose().to_owned());
        defined.or_else(|| std::env::var(name).ok()).ok_or_else(|| {
            invalid(message!(
                "variable_not_set",
                "the variable {name} is not set on the coordinator",
                name
            ))
        })
    }

    fn read_file(&self, path: &Path) -> Result<String, ChannelError> {
        let shown = path.display();
        let resolved = confine(path, self.secret_directories.iter().map(PathBuf::as_path))
            .ok_or_else(|| {
                ChannelError::NotAllowed(message!(
                    "secret_file_not_allowed",
                    "{path} is not in an allowed directory: ask the operator to add {directory} to \
                     --channel-secret-dirs",
                    path = shown,
                    directory = path.parent().unwrap_or(path).display()
                ))
            })?;
        if !resolved.is_file() {
            return Err(invalid(format!("{shown} is not a file on the coordinator")));
        }
        let mut value = String::new();
        let length = File::open(resolved)
            .and_then(|file| file.take(MAX_SECRET_BYTES + 1).read_to_string(&mut value))
            .map_err(|error| invalid(format!("cannot read {shown}: {}", error.kind())))?;
        if length as u64 > MAX_SECRET_BYTES {
            return Err(invalid(format!(
                "{shown} is larger than {MAX_SECRET_BYTES} bytes"
            )));
        }
        Ok(value)
    }

    /// Checks a host against the allow-list, by name: nothing is resolved or connected.
    pub fn check_host(&self, host: &str, port: u16) -> Result<(), ChannelError> {
        let host = Host::parse(host).map_err(|_| invalid("the host name is not valid"))?;
        let mut patterns = self
            .allowed_hosts
            .iter()
            .filter_map(|text| HostPattern::parse(text));
        if patterns.any(|pattern| pattern.matches(&host, port)) {
            return Ok(());
        }
        Err(ChannelError::NotAllowed(message!(
            "host_not_allowed",
            "{host}:{port} is not an allowed channel host: add it to --channel-hosts",
            host,
            port
        )))
    }

    /// Parses an HTTP or HTTPS URL, and checks its host against the allow-list.
    pub fn check_url(&self, url: &str) -> Result<Url, ChannelError> {
        let url = Url::parse(url)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https"))
            .ok_or_else(|| invalid("the URL must be valid and start with https:// or http://"))?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err(invalid("the URL must not contain a user name or password"));
        }
        let port = url.port_or_known_default().unwrap_or_default();
        self.check_host(url.host_str().unwrap_or_default(), port)?;
        Ok(url)
    }

    /// Resolves a directory that need not exist yet, and checks that it is under a file root.
    pub(crate) fn check_directory(&self, path: &Path) -> Result<PathBuf, ChannelError> {
        let roots = self.file_roots.iter().filter(|root| !root.contains("://"));
        confine(path, roots.map(Path::new)).ok_or_else(|| self.not_a_root(&path.to_string_lossy()))
    }

    /// Checks that a bucket URL is under a file root.
    pub(crate) fn check_bucket(&self, url: &str) -> Result<(), ChannelError> {
        let contains = |root: &String| {
            let rest = url.strip_prefix(root.trim_end_matches('/'));
            root.contains("://")
                && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let plain = !url.contains(['%', '?', '#', '\\']) && url.split('/').all(|part| part != "..");
        if plain && self.file_roots.iter().any(contains) {
            Ok(())
        } else {
            Err(self.not_a_root(url))
        }
    }

    fn not_a_root(&self, location: &str) -> ChannelError {
        // These characters could introduce credentials.
        let location = Some(location).filter(|text| !text.contains(['@', '?']));
        let message = message!(
            "location_not_allowed",
            "the location is not under an allowed file root: --channel-file-roots allows {allowed}",
            allowed = list(&self.file_roots)
        );
        ChannelError::NotAllowed(message.with_optional("location", location))
    }
}

/// The real location of `path`, if both it and the path as written are under a root.
fn confine<'a>(path: &Path, roots: impl Iterator<Item = &'a Path>) -> Option<PathBuf> {
    if !path.is_absolute() || path.components().any(|part| part == Component::ParentDir) {
        return None;
    }
    let resolved = resolve(path)?;
    roots
        .filter_map(|root| std::path::absolute(root).ok())
        .filter_map(|root| Some((resolve(&root)?, root)))
        .any(|(real, root)| {
            (path.starts_with(root) || path.starts_with(&real)) && resolved.starts_with(&real)
        })
        .then_some(resolved)
}

/// Follows the symbolic links in the part of `path` that exists. `None` for a broken link.
fn resolve(path: &Path) -> Option<PathBuf> {
    let existing = path
        .ancestors()
        .find(|ancestor| ancestor.symlink_metadata().is_ok())?;
    let mut resolved = existing.canonicalize().ok()?;
    resolved.extend(path.strip_prefix(existing).ok()?);
    Some(resolved)
}

/// An entry of the allow-list.
struct HostPattern {
    host: Host,
    subdomains: bool,
    port: Option<u16>,
}

impl HostPattern {
    fn parse(text: &str) -> Option<Self> {
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) if !text.ends_with(']') => (host, Some(port.parse().ok()?)),
            _ => (text, None),
        };
        let parent = host.strip_prefix("*.");
        let name = parent.unwrap_or(host);
        let host = Host::parse(name).ok().filter(|_| !name.contains('*'))?;
        Some(Self {
            host,
            subdomains: parent.is_some(),
            port,
        })
    }

    fn matches(&self, host: &Host, port: u16) -> bool {
        let host_matches = match (&self.host, host) {
            (Host::Domain(parent), Host::Domain(name)) if self.subdomains => name
                .strip_suffix(parent.as_str())
                .is_some_and(|rest| rest.ends_with('.')),
            (allowed, host) => !self.subdomains && allowed == host,
        };
        host_matches && self.port.is_none_or(|allowed| allowed == port)
    }
}

fn list(entries: &[String]) -> String {
    if entries.is_empty() {
        "none".to_owned()
    } else {
        entries.join(", ")
    }
}

fn invalid(message: impl Into<tagma_core::Message>) -> ChannelError {
    ChannelError::Invalid(message.into())
}
