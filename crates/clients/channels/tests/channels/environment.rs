//! Settings, secrets and the allow-list. No test here opens a connection.

use std::{collections::BTreeSet, fs, os::unix::fs::symlink};

use serde_json::json;
use tagma_channels::{Environment, Mode, Secret, kinds, validate_settings};

use crate::support::rejection;

#[test]
fn the_allow_list_matches_whole_hosts_and_ports() {
    let patterns = [
        "hooks.example",
        "*.Corp.example",
        "api.example:8443",
        "[::1]",
        "127.0.0.1:81",
    ];
    let allowed_hosts = patterns.map(str::to_owned).to_vec();
    let environment = Environment {
        allowed_hosts,
        ..Environment::default()
    };
    for url in [
        "https://hooks.example/a?b=c",
        "http://HOOKS.example:8080",
        "https://a.b.corp.example",
        "https://api.example:8443/",
        "http://[::1]:9/",
        "http://127.0.0.1:81",
    ] {
        assert!(environment.check_url(url).is_ok(), "{url}");
        assert!(Environment::default().check_url(url).is_err(), "{url}");
    }
    for url in [
        "https://hooks.example.other.example",
        "https://sub.hooks.example",
        "https://corp.example",
        "https://notcorp.example",
        "https://api.example",
        "http://127.0.0.1:82",
        "https://hooks.example@other.example",
        "https://user:hunter2@hooks.example",
        "https://other.example\\@hooks.example",
        "https://other.example/hooks.example?token=hunter2",
        "ftp://hooks.example",
        "hooks.example",
    ] {
        let error = environment.check_url(url).expect_err(url);
        assert!(!error.to_string().contains("hunter2"), "{error}");
    }
    assert!(
        patterns
            .iter()
            .all(|pattern| Environment::validate_host_pattern(pattern).is_ok())
    );
    for pattern in [
        "",
        "*",
        "a.*.example",
        "https://hooks.example",
        "hooks.example/path",
    ] {
        assert!(
            Environment::validate_host_pattern(pattern).is_err(),
            "{pattern}"
        );
    }
}

#[test]
fn every_kind_checks_the_host_that_its_settings_name() {
    let mut environment = Environment::loopback(&[("S", "secret")]);
    environment.allowed_hosts.clear();
    environment.file_roots.push("s3://bucket".to_owned());
    for kind in kinds().iter().filter(|kind| !kind.is_simulated()) {
        let mut settings = json!({});
        for field in kind.settings {
            settings[field.name] = match field.name {
                "url" | "remove_url" | "endpoint" => json!("http://127.0.0.1:1"),
                "host" => json!("127.0.0.1"),
                "brokers" => json!("127.0.0.1:1"),
                "location" => json!("s3://bucket"),
                "access_token" => json!("env:S"),
                _ if !field.required => continue,
                _ if field.secret => json!("env:S"),
                _ => json!(field.choices.first().unwrap_or(&"1")),
            };
        }
        let error = rejection(kind.name, settings, &environment);
        assert!(
            error.contains("is not an allowed channel host"),
            "{}: {error}",
            kind.name
        );
    }
}

#[test]
fn only_allowed_variables_are_secrets() {
    let mut environment = Environment::default();
    for name in ["TAGMA_SECRET_A", "OTHER"] {
        environment
            .variables
            .insert(name.to_owned(), Secret::new(" hunter2\n"));
    }
    assert_eq!(
        environment.secret("env:TAGMA_SECRET_A").unwrap().expose(),
        "hunter2"
    );
    assert!(!format!("{environment:?}").contains("hunter2"));
    for (reference, expected) in [
        ("env:OTHER", "not allowed"),
        ("env:TAGMA_SECRET_NOT_SET_ANYWHERE", "not set"),
        ("env:TAGMA_SECRET_A=", "must be env:NAME"),
        ("file:relative", "must be env:NAME"),
        ("hunter2", "must be env:NAME"),
    ] {
        let error = environment.secret(reference).unwrap_err().to_string();
        assert!(
            error.contains(expected) && !error.contains("hunter2"),
            "{error}"
        );
    }
}

#[test]
fn secret_files_stay_within_their_directory() {
    let root = tempfile::tempdir().unwrap();
    let path = |name: &str| root.path().join(name);
    for directory in ["secrets/..data", "secrets-other"] {
        fs::create_dir_all(path(directory)).unwrap();
        fs::write(path(directory).join("key"), "hunter2\n").unwrap();
    }
    // Kubernetes mounts a secret as a link within its directory.
    symlink("..data/key", path("secrets/key")).unwrap();
    symlink("../secrets-other/key", path("secrets/outside")).unwrap();
    fs::write(path("secrets/large"), "x".repeat(70_000)).unwrap();
    fs::write(path("secrets/empty"), "\n").unwrap();
    let environment = Environment {
        secret_directories: vec![path("secrets")],
        ..Environment::default()
    };
    let read = |name| environment.secret(&format!("file:{}", path(name).display()));
    assert_eq!(read("secrets/key").unwrap().expose(), "hunter2");
    for (name, expected) in [
        ("secrets/../secrets-other/key", "not in an allowed"),
        ("secrets-other/key", "not in an allowed"),
        ("secrets-other/missing", "not in an allowed"),
        ("secrets/outside", "not in an allowed"),
        ("secrets/missing", "not a file"),
        ("secrets/..data", "not a file"),
        ("secrets/large", "larger than"),
        ("secrets/empty", "is empty"),
    ] {
        let error = read(name).unwrap_err().to_string();
        assert!(error.contains(expected), "{name}: {error}");
    }
}

#[test]
fn settings_are_validated_without_quoting_their_values() {
    let url = "https://hooks.example";
    for (kind, settings, expected) in [
        ("fax", json!({}), "unknown channel kind"),
        ("webhook", json!({"url": url}), "`secret` is required"),
        (
            "webhook",
            json!({"url": url, "secret": "hunter2"}),
            "must be a reference",
        ),
        (
            "webhook",
            json!({"url": url, "secrt": "hunter2"}),
            "unknown setting `secrt`",
        ),
        (
            "webhook",
            json!({"url": url, "secret": "env:S", "timeout_ms": -1}),
            "non-negative",
        ),
        (
            "email",
            json!({"host": "h", "from": "f", "security": "hunter2"}),
            "one of starttls",
        ),
    ] {
        let error = validate_settings(kind, settings.as_object().unwrap())
            .unwrap_err()
            .to_string();
        assert!(
            error.contains(expected) && !error.contains("hunter2"),
            "{error}"
        );
    }
}

#[test]
fn kinds_have_distinct_names_and_only_sends_have_content() {
    let names: BTreeSet<_> = kinds().iter().map(|kind| kind.name).collect();
    assert_eq!(names.len(), kinds().len());
    for kind in kinds() {
        assert_eq!(
            kind.content.is_empty(),
            kind.mode == Mode::Sync,
            "{}",
            kind.name
        );
    }
}
