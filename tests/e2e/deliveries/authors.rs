//! A delivery reads people with its author's current grant.

use std::fs;

use anyhow::Result;
use serde_json::Value;
use tagma_fake_channels::webhook::{SECRET, Webhook};

use super::shop::text;
use crate::accounts::shell::{PASSWORD, Shell, start};

/// The phone number is above a marketer's clearance, and the income tag too.
const DOCUMENTS: &str = "
identifier: member_no
normalize: none
---
table: customers
kind: attributes
identifiers: {member_no: member_no}
columns: {n: int, phone: text, income: int}
sensitivity: {phone: restricted, income: restricted}
---
tag: n
kind: int
source: customers.n
---
tag: income
kind: int
source: customers.income
---
channel: box
kind: sandbox
---
channel: sets
kind: webhook_sync
address: customers.phone
";

#[test]
fn a_delivery_follows_its_authors_access() -> Result<()> {
    let (files, hook) = (
        tempfile::tempdir()?,
        tagma_fake_channels::Server::start(Webhook::default()),
    );
    let file = |name: &str, content: &str| {
        let path = files.path().join(name);
        fs::write(&path, content).map(|()| path.display().to_string())
    };
    let secrets = format!("--channel-secret-dirs={}", files.path().display());
    let (server, password) = start(&["--channel-hosts=127.0.0.1", &secrets])?;
    let admin = Shell::new(server.client().endpoint())?.logged_in("admin", &password)?;
    let (url, secret) = (hook.url(), file("secret", SECRET)?);
    let documents = format!("{DOCUMENTS}settings: {{url: '{url}', secret: 'file:{secret}'}}");
    admin.ok(&format!("apply -f {}", file("all.yaml", &documents)?))?;
    let rows = (0..20).map(|n| format!("M{n},{n},138000000{n:02},1\n"));
    let rows = format!("member_no,n,phone,income\n{}", String::from_iter(rows));
    admin.ok(&format!("load --table customers {}", file("c.csv", &rows)?))?;
    admin.ok("tag run")?;
    admin.ok("user create ann --role marketer --scope n<10 --password-stdin")?;
    let ann = admin.logged_in("ann", PASSWORD)?;

    let send = "deliver --wait --channel box --content";
    let sent = ann.ok(&format!("{send} text=Hi TRUE"))?;
    assert_eq!(
        (&sent["audience"], &sent["author"]),
        (&10.into(), &"ann".into())
    );
    ann.fails(&format!("{send} text=Hi income>0"), "income")?;
    ann.fails(&format!("{send} text={{{{income}}}} TRUE"), "income")?;

    // Each run of a sync reads again.
    let sync = ann.ok("deliver TRUE --wait --channel sets --set all")?;
    let members = || hook.state().sets["all"].len();
    assert_eq!(members(), 10);
    let run = format!("delivery sync --wait {}", text(&sync["id"])?);
    admin.ok("user update ann --scope n<12")?;
    admin.ok(&run)?;
    assert_eq!(members(), 12);
    for (change, problem, remedy) in [
        ("--disable", "is disabled", "--enable"),
        ("--role staff", "lacks the `deliver`", "--role marketer"),
    ] {
        admin.ok(&format!("user update ann {change}"))?;
        admin.fails(&run, &format!("the author `ann` {problem}"))?;
        admin.ok(&format!("user update ann {remedy}"))?;
        admin.ok(&run.replace("sync", "resume"))?;
    }
    admin.ok("user delete ann")?;
    admin.fails(&run, "the author `ann` has been deleted")?;
    assert_eq!(members(), 12, "a lost permission removes nobody");
    a_revoked_token_stops_its_sync(&admin)
}

fn a_revoked_token_stops_its_sync(admin: &Shell) -> Result<()> {
    let (id, secret) = admin.create_token("crm --role service")?;
    let crm = admin.with_token(&secret)?;
    let sync: Value = crm.ok("deliver n<5 --wait --channel sets --set few")?;
    admin.ok(&format!("token revoke {id}"))?;
    let run = format!("delivery sync --wait {}", text(&sync["id"])?);
    admin.fails(&run, "the author `token:crm` has expired or been revoked")
}
