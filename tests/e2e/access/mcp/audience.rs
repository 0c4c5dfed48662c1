//! An OIDC token that was issued for `/mcp` works nowhere else.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::free_address;

use super::assistant::Assistant;
use crate::{
    access::store::{Session, Store},
    accounts::provider::Provider,
};

#[test]
fn a_token_for_mcp_is_rejected_by_the_rest_of_the_api() -> Result<()> {
    let provider = Provider::start()?;
    let address = free_address()?;
    let resource = format!("http://{address}/mcp");
    let mut store = Store::empty(&[
        &format!("--http={address}"),
        &format!("--oidc-issuer={}", provider.url()),
        &format!("--oidc-audience=tagma,{resource}"),
        "--oidc-role=growth=marketer",
        "--oidc-mcp-scopes=tagma.mcp",
    ])?;
    let admin = Assistant::of(store.server.process(), &store.admin)?;
    for (audience, works_everywhere) in [
        (json!(resource), false),
        (json!([resource, "account"]), false),
        (json!([resource, "tagma"]), true),
        (json!("tagma"), true),
    ] {
        let claims = json!({"sub": "ann", "groups": ["growth"], "aud": audience});
        let session = Session {
            endpoint: store.admin.endpoint.clone(),
            token: provider.state().sign(claims)?,
        };
        let error = session.ask(&["count", "TRUE"]).err();
        assert_eq!(error.is_none(), works_everywhere, "{audience}: {error:?}");
        assert!(error.is_none_or(|error| error.to_string().contains("only at /mcp")));
        assert_eq!(admin.with(session).count("TRUE")?, 0, "{audience}");
    }
    let metadata = format!("http://{address}/.well-known/oauth-protected-resource/mcp");
    let (_, _, body) = admin.send(admin.http.get(metadata))?;
    let body: Value = serde_json::from_str(&body)?;
    assert_eq!(body["scopes_supported"], json!(["tagma.mcp"]));
    Ok(())
}
