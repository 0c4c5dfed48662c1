//! Stored secrets work, cannot be redirected or borrowed, and appear nowhere in clear.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, ensure};
use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use serde_json::{Value, json};
use tagma_fake_channels::{
    Fault, Response, Server as Double,
    ads::{self, OceanEngine},
};
use tagma_tests::harness::{Client, Server, files_below, write_file};

use super::client::Browser;
use crate::bucket::{ACCESS_KEY, BucketServer, SECRET_KEY};

const TOKEN: &str = "the-token-of-the-admin-of-this-test";
/// Is stored in clear, and so shows that the search reads what is stored.
const TITLE: &str = "a-title-that-is-no-secret";
const CHANNELS: &str = "/api/tagma.delivery.v1.ChannelService";
const CONNECTORS: &str = "/api/tagma.ingest.v1.ConnectorService";

/// An admin who keeps every response.
struct Admin {
    browser: Browser,
    client: Client,
    files: PathBuf,
    responses: String,
}

impl Admin {
    /// The response of a call, or its error.
    async fn call(&mut self, service: &str, method: &str, body: Value) -> Result<Value> {
        let request = self
            .browser
            .json_request(&format!("{service}/{method}"), &body);
        let reply = self.browser.send(request.bearer_auth(TOKEN)).await?;
        self.responses += &reply.text();
        reply.json()
    }

    async fn save_channel(&mut self, document: &Value, secrets: Value) -> Result<Value> {
        let listed = self.call(CHANNELS, "ListChannels", json!({})).await?;
        let mut channels = listed["channels"].as_array().into_iter().flatten();
        let old = channels.find(|one| one["name"] == document["channel"]);
        let revision = old.map_or(json!(0), |old| old["revision"].clone());
        let request =
            json!({"json": document.to_string(), "revision": revision, "secrets": secrets});
        self.call(CHANNELS, "SaveChannel", request).await
    }

    /// Runs a command whose words are separated by spaces, and returns its output or its error.
    fn run(&mut self, words: &str) -> Result<Result<Value, String>> {
        let result = self.client.attempt(&Vec::from_iter(words.split(' ')))?;
        let result = result.map_err(|refused| refused.message);
        self.responses += &format!("{result:?}");
        Ok(result)
    }

    fn succeeds(&mut self, words: &str) -> Result<Value> {
        let result = self.run(words)?;
        result.map_err(|message| anyhow::anyhow!("{words}: {message}"))
    }

    fn fails(&mut self, words: &str, expected: &str) -> Result<()> {
        let result = self.run(words)?;
        let is_expected = result.as_ref().is_err_and(|text| text.contains(expected));
        ensure!(is_expected, "{words}: {result:?}");
        Ok(())
    }

    fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(&self.files, name, text)
    }

    /// Applies documents, and returns the warnings.
    fn apply(&mut self, documents: &[Value]) -> Result<String> {
        let texts = Vec::from_iter(documents.iter().map(Value::to_string));
        let file = self.file("documents.yaml", &texts.join("\n---\n"))?;
        Ok(self.succeeds(&format!("apply -f {file}"))?["warnings"].to_string())
    }
}

fn says(response: &Value, expected: &str) -> Result<()> {
    let message = response["message"].as_str().unwrap_or_default();
    ensure!(message.contains(expected), "{response}");
    Ok(())
}

fn start(files: &Path, prepare: impl FnOnce(&Path) -> Result<()>) -> Result<(Server, Admin)> {
    let token = files.join("token");
    fs::write(&token, TOKEN)?;
    let token = format!("--admin-token-file={}", token.display());
    let own = ["--auth", "--shards=1", "--http=127.0.0.1:0", &token];
    let flags = [&own[..], &["--channel-hosts=127.0.0.1"]].concat();
    let variables = vec![("RUST_LOG".to_owned(), "debug".to_owned())];
    let mut server = Server::start_configured(&flags, variables, Some(TOKEN), prepare)?;
    let admin = Admin {
        browser: Browser::of(server.process())?,
        client: server.client().clone(),
        files: files.to_owned(),
        responses: String::new(),
    };
    Ok((server, admin))
}

fn ocean_channel(name: &str, endpoint: &str) -> Value {
    let settings = json!({
        "advertiser_id": ads::ACCOUNT_ID, "id_type": "phone", "endpoint": endpoint,
        "client_id": ads::CLIENT_ID, "client_secret": "stored", "refresh_token": "stored",
    });
    json!({
        "channel": name, "title": TITLE, "kind": "ocean_engine", "address": "clicks.card",
        "settings": settings,
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_secret_is_bound_to_its_owner_and_is_nowhere_in_clear() -> Result<()> {
    let (files, backups) = (tempfile::tempdir()?, tempfile::tempdir()?);
    let (ocean, bucket) = (
        Double::start(OceanEngine::default()),
        BucketServer::start("drops")?,
    );
    let (mut server, mut admin) = start(files.path(), |_| Ok(()))?;
    channels_keep_secrets(&mut admin, &ocean).await?;
    connectors_keep_secrets(&mut admin, &bucket).await?;
    an_error_that_quotes_a_secret_is_redacted(&mut admin, &bucket).await?;
    let backup = backups.path().display().to_string();
    admin.succeeds(&format!("backup create {backup}"))?;
    let audit = admin.succeeds("audit list")?.to_string();
    ensure!(
        audit.contains("SaveChannel") && audit.contains("secrets"),
        "{audit}"
    );
    server.process().stop()?;

    let key = server.data().join("identity.key").display().to_string();
    let (mut restored, mut second) = start(files.path(), |data| {
        let data = data.display().to_string();
        let restore = ["backup", "restore", &backup, "--key", &key, "--data", &data];
        Client::new("http://127.0.0.1:1").ask(&restore).map(drop)
    })?;
    second.succeeds("channel test second")?;
    fs::write(bucket.file("drops/b.csv"), "card\nc2\n")?;
    ensure!(second.succeeds("connector run drops")?["rows"] == 2);
    deleting_the_owner_deletes_its_secrets(&mut second, &ocean, &bucket).await?;
    restored.process().stop()?;

    let secrets = [
        ads::CLIENT_SECRET,
        ads::REFRESH_TOKEN,
        ACCESS_KEY,
        SECRET_KEY,
    ];
    let issued = ["fake-rotated-refresh-token-", "fake-token-"];
    ensure!(ocean.state().app.refresh_token().starts_with(issued[0]));
    ensure!(server.process().log().contains("DEBUG"));
    let responses = admin.responses + &second.responses;
    let backup = read_all(backups.path())?;
    ensure!(
        !backup.contains(&read_file(Path::new(&key))?),
        "the backup has the key"
    );
    let servers = [read_all(server.folder())?, read_all(restored.folder())?];
    for (index, text) in [responses, backup].iter().chain(&servers).enumerate() {
        ensure!(text.contains(TITLE), "place {index} is empty");
        for form in secrets.into_iter().chain(issued).flat_map(encodings) {
            ensure!(!text.contains(&form), "place {index} has {form}");
        }
    }
    Ok(())
}

async fn channels_keep_secrets(admin: &mut Admin, ocean: &Double<OceanEngine>) -> Result<()> {
    let other = Double::start(OceanEngine::default());
    let secrets = json!({"client_secret": ads::CLIENT_SECRET, "refresh_token": ads::REFRESH_TOKEN});
    let mut first = ocean_channel("first", &ocean.url());
    says(
        &admin.save_channel(&first, json!({})).await?,
        "no stored secret",
    )?;
    let misplaced = json!({ads::CLIENT_SECRET: "x"});
    says(
        &admin.save_channel(&first, misplaced).await?,
        "only for these",
    )?;
    admin.save_channel(&first, secrets.clone()).await?;
    admin.succeeds("channel test first")?;
    first["batch_size"] = 10.into();
    ensure!(admin.save_channel(&first, json!({})).await?["channel"].is_object());
    let moved = ocean_channel("first", &other.url());
    says(
        &admin.save_channel(&moved, json!({})).await?,
        "entered again",
    )?;
    ocean.state().quotas.advance(86_400);
    admin.succeeds("channel test first")?;

    // A channel from a repository gets its secrets afterwards, and loses them when it moves.
    let id = admin.file("client", ads::CLIENT_SECRET)?;
    let token = admin.file("refresh", &format!("{}\n", ads::REFRESH_TOKEN))?;
    let set = "channel set-secret second";
    for (endpoint, warning) in [
        (other.url(), "no stored secret"),
        (ocean.url(), "entered again"),
    ] {
        let warnings = admin.apply(&[ocean_channel("second", &endpoint)])?;
        ensure!(warnings.contains(warning), "{warnings}");
        admin.fails("channel test second", "no secret is stored")?;
        admin.succeeds(&format!("{set} client_secret=@{id}"))?;
        admin.succeeds(&format!("{set} refresh_token=@{token}"))?;
    }
    let moved = ocean_channel("second", &other.url());
    says(&admin.save_channel(&moved, secrets).await?, "repository")?;
    admin.fails(&format!("{set} client_secret"), "must not be empty")?;
    let warnings = admin.apply(&[ocean_channel("second", &ocean.url())])?;
    ensure!(!warnings.contains("secret"), "{warnings}");
    // The entered token was spent by the first channel, whose deletion must not affect the second.
    admin.succeeds("channel test second")?;
    admin.succeeds("delete channel first")?;
    ocean.state().quotas.advance(86_400);
    admin.succeeds("channel test second")?;
    ensure!(ocean.state().app.access_tokens.issued() == 3 && other.calls().is_empty());
    Ok(())
}

fn connector(bucket: &BucketServer, url: &str) -> Value {
    let source = json!({
        "url": url, "endpoint": bucket.endpoint(), "path_style": true,
        "access_key_id": "stored", "secret_access_key": "stored",
    });
    json!({"connector": "drops", "table": "clicks", "schedule": "@yearly", "bucket": source})
}

async fn connectors_keep_secrets(admin: &mut Admin, bucket: &BucketServer) -> Result<()> {
    let table = json!({"table": "clicks", "kind": "events", "identifiers": {"card": "card"}});
    admin.apply(&[json!({"identifier": "card"}), table])?;
    fs::write(bucket.file("drops/a.csv"), "card\nc1\n")?;
    let document = connector(bucket, "s3://drops/");
    let secrets = json!({"access_key_id": ACCESS_KEY, "secret_access_key": SECRET_KEY});
    let request = json!({"json": document.to_string(), "secrets": secrets});
    let saved = admin.call(CONNECTORS, "SaveConnector", request).await?;
    ensure!(admin.succeeds("connector run drops")?["rows"] == 1);
    let moved = connector(bucket, "s3://other/");
    let request = json!({"json": moved.to_string(), "revision": saved["logIndex"]});
    let response = admin.call(CONNECTORS, "SaveConnector", request).await?;
    says(&response, "entered again")?;

    let warnings = admin.apply(&[moved])?;
    ensure!(warnings.contains("entered again"), "{warnings}");
    admin.apply(&[document])?;
    admin.fails("connector run drops", "no secret is stored")?;
    let (id, key) = (
        admin.file("id", ACCESS_KEY)?,
        admin.file("key", SECRET_KEY)?,
    );
    let set = format!("connector set-secret drops access_key_id=@{id} secret_access_key=@{key}");
    admin.succeeds(&set)?;
    let shown = admin.succeeds("connector run drops")?;
    ensure!(
        shown["document"]["bucket"]["secret_access_key"] == "stored",
        "{shown}"
    );
    Ok(())
}

async fn an_error_that_quotes_a_secret_is_redacted(
    admin: &mut Admin,
    bucket: &BucketServer,
) -> Result<()> {
    let service = Double::start(OceanEngine::default());
    let rejection = Response {
        body: format!("<Error><AWSAccessKeyId>{ACCESS_KEY}</AWSAccessKeyId></Error>"),
        ..Response::empty(403)
    };
    // For the run that saving starts, and the one that the command starts.
    for _ in 0..4 {
        service.inject("", Fault::Respond(rejection.clone()));
    }
    let mut document = connector(bucket, "s3://other/");
    document["connector"] = "rejected".into();
    document["bucket"]["endpoint"] = service.url().into();
    let secrets = json!({"access_key_id": ACCESS_KEY, "secret_access_key": SECRET_KEY});
    let request = json!({"json": document.to_string(), "secrets": secrets});
    admin.call(CONNECTORS, "SaveConnector", request).await?;
    admin.fails("connector run rejected", "<AWSAccessKeyId>***<")?;
    admin.succeeds("delete connector rejected").map(drop)
}

async fn deleting_the_owner_deletes_its_secrets(
    admin: &mut Admin,
    ocean: &Double<OceanEngine>,
    bucket: &BucketServer,
) -> Result<()> {
    admin.succeeds("delete channel second")?;
    admin.succeeds("delete connector drops")?;
    let request = json!({"json": connector(bucket, "s3://drops/").to_string()});
    let response = admin.call(CONNECTORS, "SaveConnector", request).await?;
    says(&response, "no stored secret")?;
    let channel = ocean_channel("second", &ocean.url());
    says(
        &admin.save_channel(&channel, json!({})).await?,
        "no stored secret",
    )?;
    let secrets = json!({"client_secret": ads::CLIENT_SECRET, "refresh_token": ads::REFRESH_TOKEN});
    admin.save_channel(&channel, secrets).await?;
    ocean.state().quotas.advance(86_400);
    admin.fails("channel test second", "authorize the app again")
}

/// `secret` in clear, in hex, and in base64 at each of the three alignments.
fn encodings(secret: &str) -> Vec<String> {
    let hex = String::from_iter(secret.bytes().map(|byte| format!("{byte:02x}")));
    let mut forms = vec![secret.to_owned(), hex.to_uppercase(), hex];
    for skipped in 0..3 {
        let rest = &secret[skipped..];
        forms.push(STANDARD_NO_PAD.encode(&rest[..rest.len() / 3 * 3]));
    }
    forms
}

/// Bytes that are not ASCII become one character each, which keeps searches exact.
fn read_file(path: &Path) -> Result<String> {
    let bytes = fs::read(path).with_context(|| path.display().to_string())?;
    Ok(bytes.into_iter().map(char::from).collect())
}

/// The content of all files under a directory.
fn read_all(directory: &Path) -> Result<String> {
    let mut text = String::new();
    for path in files_below(directory)? {
        text += &read_file(&path)?;
    }
    Ok(text)
}
