//! Routes each request to the API, MCP, events, sign-in, callbacks, links or the console's files.

use std::net::SocketAddr;

use axum::body::Body;
use http::{Method, Request, StatusCode, header::ALLOW, request::Parts};
use tagma_core::ErrorKind;
use tagma_transport::ObservedRoutes;

use crate::{
    api, assets, callbacks,
    events::{Endpoint, MemoryBudget, allow_any_origin},
    grpc::{Backend, Error, Result},
    links::Links,
    mcp,
    origin::{check_host, check_origin},
    response::{self, Response},
    settings::Settings,
    sign_in::{Browser, Cookies},
    unsubscribe,
};

/// Everything that the HTTP port serves.
pub struct Site {
    routes: ObservedRoutes,
    settings: Settings,
    event_memory: MemoryBudget,
    links: Links,
}

impl Site {
    /// `routes` must be the services for clients, without those for other nodes.
    pub fn new(routes: ObservedRoutes, settings: Settings) -> Self {
        Self {
            routes,
            settings,
            event_memory: MemoryBudget::new(),
            links: Links::new(),
        }
    }

    pub(crate) async fn respond(
        &self,
        request: Request<Body>,
        peer: Option<SocketAddr>,
    ) -> Response {
        let (head, body) = request.into_parts();
        let routed = self.route(&head, body, peer).await;
        response::with_defaults(routed.unwrap_or_else(|error| error.response()))
    }

    async fn route(&self, head: &Parts, body: Body, peer: Option<SocketAddr>) -> Result<Response> {
        let is_get = head.method == Method::GET || head.method == Method::HEAD;
        // Links can have a domain of their own, on which nothing else needs to be served.
        if let Some(rest) = head.uri.path().strip_prefix("/l/").filter(|_| is_get) {
            let backend = Backend::new(self.routes.clone(), &head.headers, peer)?;
            return Ok(self.links.follow(backend, rest, head).await);
        }
        // So can the unsubscribe page. Its token is the only authentication.
        if let Some(token) = head.uri.path().strip_prefix("/unsubscribe/") {
            let backend = Backend::new(self.routes.clone(), &head.headers, peer)?;
            if is_get {
                return Ok(unsubscribe::ask(&backend, token).await);
            } else if head.method == Method::POST {
                return Ok(unsubscribe::confirm(&backend, token, head.uri.query()).await);
            }
        }
        let host = check_host(&head.headers, &self.settings)?;
        if let Some(endpoint) = Endpoint::of(head.uri.path()) {
            // Without write keys, any page that the user opens could write to a local server.
            if !self.settings.has_authentication {
                check_origin(&head.headers, &host, &self.settings)?;
            }
            let backend = Backend::new(self.routes.clone(), &head.headers, peer)?;
            return Ok(self.collect(endpoint, backend, head, body).await);
        }
        if matches!(head.uri.path(), "/mcp" | "/mcp/") {
            check_origin(&head.headers, &host, &self.settings)?;
            let backend = Backend::new(self.routes.clone(), &head.headers, peer)?;
            return mcp::respond(backend, &self.settings, &host, head, body).await;
        }
        if !is_get && head.method != Method::POST {
            return Ok(wrong_method("GET, HEAD, POST"));
        }
        let path = head.uri.path().strip_prefix('/').unwrap_or_default();
        let (area, rest) = path.split_once('/').unwrap_or((path, ""));
        // A signature or token authenticates these, never a cookie, so any site may send them.
        if !is_get && area != "callbacks" {
            check_origin(&head.headers, &host, &self.settings)?;
        }
        let cookies = Cookies::new(&head.headers, &host, self.settings.is_secure());
        let mut backend = Backend::new(self.routes.clone(), &head.headers, peer)?;
        if let Some(token) = cookies.session() {
            backend.set_default_token(&token);
        }
        let browser = Browser {
            settings: &self.settings,
            head,
            host: &host,
            cookies: &cookies,
            backend: &backend,
        };
        match (is_get, area, rest) {
            (true, "api", "openapi.json") => Ok(api::openapi(&head.headers).await),
            (false, "api", _) => api::call(&backend, rest, &head.headers, body).await,
            (false, "download", _) => Ok(api::download(&backend, rest, &head.headers, body).await),
            (_, "callbacks", _) => callbacks::receive(&backend, rest, head, body).await,
            (true, "auth", "session") => Ok(browser.session().await),
            (false, "auth", "sign-in") => browser.sign_in(body).await,
            (false, "auth", "sign-out") => browser.sign_out().await,
            (false, "auth", "refresh") => browser.refresh().await,
            (true, "auth", "oidc/start") => Ok(browser.start_oidc().await),
            (true, "auth", "oidc/callback") => Ok(browser.finish_oidc().await),
            (true, "auth", "wecom/start") => Ok(browser.start_wecom().await),
            (true, "auth", "wecom/callback") => Ok(browser.finish_wecom().await),
            (true, "wecom", "") => assets::page(&head.headers)
                .await
                .map(response::with_wecom_bridge),
            (true, name, "") if name.starts_with("WW_verify_") => {
                browser.wecom_verification(name).await
            }
            (true, "api" | "download", _) | (true, "auth", "sign-in" | "sign-out" | "refresh") => {
                Ok(wrong_method("POST"))
            }
            (true, ".well-known", _) => mcp::well_known(&self.settings, &host, head.uri.path()),
            (true, "assets", _) => assets::file(rest, &head.headers).await,
            (false, _, _) | (true, "auth", _) => {
                let message = "no such path: call POST /api/PACKAGE.SERVICE/METHOD, as listed in \
                               /api/openapi.json";
                Err(Error::new(ErrorKind::NotFound, message))
            }
            (true, _, _) => assets::page(&head.headers).await,
        }
    }

    async fn collect(
        &self,
        endpoint: Endpoint<'_>,
        backend: Backend,
        head: &Parts,
        body: Body,
    ) -> Response {
        let response = endpoint.respond(backend, &self.event_memory, &self.settings, head, body);
        let mut response = response.await.unwrap_or_else(|error| error.response());
        allow_any_origin(&head.headers, &mut response);
        response
    }
}

pub(crate) fn wrong_method(allowed: &str) -> Response {
    let error = Error::invalid(format!("this HTTP method is not allowed: use {allowed}"));
    let mut response = error.with_status(StatusCode::METHOD_NOT_ALLOWED).response();
    response::set(&mut response, ALLOW, allowed);
    response
}
