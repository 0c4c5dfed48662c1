//! `/mcp`: the MCP server. Only a bearer token authenticates it, never a browser's session.

use std::sync::Arc;

use axum::body::Body;
use http::{Request, header::WWW_AUTHENTICATE, request::Parts, uri::Authority};
use serde_json::json;
use tagma_core::ErrorKind;
use tagma_mcp::Server;
use tagma_proto::pb::access::v1::{WhoAmIRequest, WhoAmIResponse};

use crate::{
    grpc::{Backend, Error, Result},
    response::{self, Response},
    settings::Settings,
};

const WHO_AM_I: &str = "tagma.access.v1.AuthService/WhoAmI";

/// Where RFC 9728 puts the metadata of a resource, before the resource's own path.
const METADATA: &str = "/.well-known/oauth-protected-resource";

/// Responds to a path under `/.well-known`. Only the metadata of `/mcp` exists.
pub(crate) fn well_known(settings: &Settings, host: &Authority, path: &str) -> Result<Response> {
    let is_metadata = matches!(path.strip_prefix(METADATA), Some("" | "/mcp" | "/mcp/"));
    let Some(issuer) = settings.token_issuer.as_ref().filter(|_| is_metadata) else {
        let message = format!("no such path: only {METADATA} exists, and only with --oidc-issuer");
        return Err(Error::new(ErrorKind::NotFound, message));
    };
    Ok(response::json(&json!({
        "resource": format!("{}/mcp", resource_origin(settings, host)),
        "resource_name": "Tagma",
        "authorization_servers": [issuer.url],
        "scopes_supported": issuer.scopes,
        "bearer_methods_supported": ["header"],
    })))
}

fn challenge(settings: &Settings, host: &Authority) -> String {
    if settings.token_issuer.is_none() {
        return "Bearer".to_owned();
    }
    let origin = resource_origin(settings, host);
    format!("Bearer resource_metadata=\"{origin}{METADATA}/mcp\"")
}

/// A client rejects metadata that names another origin than the one that it has called.
fn resource_origin(settings: &Settings, host: &Authority) -> String {
    let is_alias = settings
        .hosts
        .iter()
        .any(|name| name.eq_ignore_ascii_case(host.host()));
    match &settings.public_url {
        Some(url) if !is_alias => url.origin().to_owned(),
        _ if settings.is_secure() => format!("https://{host}"),
        _ => format!("http://{host}"),
    }
}

/// `backend` must not have the token of a cookie. The body is read only for a known caller.
pub(crate) async fn respond(
    mut backend: Backend,
    settings: &Settings,
    host: &Authority,
    head: &Parts,
    body: Body,
) -> Result<Response> {
    backend.is_mcp = true;
    if settings.has_authentication {
        let caller: Result<WhoAmIResponse> = backend.unary(WHO_AM_I, WhoAmIRequest {}).await;
        if let Err(error) = &caller
            && error.kind() == ErrorKind::Unauthenticated
        {
            let mut response = error.response();
            response::set(&mut response, WWW_AUTHENTICATE, &challenge(settings, host));
            return Ok(response);
        }
        caller?;
    }
    let console_url = match &settings.public_url {
        Some(url) => url.origin().to_owned(),
        None if settings.has_tls => format!("https://{host}"),
        None => format!("http://{host}"),
    };
    let server = Server::new(Arc::new(backend.into_channel()), &console_url);
    let request = Request::from_parts(head.clone(), body);
    Ok(server.respond(request).await.map(Body::new))
}
