//! What a page inside WeCom needs from its app: the visitor's identity, and JS-SDK signatures.

use std::time::Duration;

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};

use super::app::WECOM;
use crate::{
    ChannelError, Secret, contact_source::with_query, settings::Settings, token::TokenCache,
    wechat::api::Api,
};

/// The errors for a sign-in code that is invalid or used, missing, or expired.
const BAD_CODE: [i64; 3] = [40029, 41008, 42003];

/// A self-built app of a WeCom corporation.
pub struct WecomApp {
    pub(super) api: Api,
    /// The app's AgentId.
    pub agent_id: u64,
    /// The server that replaces WeCom's own.
    pub endpoint: Option<String>,
    /// WeCom limits how often a ticket may be requested.
    ticket: TokenCache,
}

/// The arguments of the JS-SDK's `agentConfig`.
#[derive(Debug)]
pub struct PageSignature {
    /// Seconds since the Unix epoch.
    pub timestamp: i64,
    /// A random string.
    pub nonce: String,
    /// Hexadecimal SHA-1.
    pub signature: String,
}

impl WecomApp {
    pub(super) fn open(settings: &Settings<'_>) -> Result<Self, ChannelError> {
        Ok(Self {
            api: Api::open(&WECOM, settings)?,
            agent_id: settings.integer("agent_id").unwrap_or_default(),
            endpoint: settings.optional("endpoint"),
            ticket: TokenCache::default(),
        })
    }

    /// The corporation's ID.
    pub fn corp_id(&self) -> &str {
        self.api.id()
    }

    /// Checks what the sidebar needs, and returns the app's trusted domain, which can be empty.
    pub async fn test_sidebar(&self) -> Result<String, ChannelError> {
        let path = format!("agent/get?agentid={}", self.agent_id);
        let agent = self.api.read(&path, None).await?;
        // Without this API, the JS-SDK does not name the chat's customer.
        self.api
            .read("externalcontact/get_follow_user_list", None)
            .await?;
        self.ticket.get(self.fetch_ticket()).await?;
        Ok(agent["redirect_domain"]
            .as_str()
            .unwrap_or_default()
            .to_owned())
    }

    /// The user ID for an OAuth code; `None` for an invalid code, or a visitor from outside.
    pub async fn employee(&self, code: &str) -> Result<Option<String>, ChannelError> {
        if !(1..=512).contains(&code.len()) {
            return Ok(None);
        }
        let path = with_query("auth/getuserinfo", &[("code", code)]);
        let reply = self.api.call(&path, None).await?;
        if BAD_CODE.contains(&reply.code) {
            return Ok(None);
        }
        Ok(self.api.success(reply)?["userid"]
            .as_str()
            .map(str::to_owned))
    }

    /// Signs the page at `url`, which has no fragment.
    pub async fn sign(&self, url: &str, timestamp: i64) -> Result<PageSignature, ChannelError> {
        let ticket = self.ticket.get(self.fetch_ticket()).await?;
        let nonce = hex::encode(rand::random::<[u8; 8]>());
        let ticket = ticket.expose();
        let text =
            format!("jsapi_ticket={ticket}&noncestr={nonce}&timestamp={timestamp}&url={url}");
        let signature = hex::encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, text.as_bytes()));
        Ok(PageSignature {
            timestamp,
            nonce,
            signature,
        })
    }

    async fn fetch_ticket(&self) -> Result<(Secret, Duration), ChannelError> {
        let body = self.api.read("ticket/get?type=agent_config", None).await?;
        let ticket = body["ticket"]
            .as_str()
            .ok_or_else(|| self.api.lacks("ticket"))?;
        let lifetime = Duration::from_secs(body["expires_in"].as_u64().unwrap_or(300));
        Ok((Secret::new(ticket), lifetime))
    }
}
