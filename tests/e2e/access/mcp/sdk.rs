//! The official Python SDK as the client. This is the suite `mcp`.

use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::{binary, free_address};

use super::{
    assistant::{Assistant, texts},
    shoppers::{self, count},
    tools::is_lapsed,
};
use crate::{
    access::store::Store,
    accounts::provider::Provider,
    python::environment::{NEEDS, Python},
};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/python/mcp_sdk.py");
const SIGN_IN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/python/mcp_sign_in.py");
const PINS: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/e2e/python/mcp_requirements.txt"
);

#[test]
fn the_official_sdk_goes_from_a_tag_search_to_a_saved_draft() -> Result<()> {
    let python = or_skip!(Python::with_pins(Path::new(PINS), "python-mcp")?, NEEDS);
    let mut store = shoppers::open()?;
    let marketer = store.session(&["--role", "marketer"])?;
    let url = Assistant::of(store.server.process(), &marketer)?.url;
    let token_file = store.file("marketer.token", &marketer.token)?;
    let program = binary()?.to_string_lossy().into_owned();
    let printed = python.run(&[SCRIPT, &url, &program, &marketer.endpoint, &token_file])?;
    let drafts: Value = serde_json::from_str(&printed)?;
    let expressions = texts(&drafts, "expression");
    assert_eq!(expressions.len(), 4, "{drafts}");
    for (position, expression) in expressions.into_iter().enumerate() {
        let saved = marketer.ask(&["count", expression])?;
        let counts = json!([drafts[position]["count"], saved["count"]]);
        assert_eq!(counts, json!([count(is_lapsed), count(is_lapsed)]));
    }
    Ok(())
}

#[test]
fn the_official_sdk_signs_in_at_the_oidc_provider() -> Result<()> {
    let python = or_skip!(Python::with_pins(Path::new(PINS), "python-mcp")?, NEEDS);
    let provider = Provider::start()?;
    provider
        .state()
        .users
        .insert("ann".to_owned(), json!({"groups": ["growth"]}));
    let address = free_address()?;
    let url = format!("http://{address}/mcp");
    let _store = Store::empty(&[
        &format!("--http={address}"),
        &format!("--oidc-issuer={}", provider.url()),
        &format!("--oidc-audience=tagma,{url}"),
        "--oidc-role=growth=marketer",
    ])?;
    let counted: Value = serde_json::from_str(&python.run(&[SIGN_IN, &url, "ann"])?)?;
    assert_eq!(counted["count"], 0, "{counted}");
    Ok(())
}
