//! The state of a browser's sign-in, sign-in by password, and sign-out.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::body::Body;
use http::{request::Parts, uri::Authority};
use serde_json::{Value, json};
use tagma_core::ErrorKind;
use tagma_proto::pb::access::v1::{
    LoginRequest, LoginResponse, LogoutRequest, LogoutResponse, WhoAmIRequest, WhoAmIResponse,
};

use super::cookies::{Cookies, REFRESH, SESSION};
use crate::{
    grpc::{Backend, Error, Result},
    request::{ANONYMOUS_BYTES_MAX, media_type, read_body},
    response::{self, Response},
    settings::Settings,
};

const LOGIN: &str = "tagma.access.v1.AuthService/Login";
const LOGOUT: &str = "tagma.access.v1.AuthService/Logout";
const WHO_AM_I: &str = "tagma.access.v1.AuthService/WhoAmI";

/// One request of a browser under `/auth/`.
pub(crate) struct Browser<'a> {
    pub(crate) settings: &'a Settings,
    pub(crate) head: &'a Parts,
    pub(crate) host: &'a Authority,
    pub(crate) cookies: &'a Cookies,
    pub(crate) backend: &'a Backend,
}

impl Browser<'_> {
    /// `GET /auth/session`: whether a sign-in is needed, and which kinds there are.
    pub(crate) async fn session(&self) -> Response {
        let (mut is_signed_in, mut actor) = (false, None);
        if self.settings.has_authentication
            && let Some(token) = self.cookies.session()
        {
            // A cluster that cannot check the token right now has not rejected it.
            let checked = self.check_token(&token).await;
            is_signed_in = !checked.as_ref().is_err_and(is_rejection);
            actor = checked.ok().map(|caller| caller.actor);
        }
        let is_admitted = !self.settings.has_authentication || actor.is_some();
        let mut state = json!({
            "authentication": self.settings.has_authentication,
            "oidc": self.settings.oidc.is_some(),
            "signedIn": is_signed_in,
            "actor": actor.unwrap_or_default(),
        });
        if let Some(url) = &self.settings.manual_url {
            state["manualUrl"] = json!(url);
        }
        if is_admitted && let Some(steps) = &self.settings.demo_steps {
            let steps = steps.borrow().clone();
            if !steps.is_null() {
                state["demoSteps"] = steps;
            }
        }
        response::json(&state)
    }

    /// `POST /auth/sign-in`: exchanges a user name and password for a session cookie.
    pub(crate) async fn sign_in(&self, body: Body) -> Result<Response> {
        self.require_json()?;
        let body = read_body(body, ANONYMOUS_BYTES_MAX).await?;
        let fields: Value = serde_json::from_slice(&body).unwrap_or_default();
        let (Some(user), Some(password)) = (fields["user"].as_str(), fields["password"].as_str())
        else {
            let rule = "the body must be a JSON object with the strings `user` and `password`";
            return Err(Error::invalid(rule));
        };
        let request = LoginRequest {
            user: user.to_owned(),
            password: password.to_owned(),
        };
        let login: LoginResponse = self.backend.unary(LOGIN, request).await?;
        let lifetime = login
            .token
            .map(|token| seconds_until(token.expires_unix_us));
        let mut response = signed_in(true);
        self.cookies
            .set(&mut response, SESSION, &login.secret, lifetime);
        self.cookies.remove(&mut response, REFRESH);
        Ok(response)
    }

    /// `POST /auth/sign-out`: revokes the session and removes the cookies. The cookies are removed
    /// even if the cluster is unavailable, so that a shared computer is not left signed in.
    pub(crate) async fn sign_out(&self) -> Result<Response> {
        self.require_json()?;
        if self.cookies.session().is_some() {
            let ended: Result<LogoutResponse> = self.backend.unary(LOGOUT, LogoutRequest {}).await;
            if let Some(error) = ended.err().filter(|error| !is_rejection(error)) {
                tracing::warn!(%error, "cannot revoke the session of a browser that signed out");
            }
        }
        let mut response = signed_in(false);
        self.cookies.remove(&mut response, SESSION);
        self.cookies.remove(&mut response, REFRESH);
        Ok(response)
    }

    /// Asks the gRPC routes whether they accept `token`.
    pub(super) async fn check_token(&self, token: &str) -> Result<WhoAmIResponse> {
        let mut backend = self.backend.clone();
        backend.set_token(token);
        backend.unary(WHO_AM_I, WhoAmIRequest {}).await
    }

    /// A form on another site cannot send this content type.
    pub(super) fn require_json(&self) -> Result<()> {
        if media_type(&self.head.headers) == "application/json" {
            Ok(())
        } else {
            Err(Error::wrong_content_type("application/json"))
        }
    }
}

pub(super) fn signed_in(is_signed_in: bool) -> Response {
    response::json(&json!({"signedIn": is_signed_in}))
}

/// Whether the credentials were examined and not accepted.
pub(super) fn is_rejection(error: &Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::Unauthenticated | ErrorKind::PermissionDenied
    )
}

fn seconds_until(unix_us: i64) -> u64 {
    let end = UNIX_EPOCH + Duration::from_micros(unix_us.try_into().unwrap_or_default());
    let left = end.duration_since(SystemTime::now()).unwrap_or_default();
    left.as_secs() + 1
}
