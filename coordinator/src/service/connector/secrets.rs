//! The stored secrets of connectors.

use serde_json::Value as Json;
use tagma_channels::{SecretCipher, SecretOwner, SecretValues, StagedSecrets};
use tagma_core::{
    ErrorKind, ToMessage,
    catalog::{Catalog, STORED_SECRET},
};
use tagma_load::connector::{ConnectorDocument, ConnectorKind};

use crate::{
    error::{Error, Result},
    service::Context,
};

/// Separates the key of stored secrets from other keys. Never change.
const KEY_CONTEXT: &str = "tagma connector secrets v1";

fn cipher(context: &Context) -> SecretCipher {
    SecretCipher::new(&context.directory.key().derive(KEY_CONTEXT))
}

pub(super) fn owner(document: &ConnectorDocument) -> SecretOwner {
    let settings = document.keys.get(document.kind()).and_then(Json::as_object);
    SecretOwner {
        kind: "connector",
        name: document.name.to_string(),
        settings: settings.cloned().unwrap_or_default(),
        secret_settings: document.kind.secret_settings(),
    }
}

/// The secrets of a connector of `catalog`.
pub(super) fn decrypt(
    context: &Context,
    catalog: &Catalog,
    document: &ConnectorDocument,
) -> SecretValues {
    let owner = owner(document);
    owner.decrypt(catalog.records.get(&owner.key()), &cipher(context))
}

/// The document `json`, with the value `stored` for the setting of each secret in `entered`.
pub(super) fn with_stored_settings(json: &str, entered: &SecretValues) -> String {
    let parsed = serde_json::from_str(json).ok();
    let Some(Json::Object(mut keys)) = parsed.filter(|_| !entered.is_empty()) else {
        return json.to_owned();
    };
    for (kind, settings) in &mut keys {
        let names = ConnectorKind::named(kind).map(ConnectorKind::secret_settings);
        let names = names.into_iter().flatten();
        let names = names.filter(|name| entered.contains_key(*name));
        if let Some(settings) = settings.as_object_mut() {
            settings.extend(names.map(|name| (name.to_owned(), STORED_SECRET.into())));
        }
    }
    Json::Object(keys).to_string()
}

/// Stages the secrets of a connector that changes from `old` to `new`.
///
/// # Errors
/// Invalid for one of `entered` that cannot be stored.
pub(super) fn stage(
    context: &Context,
    catalog: &Catalog,
    old: Option<&ConnectorDocument>,
    new: &ConnectorDocument,
    entered: &SecretValues,
) -> Result<StagedSecrets> {
    let (old, new) = (old.map(owner), owner(new));
    let record = catalog.records.get(&new.key());
    let staged = new.stage_entered(old.as_ref(), record, entered, &cipher(context));
    staged.map_err(|error| Error::new(ErrorKind::Invalid, error.to_message()))
}
