//! `az://` on Azurite, and `gs://` on a double. Both have explicit credentials and endpoints, so no
//! request leaves the loopback.

use std::fs;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Result, ensure};
use tagma_tests::harness::{Server, free_address, wait_for_ok};

use super::orders::Orders;
use super::versioning::warnings;
use crate::bucket::{BucketServer, Dialect};

const AZURITE: &str = "azurite@3.35.0";
const AZURE_KEY: &str = "bm90LWEtc2VjcmV0";
const AZURE_PUT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/recovery/azure_put.mjs");
const SOFT_DELETE: &str = "<StorageServiceProperties><DeleteRetentionPolicy><Enabled>true\
    </Enabled><Days>7</Days></DeleteRetentionPolicy></StorageServiceProperties>";
const GOOGLE_KEY: &str =
    r#"{"disable_oauth": true, "client_email": "", "private_key": "", "private_key_id": ""}"#;

/// Loads, computes, purges and verifies, and reads everything from the bucket after a kill.
fn serve_shop(store: &str, variables: &[(&str, &str)]) -> Result<Server> {
    let flags = [
        "--store",
        store,
        "--s3-allow-http",
        "--shards=2",
        "--flush-rows=5",
    ];
    let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
    let mut server = Server::launch_in(&flags, variables.iter().map(owned).collect(), None)?;
    server.wait_ready()?;
    let shop = Orders::define_at(server.client(), server.folder())?;
    shop.load(1)?;
    shop.load(2)?;
    shop.run("tag run")?;
    shop.run("privacy erase email:p2-20@example.com --yes --purge")?;
    let journal = r#"tagma_store_requests_total{operation="delete",prefix="journal"}"#;
    assert!(server.metric(journal)? > 0.0);
    server.process().kill()?;
    server.restart()?;
    shop.check(1)?;
    assert_eq!(shop.client.count("spent > 15")?, 9);
    shop.run("cluster verify")?;
    assert_eq!(warnings(&mut server, "email:p2-1@example.com")?, [false; 2]);
    Ok(server)
}

fn warns_after_restart(server: &mut Server, person: u32) -> Result<()> {
    server.process().stop()?;
    server.restart()?;
    let person = format!("email:p1-{person}@example.com");
    assert_eq!(warnings(server, &person)?, [true; 2]);
    Ok(())
}

#[test]
fn google_storage_holds_a_cluster_and_kept_objects_are_reported() -> Result<()> {
    let google = BucketServer::start_as(Dialect::Gcs, "tagma")?;
    let settings = google.file("settings.json");
    let policy = r#"{"softDeletePolicy": {"retentionDurationSeconds": "0"}}"#;
    fs::write(&settings, policy)?;
    let endpoint = google.endpoint();
    let variables = [
        ("GOOGLE_BASE_URL", endpoint.as_str()),
        ("GOOGLE_SERVICE_ACCOUNT_KEY", GOOGLE_KEY),
    ];
    let mut server = serve_shop("gs://tagma/store", &variables)?;
    fs::write(&settings, policy.replace('0', "604800"))?;
    warns_after_restart(&mut server, 1)?;
    fs::write(&settings, r#"{"versioning": {"enabled": true}}"#)?;
    warns_after_restart(&mut server, 2)?;
    fs::remove_file(&settings)?;
    warns_after_restart(&mut server, 3)
}

struct Azurite(Child);

impl Drop for Azurite {
    fn drop(&mut self) {
        let _killed = self.0.kill();
        let _ended = self.0.wait();
    }
}

#[test]
fn azure_storage_holds_a_cluster_and_soft_delete_is_reported() -> Result<()> {
    let prefix = Path::new(env!("CARGO_TARGET_TMPDIR")).join(AZURITE);
    let program = prefix.join("node_modules/.bin/azurite-blob");
    if !program.exists() {
        let install = [
            "install",
            "--ignore-scripts",
            "--no-audit",
            AZURITE,
            "--prefix",
        ];
        let Ok(installed) = Command::new("npm").args(install).arg(&prefix).output() else {
            println!("skipped: needs npm to install Azurite");
            return Ok(());
        };
        ensure!(installed.status.success(), "{installed:?}");
    }
    let directory = tempfile::tempdir()?;
    let address = free_address()?;
    let _azurite = Command::new(program)
        .args(["--disableTelemetry", "--inMemoryPersistence", "--silent"])
        .args(["--blobHost", &address.ip().to_string()])
        .args(["--blobPort", &address.port().to_string()])
        .env("AZURITE_ACCOUNTS", format!("shop:{AZURE_KEY}"))
        .current_dir(directory.path())
        .stdout(Stdio::null())
        .spawn()
        .map(Azurite)?;
    wait_for_ok("Azurite listens", || TcpStream::connect(address))?;
    let endpoint = format!("http://{address}");
    let variables = [
        ("AZURITE_BLOB_STORAGE_URL", endpoint.as_str()),
        ("AZURE_STORAGE_ACCOUNT_NAME", "shop"),
        ("AZURE_STORAGE_ACCOUNT_KEY", AZURE_KEY),
    ];
    let put = |path: &str, body: &str| -> Result<()> {
        let output = Command::new("node")
            .args([AZURE_PUT, path, body])
            .envs(variables)
            .output()?;
        ensure!(output.status.success(), "{output:?}");
        Ok(())
    };
    put("tagma?restype=container", "")?;
    let mut server = serve_shop("az://tagma/store", &variables)?;
    put("?restype=service&comp=properties", SOFT_DELETE)?;
    warns_after_restart(&mut server, 1)
}
