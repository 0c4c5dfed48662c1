//! Row scopes and deliveries of users who sign in at a provider with default settings.

use anyhow::{Context, Result};
use jsonwebtoken::get_current_timestamp;
use serde_json::{Value, json};
use tagma_fake_channels::{
    Server,
    webhook::{SECRET, Webhook},
};
use tagma_tests::harness::write_file;
use tempfile::TempDir;

use super::client::{Browser, PASSWORD, WHO_AM_I, launch_with_auth};
use crate::accounts::{provider::Provider, shell::Shell};

const DOCUMENTS: &str = "
identifier: member_no
normalize: none
---
table: customers
kind: attributes
identifiers: {member_no: member_no}
columns: {store: int}
---
tag: store
kind: int
source: customers.store
---
channel: sets
kind: webhook_sync
";

const FLAGS: [&str; 6] = [
    "--channel-hosts=127.0.0.1",
    "--oidc-client-id=tagma",
    "--oidc-role=shops=marketer,growth=marketer,desk=staff,data=engineer,new=marketer",
    "--oidc-row-scope=shops=store IN ({stores|int})",
    "--oidc-row-scope=new=segment('missing')",
    "--oidc-grant-lifetime=1h",
];

/// A server in which store `n` has `n` customers, for `n` from 1 to 4.
struct Chain {
    provider: Server<Provider>,
    hook: Server<Webhook>,
    admin: Shell,
    files: TempDir,
}

impl Chain {
    fn file(&self, name: &str, content: &str) -> Result<String> {
        write_file(self.files.path(), name, content)
    }

    fn fill(&self) -> Result<()> {
        let (url, secret) = (self.hook.url(), self.file("secret", SECRET)?);
        let documents = format!("{DOCUMENTS}settings: {{url: '{url}', secret: 'file:{secret}'}}");
        let documents = self.file("all.yaml", &documents)?;
        self.admin.ok(&format!("apply -f {documents}"))?;
        let rows =
            (1..=4).flat_map(|store| (0..store).map(move |n| format!("{store}-{n},{store}\n")));
        let rows = self.file(
            "c.csv",
            &format!("member_no,store\n{}", String::from_iter(rows)),
        )?;
        self.admin.ok(&format!("load --table customers {rows}"))?;
        self.admin.ok("tag run").map(drop)
    }

    fn set_ann(&self, claims: Value) {
        self.provider.state().users.insert("ann".to_owned(), claims);
    }

    /// Follows the redirects of Ann's sign-in, and returns its outcome.
    async fn sign_in(&self, browser: &mut Browser) -> Result<String> {
        let mut reply = browser.get("/auth/oidc/start").await?;
        for _ in 0..2 {
            let page = reply.header("location");
            let query = self.provider.state().authorize("ann", page)?;
            reply = browser.get(&format!("/auth/oidc/callback?{query}")).await?;
            if let Some(outcome) = reply.header("location").strip_prefix("/?sign_in=") {
                return Ok(outcome.to_owned());
            }
        }
        anyhow::bail!("the sign-in does not end: {reply:?}")
    }

    fn holder(&self, claims: Value) -> Result<Shell> {
        let token = self.provider.state().sign(claims)?;
        self.admin.with_token(&token)
    }

    /// The command line with a browser's sign-in.
    fn shell_of(&self, browser: &Browser) -> Result<Shell> {
        let mut cookies = browser.cookies.iter();
        let session = cookies.find(|(name, _)| name.ends_with("_session"));
        self.admin.with_token(session.context("no session")?.1)
    }
}

async fn refresh(browser: &mut Browser) -> Result<bool> {
    Ok(browser.call("/auth/refresh", json!({})).await?["signedIn"] == true)
}

/// Starts a sync of all visible people; returns the command that runs it again.
fn start_sync(author: &Shell, set: &str) -> Result<String> {
    let sync = author.ok(&format!("deliver TRUE --wait --channel sets --set {set}"))?;
    let id = sync["id"].as_str().context("no ID")?;
    Ok(format!("delivery sync --wait {id}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn claims_give_a_row_scope_and_deliveries_follow_them() -> Result<()> {
    let (provider, files) = (Provider::start()?, TempDir::new()?);
    let [issuer, audience] = provider.state().flags();
    let secrets = format!("--channel-secret-dirs={}", files.path().display());
    let flags = [&FLAGS[..], &[issuer.as_str(), &audience, &secrets]].concat();
    let (mut server, _password) = launch_with_auth(&flags)?;
    let browser = &mut Browser::of(server.process())?;
    let chain = &Chain {
        provider,
        hook: Server::start(Webhook::default()),
        admin: Shell::new(server.client().endpoint())?.logged_in("admin", PASSWORD)?,
        files,
    };
    chain.fill()?;
    a_sync_follows_its_authors_claims(chain, browser).await?;
    a_rejected_scope_is_dropped(chain, browser).await?;
    a_scope_fails_closed(chain)?;
    an_absent_or_deleted_author_stops(chain)
}

async fn a_sync_follows_its_authors_claims(chain: &Chain, browser: &mut Browser) -> Result<()> {
    chain.set_ann(json!({"groups": ["shops", "growth"]}));
    assert_eq!(chain.sign_in(browser).await?, "no_role");
    chain.set_ann(json!({"groups": ["shops"], "stores": [2, "1"]}));
    assert_eq!(chain.sign_in(browser).await?, "ok");
    let caller = browser.call(WHO_AM_I, json!({})).await?;
    assert_eq!(caller["grant"]["scope"], "store IN (1, 2)");
    let ann = chain.shell_of(browser)?;
    assert_eq!(ann.ok("count TRUE")?["count"], 3);
    let run = start_sync(&ann, "mine")?;
    let members = || chain.hook.state().sets["mine"].len();
    assert_eq!(members(), 3);

    chain.set_ann(json!({"groups": ["shops"], "stores": "4"}));
    assert!(refresh(browser).await?);
    chain.admin.ok(&run)?;
    assert_eq!(members(), 4);
    for (claims, is_signed_in, problem) in [
        (json!({"groups": ["desk"]}), true, "lacks the `deliver`"),
        (json!({"groups": []}), false, "no longer has access"),
        (json!({"groups": ["shops"]}), false, "no longer has access"),
    ] {
        chain.set_ann(claims);
        assert_eq!(refresh(browser).await?, is_signed_in);
        chain.admin.fails(&run, problem)?;
        assert_eq!(members(), 4, "a lost permission removes nobody");
        chain.set_ann(json!({"groups": ["shops"], "stores": "4"}));
        assert!(refresh(browser).await?);
        chain.admin.ok(&run.replace("sync", "resume"))?;
    }
    // A token from before the last change cannot widen the sync again.
    let earlier = get_current_timestamp() - 300;
    let older = chain.holder(json!({"sub": "ann", "groups": "growth", "iat": earlier}))?;
    older.ok("whoami")?;
    chain.admin.ok(&run)?;
    assert_eq!(members(), 4);
    Ok(())
}

/// The role claim's scope is dropped too, so the provider here returns no groups.
async fn a_rejected_scope_is_dropped(chain: &Chain, browser: &Browser) -> Result<()> {
    let browser = &mut browser.another();
    chain.provider.state().forbidden_scope = Some("offline_access");
    assert_eq!(chain.sign_in(browser).await?, "no_role");
    chain.provider.state().forbidden_scope = Some("email");
    assert_eq!(chain.sign_in(browser).await?, "rejected");
    Ok(())
}

fn a_scope_fails_closed(chain: &Chain) -> Result<()> {
    let shop =
        |stores: Value| chain.holder(json!({"sub": "cy", "groups": "shops", "stores": stores}));
    shop(json!([]))?.fails("count TRUE", "gives no row scope")?;
    shop(json!("1) OR store IN (2"))?.fails("count TRUE", "gives no row scope")?;
    assert_eq!(shop(json!(3))?.ok("count TRUE")?["count"], 3);

    let newcomer = chain.holder(json!({"sub": "di", "groups": "new"}))?;
    newcomer.fails("count TRUE", "row scope")?;
    let engineer = chain.holder(json!({"sub": "ed", "groups": "data"}))?;
    for (caller, document) in [
        (&newcomer, "segment: missing\nexpr: 'TRUE'"),
        (
            &engineer,
            "tag: store\nkind: int\nsql: SELECT oneid, 3 AS value FROM customers",
        ),
    ] {
        let file = chain.file("change.yaml", document)?;
        caller.fails(&format!("apply -f {file}"), "a row scope depends on")?;
    }
    Ok(())
}

fn an_absent_or_deleted_author_stops(chain: &Chain) -> Result<()> {
    let now = get_current_timestamp();
    let bob = chain.holder(json!({"sub": "bob", "groups": "growth", "iat": now - 7_200}))?;
    let run = start_sync(&bob, "all")?;
    assert_eq!(chain.hook.state().sets["all"].len(), 10);
    let listed = |name: &str| -> Result<Option<Value>> {
        let users = chain.admin.ok("user list")?;
        let mut users = users["oidc_users"].as_array().context("no list")?.iter();
        Ok(users.find(|user| user["name"] == name).cloned())
    };
    assert_eq!(listed("oidc:bob")?.context("not listed")?["active"], true);

    // Bob's last token is more than one lifetime old. It has expired, and passes only because of
    // the tolerated clock skew.
    let (iat, exp) = (now - 7_000, get_current_timestamp() - 1);
    let last = chain.holder(json!({"sub": "bob", "groups": "growth", "iat": iat, "exp": exp}))?;
    last.ok("whoami")?;
    chain.admin.fails(&run, "has not signed in within")?;
    assert_eq!(listed("oidc:bob")?.context("not listed")?["active"], false);

    let bob = chain.holder(json!({"sub": "bob", "groups": "growth"}))?;
    bob.ok(&run.replace("sync", "resume"))?;
    chain.admin.fails("user delete oidc:bobby", "not_found")?;
    chain.admin.ok("user delete oidc:bob")?;
    bob.fails("whoami", "revoked")?;
    chain.admin.fails(&run, "has been deleted")?;
    assert_eq!(listed("oidc:bob")?, None);
    Ok(())
}
