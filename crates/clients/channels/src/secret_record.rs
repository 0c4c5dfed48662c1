//! The stored secrets of a channel or connector, in the record `secret/KIND/NAME`.
//!
//! The body maps the name of each setting to a ciphertext. Its associated data is the owner, the
//! setting and the destination, so no other owner or destination can use it.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use tagma_core::catalog::{Expected, Record, RecordChange, STORED_SECRET};

use crate::{
    ChannelError, Secret, SecretCipher,
    secret::MAX_SECRET_BYTES,
    settings::{is_blank, scalar},
};

/// The settings, of any kind, that decide who receives a secret and how it is protected on the way.
/// A name that is added here makes the stored secrets of documents that have it unreadable.
const DESTINATION: [&str; 20] = [
    "base64_text",
    "body",
    "brokers",
    "ca_certificate",
    "endpoint",
    "headers",
    "host",
    "location",
    "path_style",
    "port",
    "region",
    "remove_body",
    "remove_url",
    "sasl_mechanism",
    "security",
    "test_url",
    "tls",
    "tls_ca",
    "token_url",
    "url",
];

/// Secrets in clear, by the name of their setting.
pub type SecretValues = BTreeMap<String, Secret>;

type Ciphertexts = BTreeMap<String, String>;

/// The values of the [`DESTINATION`] settings. A form may write 25 as `"25"`, or `false` for an
/// absent flag, which changes nothing.
pub(crate) fn destination(settings: &Map<String, Value>) -> Vec<(&'static str, String)> {
    let text = |name: &'static str| {
        let value = settings.get(name).filter(|value| !is_blank(value))?;
        let text = scalar(value).unwrap_or_else(|| value.to_string());
        (text != "false").then_some((name, text))
    };
    DESTINATION.into_iter().filter_map(text).collect()
}

/// One version of a channel or connector, as the owner of stored secrets.
#[derive(Debug, Clone)]
pub struct SecretOwner {
    /// `channel` or `connector`.
    pub kind: &'static str,
    /// The name, in lower case.
    pub name: String,
    /// The settings.
    pub settings: Map<String, Value>,
    /// The names of the settings that are secrets.
    pub secret_settings: Vec<&'static str>,
}

/// What happens to the stored secrets when a document is saved.
#[derive(Debug)]
pub struct StagedSecrets {
    /// To be committed together with the document.
    pub change: Option<RecordChange>,
    /// Set if a `stored` setting is left without a secret: which, and how to enter it.
    pub missing: Option<String>,
    /// Whether a secret is missing because the destination changes.
    pub is_redirected: bool,
}

impl SecretOwner {
    /// The key of its record.
    pub fn key(&self) -> String {
        format!("secret/{}/{}", self.kind, self.name)
    }

    /// The secrets in `record` that belong to this version.
    pub fn decrypt(&self, record: Option<&Record>, cipher: &SecretCipher) -> SecretValues {
        let decrypt = |(name, text): (String, String)| {
            let secret = cipher.decrypt(&text, &self.context(&name))?;
            Some((name, secret))
        };
        let ciphertexts = ciphertexts(record).into_iter();
        ciphertexts.filter_map(decrypt).collect()
    }

    /// Stages a change from `old` to this version. Keeps the secrets in `record` that are still
    /// named, unless the destination changes.
    pub fn stage(&self, old: Option<&Self>, record: Option<&Record>) -> StagedSecrets {
        let is_same = old.is_some_and(|old| self.has_destination_of(old));
        self.staged(record, is_same, Ciphertexts::new())
    }

    /// As [`Self::stage`], and stores `entered`, whose settings must be `stored`.
    ///
    /// # Errors
    /// Invalid for a secret that is empty or too large, or whose setting is not a secret.
    pub fn stage_entered(
        &self,
        old: Option<&Self>,
        record: Option<&Record>,
        entered: &SecretValues,
        cipher: &SecretCipher,
    ) -> Result<StagedSecrets, ChannelError> {
        let before = old.map(|old| old.decrypt(record, cipher));
        let before = before.unwrap_or_default();
        let mut is_same = old.is_some_and(|old| self.has_destination_of(old));
        let mut added = Ciphertexts::new();
        for (name, secret) in entered {
            let secret = Secret::new(secret.expose().trim());
            self.check(name, &secret)?;
            // Another certificate authority can vouch for another server.
            let is_replaced = before.get(name).is_some_and(|old| *old != secret);
            is_same &= !(is_replaced && DESTINATION.contains(&name.as_str()));
            added.insert(name.clone(), cipher.encrypt(&secret, &self.context(name)));
        }
        Ok(self.staged(record, is_same, added))
    }

    fn check(&self, name: &str, secret: &Secret) -> Result<(), ChannelError> {
        let problem = if !self.stored_settings().any(|own| own == name) {
            // The name is not quoted, because it could be a misplaced secret.
            let allowed = self.secret_settings.join(", ");
            format!("a secret can be stored only for these settings: {allowed}")
        } else if secret.expose().is_empty() {
            format!("`{name}` must not be empty")
        } else if secret.expose().len() as u64 > MAX_SECRET_BYTES {
            format!("`{name}` must have at most {MAX_SECRET_BYTES} bytes")
        } else {
            return Ok(());
        };
        let (kind, owner) = (self.kind, &self.name);
        let message = format!("{kind} `{owner}`: {problem}");
        Err(ChannelError::Invalid(message.into()))
    }

    fn staged(&self, record: Option<&Record>, is_same: bool, added: Ciphertexts) -> StagedSecrets {
        let before = ciphertexts(record);
        let mut after = before.clone();
        after.retain(|name, _| is_same && self.stored_settings().any(|own| own == name));
        after.extend(added);
        let mut missing = Vec::from_iter(self.stored_settings());
        missing.retain(|name| !after.contains_key(*name));
        let is_redirected = missing.iter().any(|name| before.contains_key(*name));
        let change = if after.is_empty() {
            RecordChange::delete(self.key(), Expected::Any)
        } else {
            RecordChange::put(self.key(), Expected::Any, json!(after).to_string())
        };
        StagedSecrets {
            change: (after != before).then_some(change),
            missing: (!missing.is_empty()).then(|| self.advice(&missing, is_redirected)),
            is_redirected,
        }
    }

    fn advice(&self, missing: &[&str], is_redirected: bool) -> String {
        let (kind, name, settings) = (self.kind, &self.name, missing.join("`, `"));
        if is_redirected {
            format!(
                "{kind} `{name}` changes its destination or its TLS settings, so its stored \
                 secrets must be entered again: `{settings}`"
            )
        } else {
            format!("{kind} `{name}` has no stored secret for `{settings}`: enter it")
        }
    }

    fn stored_settings(&self) -> impl Iterator<Item = &'static str> + '_ {
        let is_stored = |value: &Value| value == STORED_SECRET;
        let names = self.secret_settings.iter().copied();
        names.filter(move |name| self.settings.get(*name).is_some_and(is_stored))
    }

    fn has_destination_of(&self, other: &Self) -> bool {
        destination(&self.settings) == destination(&other.settings)
    }

    /// The associated data of a ciphertext. Stored secrets depend on every byte of it.
    fn context(&self, setting: &str) -> String {
        json!([self.key(), setting, destination(&self.settings)]).to_string()
    }
}

/// A body that cannot be read has no secrets, so that they can be entered again.
fn ciphertexts(record: Option<&Record>) -> Ciphertexts {
    let body = record.and_then(|record| serde_json::from_str(&record.body).ok());
    body.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use tagma_core::{LogIndex, catalog::RecordAction};

    use super::*;

    fn cipher() -> SecretCipher {
        SecretCipher::new(&[7; 32])
    }

    fn owner(overrides: Value) -> SecretOwner {
        let settings = json!({"host": "a", "port": 25, "password": "stored", "tls_ca": "stored"});
        let mut settings = settings.as_object().unwrap().clone();
        settings.extend(overrides.as_object().unwrap().clone());
        SecretOwner {
            kind: "channel",
            name: "mail".to_owned(),
            settings,
            secret_settings: vec!["password", "tls_ca"],
        }
    }

    fn values(pairs: &[(&str, &str)]) -> SecretValues {
        let pair = |(name, value): &(&str, &str)| ((*name).to_owned(), Secret::new(*value));
        pairs.iter().map(pair).collect()
    }

    fn committed(staged: StagedSecrets) -> Option<Record> {
        let RecordAction::Put { body, .. } = staged.change.unwrap().action else {
            return None;
        };
        Some(Record {
            revision: LogIndex(1),
            body: body.unwrap().into(),
            objects: std::iter::empty::<tagma_core::catalog::ObjectRef>().collect(),
        })
    }

    fn first() -> (SecretOwner, Option<Record>) {
        let entered = values(&[("password", " hunter2\n"), ("tls_ca", "CA")]);
        let owner = owner(json!({}));
        let staged = owner.stage_entered(None, None, &entered, &cipher());
        (owner, committed(staged.unwrap()))
    }

    #[test]
    fn only_the_same_owner_setting_and_key_can_decrypt() {
        let (mut owner, record) = first();
        let expected = values(&[("password", "hunter2"), ("tls_ca", "CA")]);
        assert_eq!(owner.decrypt(record.as_ref(), &cipher()), expected);
        let other_key = SecretCipher::new(&[8; 32]);
        assert!(owner.decrypt(record.as_ref(), &other_key).is_empty());
        let mut moved = record.clone().unwrap();
        moved.body = json!({"tls_ca": ciphertexts(Some(&moved))["password"]})
            .to_string()
            .into();
        assert!(owner.decrypt(Some(&moved), &cipher()).is_empty());
        owner.name = "other".to_owned();
        assert!(owner.decrypt(record.as_ref(), &cipher()).is_empty());
    }

    #[test]
    fn the_associated_data_never_changes() {
        assert_eq!(
            owner(json!({})).context("password"),
            r#"["secret/channel/mail","password",[["host","a"],["port","25"],["tls_ca","stored"]]]"#
        );
    }

    #[test]
    fn another_destination_drops_the_secrets_and_other_changes_keep_them() {
        let (old, record) = first();
        for name in DESTINATION {
            let new = owner(json!({name: "other"}));
            assert!(new.decrypt(record.as_ref(), &cipher()).is_empty(), "{name}");
            let staged = new.stage(Some(&old), record.as_ref());
            assert!(staged.is_redirected, "{name}");
            assert!(staged.missing.as_ref().unwrap().contains("entered again"));
            assert_eq!(committed(staged), None, "{name}");
        }
        let new = owner(json!({"from": "b", "port": "25", "tls": false, "url": ""}));
        let staged = new.stage(Some(&old), record.as_ref());
        assert_eq!((staged.change, staged.missing), (None, None));
        assert_eq!(new.decrypt(record.as_ref(), &cipher()).len(), 2);

        let new = owner(json!({"password": "env:A"}));
        let rest = committed(new.stage(Some(&old), record.as_ref()));
        assert_eq!(
            old.decrypt(rest.as_ref(), &cipher()),
            values(&[("tls_ca", "CA")])
        );
    }

    #[test]
    fn another_certificate_authority_is_another_destination() {
        let (owner, record) = first();
        let stage = |pairs: &[(&str, &str)]| {
            owner.stage_entered(Some(&owner), record.as_ref(), &values(pairs), &cipher())
        };
        assert!(stage(&[("tls_ca", "other")]).unwrap().is_redirected);
        assert_eq!(stage(&[("tls_ca", "CA")]).unwrap().missing, None);
        assert_eq!(stage(&[("password", "new")]).unwrap().missing, None);
        let both = stage(&[("tls_ca", "other"), ("password", "new")]);
        assert_eq!(both.unwrap().missing, None);

        let long = "x".repeat(65_537);
        for (name, value, expected) in [
            ("host", "b", "only for these settings: password, tls_ca"),
            ("password", " \n", "must not be empty"),
            ("password", long.as_str(), "at most 65536 bytes"),
        ] {
            let error = stage(&[(name, value)]).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
