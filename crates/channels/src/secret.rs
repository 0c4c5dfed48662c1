//! Secrets, and the references by which settings name them.

use std::{fmt, path::Path};

/// A password or key. It has no `Display`, and its `Debug` output hides it.
#[derive(Clone)]
pub struct Secret(String);

impl Secret {
    /// Wraps a value.
    pub fn new(value: impl Into<String>) -> Self {
        Self(value.into())
    }

    /// The value, to put in a request and nowhere else.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

/// Where a secret is stored.
pub(crate) enum SecretReference<'a> {
    Variable(&'a str),
    File(&'a Path),
}

impl<'a> SecretReference<'a> {
    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        if let Some(name) = text.strip_prefix("env:") {
            let valid = name
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
            return (valid && !name.is_empty()).then_some(Self::Variable(name));
        }
        let path = Path::new(text.strip_prefix("file:")?);
        path.is_absolute().then_some(Self::File(path))
    }
}
