//! The WeCom app that an admin trusts to sign staff in, in the record `sidebar/wecom`.
//!
//! The app's secret is that of a channel. Editing channels does not confer the right to sign users
//! in, so the record also names the app, and does not apply once the channel names another one.

use serde::{Deserialize, Serialize};
use tagma_channels::{PageSignature, WecomApp};
use tagma_core::{
    catalog::{Expected, RecordChange},
    message,
};

use super::OpenChannel;
use crate::{Engine, Error, Result, codec};

const KEY: &str = "sidebar/wecom";
/// The content of the domain verification file, while its settings have not passed the test.
const UNTESTED_FILE_KEY: &str = "sidebar/verification";

/// What an admin chooses for the sidebar.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SidebarSettings {
    /// The name of a `wecom_staff` channel.
    pub channel: String,
    /// The identifier type of WeCom's `external_userid`.
    pub identifier: String,
    /// The content of the domain verification file, or empty.
    pub verification: String,
    /// Whether a user must be linked to the employee. Otherwise the same name is enough.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub linked_only: bool,
}

/// The settings, and the app that their channel named when they were saved.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Sidebar {
    /// The settings.
    pub settings: SidebarSettings,
    /// The corporation's ID.
    pub corp_id: String,
    /// The app's AgentId.
    pub agent_id: u64,
    endpoint: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct UntestedFile {
    content: String,
}

impl Sidebar {
    fn trusted_app<'a>(&self, channel: &'a OpenChannel) -> Result<&'a WecomApp> {
        channel.check_hold()?;
        let app = channel.client.wecom_app().filter(|app| {
            app.corp_id() == self.corp_id
                && app.agent_id == self.agent_id
                && app.endpoint == self.endpoint
        });
        app.ok_or_else(not_set_up)
    }
}

impl Engine {
    /// The sidebar, unless it is off.
    pub fn sidebar(&self) -> Result<Option<Sidebar>> {
        self.host
            .record(KEY)
            .as_ref()
            .map(codec::from_record)
            .transpose()
    }

    /// The content of the domain verification file that was entered last, or the empty string.
    pub fn sidebar_verification(&self) -> Result<String> {
        if let Some(record) = self.host.record(UNTESTED_FILE_KEY) {
            return Ok(codec::from_record::<UntestedFile>(&record)?.content);
        }
        let saved = self.sidebar()?.map(|sidebar| sidebar.settings.verification);
        Ok(saved.unwrap_or_default())
    }

    /// The changes that delete those of these records that exist.
    fn sidebar_deletions(&self, keys: &[&str]) -> Vec<RecordChange> {
        let stored = keys.iter().filter(|key| self.host.record(key).is_some());
        Vec::from_iter(stored.map(|&key| RecordChange::delete(key, Expected::Any)))
    }

    /// Whether the sidebar's channel cannot be opened, or names another app.
    pub fn is_sidebar_suspended(&self, sidebar: &Sidebar) -> bool {
        let channel = self.open_channel(&sidebar.settings.channel);
        !channel.is_ok_and(|channel| sidebar.trusted_app(&channel).is_ok())
    }

    /// Tests the channel's app, and saves the settings. Returns the app's trusted domain.
    ///
    /// The verification file is saved even if the test fails: the test needs trusted IPs, which
    /// WeCom offers only once it has verified a domain.
    #[tagma_macros::boxed]
    pub async fn save_sidebar(&self, settings: SidebarSettings) -> Result<String> {
        let code = &settings.verification;
        if code.len() > 64 || !code.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            return Err(Error::invalid(message!(
                "sidebar_verification",
                "`verification` must be the content of WeCom's file: up to 64 letters and digits"
            )));
        }
        let catalog = self.host.node().catalog();
        if !catalog
            .identifiers
            .keys()
            .any(|name| name.as_str() == settings.identifier)
        {
            return Err(Error::invalid(message!(
                "sidebar_identifier",
                "`identifier` must name the identifier type that holds WeCom's external_userid"
            )));
        }
        // The test must not pass on a cached token.
        self.close_channel(&settings.channel);
        let channel = self.open_channel(&settings.channel)?;
        channel.check_hold()?;
        let app = channel.client.wecom_app().ok_or_else(|| {
            Error::invalid(message!(
                "sidebar_channel",
                "the sidebar needs a channel of the kind `wecom_staff`"
            ))
        })?;
        if !code.is_empty() && *code != self.sidebar_verification()? {
            let file = UntestedFile {
                content: code.clone(),
            };
            let key = UNTESTED_FILE_KEY.to_owned();
            let change = codec::put_record(key, Expected::Any, &file, Vec::new());
            self.host.commit(vec![change]).await?;
        }
        let domain = app.test_sidebar().await?;
        let sidebar = Sidebar {
            settings,
            corp_id: app.corp_id().to_owned(),
            agent_id: app.agent_id,
            endpoint: app.endpoint.clone(),
        };
        let mut changes = self.sidebar_deletions(&[UNTESTED_FILE_KEY]);
        changes.push(codec::put_record(
            KEY.to_owned(),
            Expected::Any,
            &sidebar,
            Vec::new(),
        ));
        self.host.commit(changes).await?;
        Ok(domain)
    }

    /// Turns the sidebar off. Open sessions last until they expire.
    #[tagma_macros::boxed]
    pub async fn delete_sidebar(&self) -> Result<()> {
        let changes = self.sidebar_deletions(&[KEY, UNTESTED_FILE_KEY]);
        if !changes.is_empty() {
            self.host.commit(changes).await?;
        }
        Ok(())
    }

    /// The WeCom user ID for an OAuth code, if the code is valid and an employee's.
    #[tagma_macros::boxed]
    pub async fn sidebar_employee(&self, code: &str) -> Result<Option<String>> {
        let sidebar = self.sidebar()?.ok_or_else(not_set_up)?;
        let channel = self.open_channel(&sidebar.settings.channel)?;
        Ok(sidebar.trusted_app(&channel)?.employee(code).await?)
    }

    /// Signs the sidebar's page. WeCom accepts the signature only on the app's trusted domain.
    #[tagma_macros::boxed]
    pub async fn sign_sidebar_page(&self, url: &str) -> Result<PageSignature> {
        let address = url.split('?').next().unwrap_or_default();
        if address.splitn(4, '/').nth(3) != Some("wecom") {
            return Err(Error::invalid("only the page `/wecom` can be signed"));
        }
        let sidebar = self.sidebar()?.ok_or_else(not_set_up)?;
        let channel = self.open_channel(&sidebar.settings.channel)?;
        let seconds = self.host.now() / 1_000_000;
        Ok(sidebar.trusted_app(&channel)?.sign(url, seconds).await?)
    }
}

fn not_set_up() -> Error {
    Error::not_found(message!(
        "sidebar_off",
        "the WeCom sidebar is off, or its channel has changed: an admin must save its settings"
    ))
}
