//! grpcurl, as an example of a Go client, shows the server's real error.

use std::process::Command;

use anyhow::Result;
use tagma_tests::harness::Server;

use crate::conda::find_or_install;

#[test]
fn grpcurl_shows_the_code_the_message_and_the_detail() -> Result<()> {
    let grpcurl = or_skip!(
        find_or_install("grpcurl", "grpcurl")?,
        "grpcurl, or micromamba to install it"
    );
    let server = Server::start()?;
    let address = server.client().endpoint().trim_start_matches("http://");
    let output = Command::new(grpcurl)
        .args(["-plaintext", "-d", r#"{"expr":"no_such_tag = 1"}"#, address])
        .arg("tagma.segment.v1.SegmentService/Count")
        .output()?;
    let text = String::from_utf8_lossy(&output.stderr);
    for expected in [
        "Code: InvalidArgument",
        "no_such_tag",
        "tagma.common.v1.ErrorDetail",
        r#""kind": "invalid""#,
    ] {
        assert!(text.contains(expected), "no {expected} in: {text}");
    }
    Ok(())
}
