//! Change files in a directory and in a bucket.

use std::{collections::BTreeMap, fs, os::unix::fs::symlink};

use serde_json::{Value, json};
use tagma_channels::{ChannelError, Environment, SyncSummary};
use tagma_fake_channels::{Request, Response, Server, Service};

use crate::support::{change, open_in, rejection};

const SUMMARY: SyncSummary = SyncSummary {
    time_us: 1_700_000_000_000_000,
    members: 2,
};

fn environment(root: &str) -> Environment {
    let variables = [
        ("ID", "channel-key"),
        ("OTHER", "other-key"),
        ("KEY", "hunter2"),
    ];
    Environment {
        file_roots: vec![root.to_owned()],
        ..Environment::loopback(&variables)
    }
}

#[tokio::test]
async fn changes_are_numbered_across_restarts_and_listed_in_a_manifest() {
    let root = tempfile::tempdir().unwrap();
    let (environment, location) = (
        environment(root.path().to_str().unwrap()),
        root.path().join("out"),
    );
    let open = || open_in("files", json!({"location": location}), &environment).unwrap();
    let channel = open();
    channel.test().await.unwrap();
    let set = channel.prepare_set("会员").await.unwrap();
    channel
        .change_set(&set, &change("z", &["a", "b,\"c\""], &[]))
        .await
        .unwrap();
    channel.finish_sync(&set, &SUMMARY).await.unwrap();
    let channel = open();
    channel
        .change_set(&set, &change("y", &["d"], &["a"]))
        .await
        .unwrap();
    channel.finish_sync(&set, &SUMMARY).await.unwrap();

    let read = |name: &str| fs::read_to_string(location.join("会员").join(name)).unwrap();
    let first = "change,oneid,address\nadd,4294967296,\"a\"\nadd,4294967297,\"b,\"\"c\"\"\"\n";
    let second = "change,oneid,address\nremove,4294967296,\"a\"\nadd,4294967296,\"d\"\n";
    assert_eq!(read("changes/0000000001-z.csv"), first);
    assert_eq!(read("changes/0000000002-y.csv"), second);
    let manifest = json!({
        "version": 1, "set": "会员", "time": "2023-11-14T22:13:20Z", "members": 2,
        "files": [
            {"path": "changes/0000000001-z.csv", "bytes": first.len()},
            {"path": "changes/0000000002-y.csv", "bytes": second.len()},
        ],
    });
    assert_eq!(
        serde_json::from_str::<Value>(&read("manifest.json")).unwrap(),
        manifest
    );
}

#[tokio::test]
async fn erased_addresses_leave_all_files_and_the_manifest_has_the_new_sizes() {
    let root = tempfile::tempdir().unwrap();
    let environment = environment(root.path().to_str().unwrap());
    let channel = open_in("files", json!({"location": root.path()}), &environment).unwrap();
    let set = channel.prepare_set("vip").await.unwrap();
    let added = change("z", &["a,1", "=b,\"c\"", "old"], &[]);
    for change in [added, change("y", &[], &["a,1"])] {
        channel.change_set(&set, &change).await.unwrap();
    }
    channel.finish_sync(&set, &SUMMARY).await.unwrap();
    let read = |name: &str| fs::read_to_string(root.path().join("vip").join(name)).unwrap();
    for _ in 0..2 {
        let is_erased = |_, address: &str| address != "=b,\"c\"";
        channel.erase_files(&set, &is_erased).await.unwrap();
        let first = "change,oneid,address\nadd,4294967297,\"'=b,\"\"c\"\"\"\n";
        let second = "change,oneid,address\nremove,4294967296,\"\"\n";
        assert_eq!(read("changes/0000000001-z.csv"), first);
        assert_eq!(read("changes/0000000002-y.csv"), second);
        let manifest: Value = serde_json::from_str(&read("manifest.json")).unwrap();
        assert_eq!(manifest["files"][0]["bytes"], first.len());
        assert_eq!(manifest["files"][1]["bytes"], second.len());
    }
}

#[tokio::test]
async fn formulas_are_neutralized_unless_the_channel_is_raw() {
    let root = tempfile::tempdir().unwrap();
    let environment = environment(root.path().to_str().unwrap());
    let cases = [
        ("=1+1", "'=1+1"),
        ("@SUM(A1)", "'@SUM(A1)"),
        ("a;-2+A1", "a;'-2+A1"),
        ("+8613800138000", "+8613800138000"),
        ("-42", "-42"),
        ("+uDcEqSRBDSEpwaVt9Ns0Q==", "+uDcEqSRBDSEpwaVt9Ns0Q=="),
    ];
    let addresses = cases.map(|(address, _)| address);
    for (set, raw, expected) in [
        ("safe", Value::Null, cases.map(|(_, written)| written)),
        ("raw", json!(true), addresses),
    ] {
        let settings = json!({"location": root.path(), "raw": raw});
        let channel = open_in("files", settings, &environment).unwrap();
        let change = change("k", &addresses[1..], &addresses[..1]);
        channel.change_set(set, &change).await.unwrap();
        let path = root.path().join(set).join("changes/0000000001-k.csv");
        let text = fs::read_to_string(path).unwrap();
        let written = text.lines().filter_map(|line| line.split('"').nth(1));
        assert_eq!(Vec::from_iter(written), expected);
    }
}

#[tokio::test]
async fn files_stay_within_the_roots() {
    let parent = tempfile::tempdir().unwrap();
    let path = |name: &str| parent.path().join(name);
    fs::create_dir(path("root")).unwrap();
    fs::create_dir(path("root2")).unwrap();
    symlink(path("root2"), path("root/link")).unwrap();
    let environment = environment(path("root").to_str().unwrap());
    for name in [
        "root2",
        "root/../root2",
        "root/new/../../root2",
        "root/link/new",
    ] {
        let error = rejection("files", json!({"location": path(name)}), &environment);
        assert!(
            error.contains("not under an allowed file root"),
            "{name}: {error}"
        );
    }
    let channel = open_in("files", json!({"location": path("root")}), &environment).unwrap();
    for set in ["", "../root2", "a/b", "link"] {
        let result = channel.change_set(set, &change("k", &["a"], &[])).await;
        let is_expected = match result {
            Err(ChannelError::NotAllowed(_)) => set == "link",
            Err(ChannelError::Invalid(_)) => set != "link",
            _ => false,
        };
        assert!(is_expected, "{set}");
    }
    assert_eq!(fs::read_dir(path("root2")).unwrap().count(), 0);
}

/// The part of S3 that the channel uses, for the bucket `exports`.
#[derive(Default)]
struct Bucket(BTreeMap<String, Vec<u8>>);

impl Service for Bucket {
    fn handle(&mut self, request: &Request) -> Response {
        if !request
            .header("authorization")
            .contains("Credential=channel-key/")
        {
            return Response {
                body: "other-key is unknown".to_owned(),
                ..Response::empty(403)
            };
        }
        if let Some(key) = request
            .path
            .strip_prefix("/exports/")
            .filter(|_| request.method == "PUT")
        {
            self.0.insert(key.to_owned(), request.body.to_vec());
            return Response::empty(200).with_header("etag", "\"1\"");
        }
        let mut body = "<ListBucketResult>".to_owned();
        for (key, bytes) in self
            .0
            .iter()
            .filter(|(key, _)| key.starts_with(request.parameter("prefix")))
        {
            let time = "<LastModified>2024-01-01T00:00:00Z</LastModified>";
            body += &format!(
                "<Contents><Key>{key}</Key><Size>{}</Size>{time}</Contents>",
                bytes.len()
            );
        }
        Response {
            body: body + "</ListBucketResult>",
            ..Response::empty(200)
        }
    }
}

#[tokio::test]
async fn a_bucket_is_written_with_the_channels_own_keys() {
    let server = Server::start(Bucket::default());
    let environment = environment("s3://exports/tagma/");
    let with = |name: &str, value: Value| {
        let mut settings = json!({
            "location": "s3://exports/tagma/crm", "endpoint": server.url(), "path_style": true,
            "access_key_id": "env:ID", "secret_access_key": "env:KEY",
        });
        settings[name] = value;
        settings
    };
    for (name, value, expected) in [
        ("location", json!("s3://exports/tagma2"), "file root"),
        (
            "location",
            json!("s3://exports/tagma/../other"),
            "file root",
        ),
        ("access_key_id", Value::Null, "is required"),
        (
            "region",
            json!("other.example/"),
            "letters, digits and hyphens",
        ),
    ] {
        let error = rejection("files", with(name, value), &environment);
        assert!(error.contains(expected), "{error}");
    }
    let wrong = open_in(
        "files",
        with("access_key_id", json!("env:OTHER")),
        &environment,
    )
    .unwrap();
    let error = wrong.test().await.unwrap_err();
    assert!(
        matches!(&error, ChannelError::Fatal(text) if !text.contains("other-key")),
        "{error:?}"
    );

    let channel = open_in("files", with("region", json!("local")), &environment).unwrap();
    channel
        .change_set("vip", &change("k", &["a"], &[]))
        .await
        .unwrap();
    channel.finish_sync("vip", &SUMMARY).await.unwrap();
    let manifest: Value =
        serde_json::from_slice(&server.state().0["tagma/crm/vip/manifest.json"]).unwrap();
    assert_eq!(manifest["files"][0]["path"], "changes/0000000001-k.csv");
}
