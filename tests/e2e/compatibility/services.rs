//! The outside services of a fixture's channels and connectors: webhook, JPush and a bucket.

use std::fs;
use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};
use tagma_fake_channels::Server;
use tagma_fake_channels::jpush::{JPush, MASTER_SECRET};
use tagma_fake_channels::webhook::{SECRET, Webhook};

use super::variables::Variables;
use crate::bucket::{ACCESS_KEY, BucketServer, SECRET_KEY};

const BUCKET: &str = "exports";

/// Doubles on loopback ports. They start empty in every run.
pub(super) struct Services {
    webhook: Server<Webhook>,
    jpush: Server<JPush>,
    bucket: BucketServer,
}

impl Services {
    pub(super) fn start() -> Result<Self> {
        Ok(Self {
            webhook: Server::start(Webhook::default()),
            jpush: Server::start(JPush::default()),
            bucket: BucketServer::start(BUCKET)?,
        })
    }

    /// The environment variables with their credentials.
    pub(super) fn secrets() -> Vec<(String, String)> {
        let secrets = [
            ("TAGMA_SECRET_WEBHOOK", SECRET),
            ("TAGMA_SECRET_JPUSH", MASTER_SECRET),
            ("TAGMA_SECRET_KEY_ID", ACCESS_KEY),
            ("TAGMA_SECRET_KEY", SECRET_KEY),
        ];
        Vec::from(secrets.map(|(name, value)| (name.to_owned(), value.to_owned())))
    }

    /// Sets `WEBHOOK`, `JPUSH` and `BUCKET`, each to `HOST:PORT`.
    pub(super) fn set_addresses(&self, variables: &mut Variables) {
        variables.set("WEBHOOK", self.webhook.address().to_string());
        variables.set("JPUSH", self.jpush.address().to_string());
        variables.set("BUCKET", self.bucket.endpoint().replace("http://", ""));
    }

    /// Copies files of `work` into the bucket, under `in/`.
    pub(super) fn upload(&self, work: &Path, names: &[&str]) -> Result<Value> {
        let directory = self.bucket.file(BUCKET).join("in");
        fs::create_dir_all(&directory)?;
        for name in names {
            fs::copy(work.join(name), directory.join(name))?;
        }
        Ok(Value::Null)
    }

    /// Makes the receiver reject exactly these addresses.
    pub(super) fn reject(&self, addresses: &[&str]) -> Value {
        let addresses = addresses.iter().map(|address| (*address).to_owned());
        self.webhook.state().rejected_addresses = addresses.collect();
        Value::Null
    }

    /// The messages, by address, and the additions to sets since the last call.
    pub(super) fn take_received(&self) -> Value {
        let mut webhook = self.webhook.state();
        let mut received = std::mem::take(&mut webhook.received);
        received.sort_by(|first, second| first.address.cmp(&second.address));
        let messages = received.into_iter().map(|message| {
            json!({"id": message.id, "address": message.address, "content": message.content})
        });
        let added = std::mem::take(&mut webhook.sets);
        json!({"messages": Vec::from_iter(messages), "added": added})
    }
}
