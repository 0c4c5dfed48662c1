//! Every RPC of the descriptors, called without credentials, without permissions, and by each role.

use std::{collections::BTreeMap, time::Duration};

use anyhow::{Context, Result};
use tagma_proto::{
    channel::connect,
    pb::segment::v1::{WriteListRequest, list_service_client::ListServiceClient},
};
use tonic::{Code, Status, body::Body};
use tower::ServiceExt;

use super::{
    matrix::ROLES,
    rpc_table::{INTERNAL, declared_paths, public_rpcs},
    store::Store,
};

const FLIGHT: [&str; 10] = [
    "Handshake",
    "ListFlights",
    "GetFlightInfo",
    "PollFlightInfo",
    "GetSchema",
    "DoGet",
    "DoPut",
    "DoExchange",
    "DoAction",
    "ListActions",
];

/// What answers without credentials.
const OPEN: [&str; 10] = [
    "AuthService/Login",
    "CallbackService/GetUnsubscription",
    "CallbackService/Receive",
    "CallbackService/Unsubscribe",
    "FlightService/Handshake",
    "Health/Check",
    "LinkService/RecordClick",
    "LinkService/ResolveLink",
    "SidebarService/GetSidebar",
    "SidebarService/LoginWithWecom",
];

/// What answers any valid token.
const FOR_EVERY_TOKEN: [&str; 10] = [
    "AccessService/CreateToken",
    "AccessService/ListTokens",
    "AccessService/RevokeToken",
    "AuthService/ChangePassword",
    "AuthService/Logout",
    "AuthService/WhoAmI",
    "ClusterService/Status",
    // The permission depends on the kind: see `deletion.rs`.
    "DocumentService/DeleteDocument",
    "ServerReflection/ServerReflectionInfo",
    "TagService/AwaitRefresh",
];

fn paths() -> Result<Vec<String>> {
    let flight = FLIGHT.map(|method| format!("/arrow.flight.protocol.FlightService/{method}"));
    let mut paths = flight.to_vec();
    paths.push("/grpc.health.v1.Health/Check".to_owned());
    paths.push("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo".to_owned());
    paths.extend(declared_paths()?);
    Ok(paths)
}

/// The status of a call with one empty message, which claims to come from another coordinator.
async fn call(endpoint: &str, path: &str, token: Option<&str>) -> Result<Status> {
    let mut request = http::Request::post(path)
        .header("content-type", "application/grpc")
        .header("tagma-forwarded", "1");
    if let Some(token) = token {
        request = request.header("authorization", format!("Bearer {token}"));
    }
    let request = request.body(Body::new("\0".repeat(5)))?;
    let response = connect(endpoint)?.oneshot(request).await?;
    Ok(Status::from_header_map(response.headers()).unwrap_or_else(|| Status::ok("")))
}

#[tokio::test(flavor = "multi_thread")]
async fn no_rpc_answers_without_credentials_or_without_its_permission() -> Result<()> {
    let store = Store::empty(&[])?;
    let powerless = store.session(&["--role", "staff", "--deny", "browse", "--deny", "lookup"])?;
    let (mut found, mut expected) = (BTreeMap::new(), BTreeMap::new());
    for path in paths()? {
        let name = path.rsplit('.').next().context("a path")?;
        let anonymous = call(&powerless.endpoint, &path, None).await?;
        let known = call(&powerless.endpoint, &path, Some(&powerless.token)).await?;
        let outcome = (
            anonymous.code() == Code::Unimplemented && known.code() == Code::Unimplemented,
            tagma_proto::from_status(&anonymous)
                .reason
                .map(|reason| reason.name())
                == Some("credentials_missing"),
            known.code() == Code::PermissionDenied && known.message().contains("lacks the"),
        );
        let is_internal = INTERNAL.iter().any(|service| name.starts_with(service));
        let is_guarded = !is_internal && !OPEN.contains(&name);
        let needs_permission = is_guarded && !FOR_EVERY_TOKEN.contains(&name);
        // These two check their own credentials and permissions, which the requests lack.
        if !["FlightService/Handshake", "AccessService/CreateToken"].contains(&name) {
            found.insert(path.clone(), outcome);
            expected.insert(path.clone(), (is_internal, is_guarded, needs_permission));
        } else {
            assert_eq!(anonymous.code(), Code::Unauthenticated, "{path}");
        }
    }
    assert!(found.len() > 100, "{}", found.len());
    found.retain(|path, outcome| expected[path] != *outcome);
    assert_eq!(
        found,
        BTreeMap::new(),
        "(absent, needs credentials, needs a permission)"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn each_role_may_call_exactly_the_rpcs_of_its_permissions() -> Result<()> {
    let (store, mut wrong) = (Store::empty(&[])?, Vec::new());
    let roles = ROLES.map(|(role, permissions, _)| (role, permissions));
    for (role, permissions) in roles
        .into_iter()
        .chain([("collector", "collect"), ("decider", "decide")])
    {
        let session = store.session(&["--role", role])?;
        let granted = Vec::from_iter(permissions.split_whitespace());
        let mut rpcs = Vec::from_iter(public_rpcs()?);
        rpcs.sort_by_key(|(name, _)| name == "Auth/Logout");
        for (name, rpc) in rpcs {
            let status = call(&session.endpoint, &rpc.path, Some(&session.token)).await?;
            let is_denied =
                status.code() == Code::PermissionDenied && status.message().contains("lacks the");
            if is_denied == rpc.is_allowed_with(&granted) {
                wrong.push(format!("{role}: {name}: {}", status.message()));
            }
        }
    }
    assert_eq!(wrong, Vec::<String>::new());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_is_held_open_ends_when_its_token_is_revoked() -> Result<()> {
    let store = Store::empty(&[])?;
    let (session, id) = store.token(&["--role", "marketer"])?;
    let request = session.request(futures::stream::pending::<WriteListRequest>())?;
    let mut client = ListServiceClient::new(connect(&session.endpoint)?);
    let held = tokio::spawn(async move { client.write_list(request).await.map(drop) });
    store.admin.ask(&["token", "revoke", &id])?;
    let ended = tokio::time::timeout(Duration::from_secs(5), held).await??;
    assert_eq!(
        ended.map_err(|status| status.code()),
        Err(Code::Unauthenticated)
    );
    Ok(())
}
