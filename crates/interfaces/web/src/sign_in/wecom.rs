//! Sign-in inside the WeCom client, and the file with which WeCom verifies the console's domain.
//!
//! The browser always returns to `/wecom?outcome=NAME`.

use tagma_auth::OidcAttempt;
use tagma_core::ErrorKind;
use tagma_proto::pb::access::v1::{
    GetSidebarRequest, GetSidebarResponse, LoginWithWecomRequest, LoginWithWecomResponse,
};

use super::{
    browser::Browser,
    cookies::{ATTEMPT, REFRESH, SESSION},
    oidc::{ATTEMPT_SECONDS, redirect},
};
use crate::{
    grpc::{Error, Result},
    request::form_field,
    response::{self, Response},
};

const GET_SIDEBAR: &str = "tagma.access.v1.SidebarService/GetSidebar";
const LOGIN: &str = "tagma.access.v1.SidebarService/LoginWithWecom";
const AUTHORIZE_URL: &str = "https://open.weixin.qq.com/connect/oauth2/authorize";

impl Browser<'_> {
    /// `GET /auth/wecom/start`: sends the browser to WeCom, which returns it without a prompt.
    pub(crate) async fn start_wecom(&self) -> Response {
        let sidebar = match self.sidebar().await {
            Ok(sidebar) if sidebar.settings.is_some() && !sidebar.suspended => sidebar,
            Ok(_) => return outcome("off"),
            Err(_) => return outcome("unavailable"),
        };
        let attempt = OidcAttempt::generate();
        let query = form_urlencoded::Serializer::new(String::new())
            .append_pair("appid", &sidebar.corp_id)
            .append_pair("redirect_uri", &self.callback_url("wecom"))
            .append_pair("response_type", "code")
            .append_pair("scope", "snsapi_base")
            .append_pair("state", &state(attempt.secret()))
            .append_pair("agentid", &sidebar.agent_id.to_string())
            .finish();
        let mut response = redirect(&format!("{AUTHORIZE_URL}?{query}#wechat_redirect"));
        self.cookies.set(
            &mut response,
            ATTEMPT,
            attempt.secret(),
            Some(ATTEMPT_SECONDS),
        );
        response
    }

    /// `GET /auth/wecom/callback`: redeems WeCom's code. A failure ends any earlier sign-in.
    pub(crate) async fn finish_wecom(&self) -> Response {
        let query = self.head.uri.query().unwrap_or_default().as_bytes();
        let expected = self.cookies.get(ATTEMPT).map(|secret| state(&secret));
        if expected.is_none() || expected != form_field(query, "state") {
            return outcome("rejected");
        }
        let code = form_field(query, "code").unwrap_or_default();
        let login: Result<LoginWithWecomResponse> = self
            .backend
            .unary(LOGIN, LoginWithWecomRequest { code })
            .await;
        let mut response = outcome(match login.as_ref().map_err(Error::kind) {
            Ok(_) => "ok",
            Err(ErrorKind::PermissionDenied) => "no_user",
            Err(ErrorKind::Unauthenticated) => "rejected",
            Err(_) => "unavailable",
        });
        let secret = login.unwrap_or_default().secret;
        self.cookies.set(&mut response, SESSION, &secret, None);
        self.cookies.remove(&mut response, REFRESH);
        self.cookies.remove(&mut response, ATTEMPT);
        response
    }

    /// `GET /WW_verify_CONTENT.txt`, only for the content that an admin has entered.
    pub(crate) async fn wecom_verification(&self, name: &str) -> Result<Response> {
        let content = self.sidebar().await?.verification;
        if content.is_empty() || name != format!("WW_verify_{content}.txt") {
            let message = "no such file: enter its content in the settings of the WeCom sidebar";
            return Err(Error::new(ErrorKind::NotFound, message));
        }
        Ok(response::with_type("text/plain", content))
    }

    async fn sidebar(&self) -> Result<GetSidebarResponse> {
        self.backend.unary(GET_SIDEBAR, GetSidebarRequest {}).await
    }
}

/// WeCom allows only letters and digits here.
fn state(secret: &str) -> String {
    blake3::hash(secret.as_bytes()).to_hex().to_string()
}

fn outcome(name: &str) -> Response {
    redirect(&format!("/wecom?outcome={name}"))
}
