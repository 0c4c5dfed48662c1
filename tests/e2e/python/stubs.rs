//! Stubs for Java and Go come out of the protos as they are.

use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;

use super::environment::{NEEDS, Python, run};
use super::plugins::{self, Plugins};

/// The folder of the protos.
const PROTOS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../proto");

#[test]
fn java_messages_are_generated_from_every_proto_without_hand_edits() -> Result<()> {
    let python = or_skip!(Python::prepare()?, NEEDS);
    let out = generate(&python, &["java"], &[], "")?;
    for class in [
        "segment/v1/CountRequest",
        "ingest/v1/WriteRequest",
        "common/v1/ErrorDetail",
    ] {
        let path = out.path().join(format!("dev/tagma/{class}.java"));
        ensure!(path.is_file(), "no {}", path.display());
    }
    Ok(())
}

#[test]
fn java_and_go_services_are_generated_from_every_proto_without_hand_edits() -> Result<()> {
    let python = or_skip!(Python::prepare()?, NEEDS);
    let plugins = or_skip!(Plugins::prepare()?, plugins::NEEDS);
    let flags = [
        plugins.flag("grpc-java", "grpc_java_plugin"),
        plugins.flag("go", "protoc-gen-go"),
        plugins.flag("go-grpc", "protoc-gen-go-grpc"),
        "--go_opt=module=tagma.dev/proto".to_owned(),
        "--go-grpc_opt=module=tagma.dev/proto".to_owned(),
    ];
    let languages = ["grpc-java", "go", "go-grpc"];
    let out = generate(&python, &languages, &flags, &plugins.libraries()?)?;
    for proto in protos()? {
        let place = proto.strip_prefix(PROTOS)?.with_extension("");
        let folder = place.parent().context("a proto without a folder")?;
        let (place, folder) = (place.display(), folder.display());
        let mut expected = vec![format!("{place}.pb.go")];
        let text = fs::read_to_string(&proto)?;
        let services = text
            .lines()
            .filter_map(|line| line.strip_prefix("service "));
        for service in services.filter_map(|line| line.strip_suffix(" {")) {
            expected.push(format!("{place}_grpc.pb.go"));
            expected.push(format!("dev/{folder}/{service}Grpc.java"));
        }
        for file in expected {
            ensure!(out.path().join(&file).is_file(), "no {file}");
        }
    }
    Ok(())
}

/// What protoc makes of all protos by the generators of these names; `libraries` are those of
/// plugins.
fn generate(
    python: &Python,
    generators: &[&str],
    flags: &[String],
    libraries: &str,
) -> Result<TempDir> {
    let out = tempfile::tempdir()?;
    let mut protoc = python.program("protoc");
    protoc.env("LD_LIBRARY_PATH", libraries).args(flags);
    protoc.arg(format!("--proto_path={PROTOS}"));
    for generator in generators {
        protoc.arg(format!("--{generator}_out={}", out.path().display()));
    }
    protoc.args(protos()?);
    run(protoc, None)?;
    Ok(out)
}

fn protos() -> Result<Vec<PathBuf>> {
    let protos = files(&Path::new(PROTOS).join("tagma"), "proto")?;
    ensure!(!protos.is_empty(), "no protos in {PROTOS}");
    Ok(protos)
}

/// The files below a folder that end in `.extension`.
fn files(folder: &Path, extension: &str) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            found.extend(files(&path, extension)?);
        } else if path.extension().is_some_and(|own| own == extension) {
            found.push(path);
        }
    }
    Ok(found)
}
