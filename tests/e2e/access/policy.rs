//! The tag policy, change requests and the life cycle of tags, on one server.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::wait_for_ok;
use tonic::Code;

use super::store::{Session, Store};
use crate::{
    accounts::shell::{PASSWORD, Shell},
    documents::editor::{Editor, rejection},
};

const DENIED: &str = "permission_denied";

/// Ten people, who have spent 1 to 10. `biz_vip` reads `spent` through a segment.
const BASE: &str = "
identifier: member
---
{table: members, kind: attributes, identifiers: {member: id}, columns: {paid: int, age: int}}
---
{tag: spent, kind: int, level: base, source: members.paid}
---
{segment: buyers, expr: spent > 0}
---
{tag: legacy, kind: int, category: misc, source: members.age}
";

const POLICY: &str = "
policy: company
categories: [value/rfm]
rules:
  - {name: prefix, levels: [business], pattern: 'biz_.+', require: [owner]}
  - {name: layers, levels: [base, derived], may_read: [base]}
  - {name: review, levels: [business], approval: true}
";

const SPARE: &str = "{tag: biz_spare, kind: int, level: business, owner: crm, source: members.age}";

fn vip(above: u32) -> String {
    format!(
        "tag: biz_vip\nkind: bool\nlevel: business\nowner: crm\n\
         rules: [{{when: segment('buyers') AND spent > {above}, value: true}}]\n---\n\
         {{segment: vips, expr: biz_vip}}"
    )
}

fn with_keys(document: &str, keys: &str) -> String {
    document.replacen('{', &format!("{{{keys}, "), 1)
}

#[track_caller]
fn assert_has(text: impl ToString, part: &str) {
    let text = text.to_string();
    assert!(text.contains(part), "{part:?} is not in {text}");
}

/// The size of the only affected segment before and after, and how many enter and leave.
fn moves(change: &Value) -> Value {
    let segment = &change["plan"]["segments"][0];
    Value::from_iter(["before", "after", "entered", "left"].map(|key| segment[key].clone()))
}

struct Team {
    store: Store,
    /// A standalone token that the admin created.
    author: Session,
    /// A user.
    reviewer: Session,
    marketer: Session,
}

impl Team {
    fn start() -> Result<Self> {
        let store = Store::empty(&[])?;
        let admin = Shell::new(&store.admin.endpoint)?.with_token(&store.admin.token)?;
        admin.ok("user create rita --role engineer --password-stdin")?;
        let (_, token) = admin.logged_in("rita", PASSWORD)?.create_token("laptop")?;
        let team = Self {
            author: store.session(&["--role", "engineer"])?,
            reviewer: Session {
                token,
                ..store.admin.clone()
            },
            marketer: store.session(&["--role", "marketer"])?,
            store,
        };
        team.apply(&[BASE, &vip(5), SPARE])?;
        let rows = Vec::from_iter((1..=10).map(|n| format!("m{n},{n},30\n"))).concat();
        let file = team.store.file("m.csv", &format!("id,paid,age\n{rows}"))?;
        team.author.ask(&["load", &file, "--table", "members"])?;
        for _ in 0..2 {
            team.author.ask(&["tag", "run"])?;
        }
        Ok(team)
    }

    fn file(&self, documents: &[&str]) -> Result<String> {
        self.store.file("change.yaml", &documents.join("\n---\n"))
    }

    fn apply(&self, documents: &[&str]) -> Result<Value> {
        self.author.ask(&["apply", "-f", &self.file(documents)?])
    }

    fn request(&self, flags: &[&str]) -> Result<(String, Value)> {
        let change = self
            .author
            .ask(&[&["change", "create", "Why"], flags].concat())?;
        Ok((change["id"].to_string(), change))
    }

    fn approve(&self, id: &str) -> Result<()> {
        assert_eq!(
            self.reviewer.ask(&["change", "approve", id])?["state"],
            "published"
        );
        Ok(())
    }

    fn vips(&self) -> Result<Value> {
        Ok(self.author.ask(&["count", "biz_vip", "--linearizable"])?["count"].take())
    }
}

fn only_new_violations_are_rejected(team: &Team) -> Result<()> {
    let apply = ["apply", "-f", &team.file(&[POLICY])?];
    assert_has(team.author.fails(DENIED, &apply)?, "manage_policy");
    assert_has(
        team.store.admin.ask(&apply)?,
        "existing tag `legacy` breaks",
    );
    team.apply(&[POLICY, BASE, &vip(5)])?;
    assert_has(team.marketer.ask(&["policy", "violations"])?, "`misc`");
    team.author.ask(&["tag", "run", "legacy"])?;
    for (keys, rule) in [
        ("level: business, owner: crm, source: members.age", "prefix"),
        ("category: misc, source: members.age", "categories"),
        ("rules: [{when: segment('vips'), value: 1}]", "layers"),
        ("sql: 'SELECT oneid, legacy AS value FROM people'", "layers"),
    ] {
        let tag = format!("{{tag: fresh, kind: int, {keys}}}");
        let file = team.file(&[POLICY, BASE, &vip(5), &tag])?;
        for verb in ["validate", "plan", "apply"] {
            let text = team.author.fails("invalid", &[verb, "-f", &file])?;
            assert_has(text, &format!("tag `fresh` breaks policy rule `{rule}`"));
        }
    }
    Ok(())
}

async fn every_direct_path_is_denied(team: &Team) -> Result<()> {
    let admin = &team.store.admin;
    let editor = Editor::new(&admin.endpoint, Some(&admin.token))?;
    let before = (editor.list("", &[]).await?, admin.ask(&["tag", "list"])?);
    let denied = |arguments: &[&str]| {
        assert_has(
            admin.fails(DENIED, arguments)?,
            "needs approval under policy rule `review`",
        );
        anyhow::Ok(())
    };
    for documents in [
        vip(7),
        SPARE.replace("spare", "new"),
        SPARE.replace("business", "base"),
        with_keys(SPARE, "status: deprecated"),
        with_keys(SPARE, "status: retired"),
        BASE.replace("members.paid", "members.age"),
        format!("policy: company\n---\n{}", vip(7)),
    ] {
        denied(&["apply", "-f", &team.file(&[&documents])?])?;
    }
    let (file, plan) = (
        team.file(&[BASE, &vip(5)])?,
        team.store.file("plan.json", "")?,
    );
    denied(&["apply", "-f", &file, "--prune"])?;
    assert_has(
        admin.ask(&["plan", "-f", &file, "--prune", "--out", &plan])?,
        "needs approval",
    );
    denied(&["apply", "--plan", &plan])?;
    denied(&["segment", "save", "buyers", "spent > 9"])?;
    denied(&["tag", "rollback", "biz_vip"])?;
    denied(&["tag", "rollback", "spent"])?;
    denied(&["tag", "delete", "biz_spare"])?;
    let draft = admin.ask(&[
        "change",
        "create",
        "Why",
        "--delete-tag",
        "biz_spare",
        "--draft",
    ])?;
    let id = draft["id"].to_string();
    denied(&["change", "publish", &id])?;
    team.reviewer
        .fails("not_found", &["change", "approve", &id])?;
    admin.ask(&["change", "submit", &id])?;
    for session in [admin, &team.author] {
        assert_has(
            session.fails(DENIED, &["change", "approve", &id])?,
            "other than its author",
        );
    }
    admin.ask(&["change", "withdraw", &id])?;
    let tag = json!({"tag": "biz_a", "level": "business", "owner": "crm", "source": "members.age"});
    assert_has(
        rejection(Code::PermissionDenied, editor.save(&tag, 0).await),
        "needs approval",
    );
    assert_eq!(editor.list("", &[]).await?, before.0);
    assert_eq!(admin.ask(&["tag", "list"])?["tags"], before.1["tags"]);
    let tag = json!({"tag": "free", "source": "members.age"});
    let first = editor.save_once(&tag, 0, "retried").await?;
    assert_eq!(
        editor.save_once(&tag, 0, "retried").await?.changes,
        first.changes
    );
    team.apply(&["{segment: buyers, expr: spent > 0, owner: crm}"])
        .map(drop)
}

fn a_stale_plan_is_reviewed_again(team: &mut Team) -> Result<()> {
    let (id, change) = team.request(&["-f", &team.file(&[&vip(7)])?])?;
    assert_eq!(moves(&change), json!([5, 3, 0, 2]));
    team.store.server.process().kill()?;
    team.store.server.relaunch(None)?;
    wait_for_ok("the server answers", || team.vips())?;
    let approve = ["change", "approve", &id];
    let sibling = team.store.session(&["--role", "engineer"])?;
    for session in [&team.author, &team.store.admin, &sibling] {
        assert_has(session.fails(DENIED, &approve)?, "other than its author");
    }
    assert_has(team.marketer.fails(DENIED, &approve)?, "`approve`");
    team.apply(&["{segment: watchers, expr: NOT biz_vip}"])?;
    assert_eq!(team.reviewer.ask(&["change", "show", &id])?["stale"], true);
    assert_has(team.reviewer.fails("conflict", &approve)?, "new plan");
    let revision = change["revision"].to_string();
    team.reviewer.fails(
        "conflict",
        &["change", "approve", &id, "--revision", &revision],
    )?;
    assert_has(team.reviewer.ask(&["change", "show", &id])?, "watchers");
    team.author.ask(&["tag", "run"])?;
    assert_eq!(team.vips()?, 5);
    team.apply(&["{segment: unrelated, expr: legacy > 1}"])?;
    team.approve(&id)?;
    team.reviewer.fails("conflict", &approve)?;
    team.author.ask(&["tag", "run"])?;
    assert_eq!(team.vips()?, 3);
    let (id, change) = team.request(&["--rollback-tag", "biz_vip"])?;
    assert_eq!(moves(&change), json!([3, 5, 2, 0]));
    assert_eq!(team.vips()?, 3);
    team.approve(&id)?;
    assert_eq!(team.vips()?, 5);
    Ok(())
}

fn a_request_grants_and_reveals_nothing(team: &Team) -> Result<()> {
    let delete = ["change", "create", "Why", "--delete-tag", "biz_spare"];
    assert_has(team.marketer.fails(DENIED, &delete)?, "`define`");
    let (leaver, token) = team.store.token(&["--role", "engineer"])?;
    let id = leaver.ask(&delete)?["id"].to_string();
    team.store.admin.ask(&["token", "revoke", &token])?;
    assert_has(
        team.reviewer.fails(DENIED, &["change", "approve", &id])?,
        "revoked",
    );
    team.reviewer.fails("invalid", &["change", "reject", &id])?;
    team.reviewer
        .ask(&["change", "reject", &id, "-m", "The author left"])?;
    team.reviewer
        .fails("conflict", &["change", "approve", &id])?;
    team.apply(&[
        "{tag: wealth, kind: int, sensitivity: sensitive,
          sql: 'SELECT oneid, paid AS value FROM members'}",
        "{segment: wealthy, expr: biz_vip AND wealth > 1}",
    ])?;
    let sql = "sql: 'SELECT oneid, wealth AS value FROM people'";
    let (id, _) = team.request(&[
        "-f",
        &team.file(&[&SPARE.replace("source: members.age", sql)])?,
    ])?;
    team.marketer.fails("not_found", &["change", "show", &id])?;
    let (id, change) = team.request(&["-f", &team.file(&[&vip(8)])?])?;
    assert_has(change, "wealthy");
    let shown = team.marketer.ask(&["change", "show", &id])?.to_string();
    assert!(
        shown.contains("vips") && !shown.contains("wealth"),
        "{shown}"
    );
    let scoped = team
        .store
        .session(&["--role", "marketer", "--scope", "free > 1"])?;
    assert_eq!(
        scoped.ask(&["change", "show", &id])?["plan"]["segments"],
        json!([])
    );
    Ok(())
}

fn a_tag_is_deprecated_and_then_retired(team: &Team) -> Result<()> {
    let legacy = |keys| with_keys("{tag: legacy, kind: int, source: members.age}", keys);
    let rejected = |kind: &str, documents: &[&str]| {
        team.store
            .admin
            .fails(kind, &["apply", "-f", &team.file(documents)?])
    };
    assert_has(
        rejected(
            "invalid",
            &[&legacy("status: deprecated, replaced_by: nothing")],
        )?,
        "`nothing`",
    );
    let notice = "tag `legacy` is deprecated: use `spent` instead";
    let applied = team.apply(&[&legacy("status: deprecated, replaced_by: spent")])?;
    assert_has(applied, &format!("segment `unrelated`: {notice}"));
    assert_has(team.author.ask(&["count", "segment('unrelated')"])?, notice);
    assert_has(
        team.apply(&["{segment: unrelated, expr: legacy > 2}"])?,
        notice,
    );
    for reader in [
        "{segment: late, expr: legacy > 1}",
        "{tag: late, kind: int, sql: 'SELECT oneid, legacy AS value FROM people'}",
        "{campaign: late, audience: legacy > 1, start: {once: true}, \
         steps: [{send: {channel: box, content: {text: Hi}}}]}",
    ] {
        assert_has(rejected("invalid", &[reader])?, notice);
    }
    let retired = legacy("status: retired, replaced_by: spent");
    assert_has(rejected("conflict", &[&retired])?, "segment unrelated");
    for _ in 0..2 {
        team.apply(&[&retired, "{segment: unrelated, expr: spent > 2}"])?;
    }
    team.author.fails("not_found", &["tag", "show", "legacy"])?;
    let archived = || anyhow::Ok(team.author.ask(&["policy", "deprecated"])?["tags"].take());
    assert_eq!(archived()?[0]["status"], "retired");
    let (id, _) = team.request(&["--draft", "-f", &team.file(&[&legacy("owner: crm")])?])?;
    team.author.ask(&["change", "publish", &id])?;
    assert_eq!(archived()?, json!([]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn no_path_publishes_a_change_that_needs_approval_without_it() -> Result<()> {
    let mut team = Team::start()?;
    only_new_violations_are_rejected(&team)?;
    every_direct_path_is_denied(&team).await?;
    a_stale_plan_is_reviewed_again(&mut team)?;
    a_request_grants_and_reveals_nothing(&team)?;
    a_tag_is_deprecated_and_then_retired(&team)?;
    team.approve(&team.request(&["--delete-tag", "biz_spare"])?.0)?;
    let base = BASE.replace("category: misc, ", "");
    team.approve(&team.request(&["--prune", "-f", &team.file(&[&base])?])?.0)?;
    for tag in ["biz_spare", "biz_vip"] {
        team.author.fails("not_found", &["tag", "show", tag])?;
    }
    assert_has(team.author.ask(&["policy", "show"])?, "review");
    Ok(())
}
