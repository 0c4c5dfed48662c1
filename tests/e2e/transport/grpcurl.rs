//! grpcurl, as an example of a Go client, shows the server's real error.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};
use tagma_tests::harness::Server;

#[test]
fn grpcurl_shows_the_code_the_message_and_the_detail() -> Result<()> {
    let Some(grpcurl) = find_or_install()? else {
        println!("skipped: needs grpcurl, or micromamba to install it");
        return Ok(());
    };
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

/// The machine's grpcurl, or one from conda-forge that is installed once; `None` without both.
fn find_or_install() -> Result<Option<PathBuf>> {
    let prefix = Path::new(env!("CARGO_TARGET_TMPDIR")).join("grpcurl");
    let installed = prefix.join("bin/grpcurl");
    let starts = |program: &Path| Command::new(program).arg("--version").output().is_ok();
    let candidates = [PathBuf::from("grpcurl"), installed.clone()];
    if let Some(found) = candidates.into_iter().find(|program| starts(program)) {
        return Ok(Some(found));
    }
    if !starts(Path::new("micromamba")) {
        return Ok(None);
    }
    let output = Command::new("micromamba")
        .args(["create", "--yes", "--quiet", "--channel", "conda-forge"])
        .args(["grpcurl", "--prefix"])
        .arg(prefix)
        .output()?;
    let message = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "cannot install grpcurl: {message}");
    Ok(Some(installed))
}
