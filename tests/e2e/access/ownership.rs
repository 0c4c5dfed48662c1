//! A caller with a row scope changes only their own objects, and none that is read more widely.

use std::{fmt::Write as _, io::Write as _, process::Stdio};

use anyhow::{Context, Result, ensure};
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use tagma_proto::{
    channel::connect,
    pb::{
        access::v1::{LoginRequest, auth_service_client::AuthServiceClient},
        delivery::v1::{SaveCampaignRequest, campaign_service_client::CampaignServiceClient},
    },
};
use tagma_tests::harness::words;
use tonic::Code::PermissionDenied;

use super::store::{Customer, Session, Store};
use crate::documents::editor::{Editor, rejection};

const DENIED: &str = "permission_denied";
const PASSWORD: &str = "correct-horse-1";
const NORTH: &str = "--role marketer --scope store='north'";
const NOT_OWN: &str = "only what you created";
const SHARED: &str = "outside your row scope";

/// The rate of `slow` keeps a delivery to more than one person active.
const CHANNEL: &str = "{channel: slow, kind: sandbox, rate: [{people: 1, per: 1d}]}";

pub(super) fn ask(session: &Session, command: &str) -> Result<Value> {
    session.ask(&words(command))
}

/// Runs a command that must be denied for this reason.
pub(super) fn denied(session: &Session, command: &str, reason: &str) -> Result<()> {
    let text = session.fails(DENIED, &words(command))?;
    ensure!(text.contains(reason), "{command}: {text}");
    Ok(())
}

/// Creates a user with these flags, and logs in.
pub(super) async fn user(store: &Store, name: &str, flags: &str) -> Result<Session> {
    let create = format!("user create {name} {flags} --password-stdin");
    let mut command = store.admin.command(&words(&create))?;
    command.stdin(Stdio::piped()).stdout(Stdio::null());
    let mut child = command.stderr(Stdio::piped()).spawn()?;
    writeln!(child.stdin.take().context("no input")?, "{PASSWORD}")?;
    let output = child.wait_with_output()?;
    ensure!(output.status.success(), String::from_utf8(output.stderr)?);
    let login = LoginRequest {
        user: name.to_owned(),
        password: PASSWORD.to_owned(),
    };
    let mut client = AuthServiceClient::new(connect(&store.admin.endpoint)?);
    Ok(Session {
        token: client.login(login).await?.into_inner().secret,
        ..store.admin.clone()
    })
}

/// A partner's file with the first 300 customers.
pub(super) fn partner_file(store: &Store) -> Result<String> {
    let mut text = String::new();
    for customer in Customer::all().take(300) {
        for byte in digest(&SHA256, customer.phone().as_bytes()).as_ref() {
            write!(text, "{byte:02x}")?;
        }
        text.push('\n');
    }
    store.file("gym.csv", &text)
}

/// Saves a draft as the console does, and returns its revision.
async fn save_campaign(by: &Session, name: &str, audience: &str, revision: u64) -> Result<u64> {
    let steps = json!([{"send": {"channel": "slow", "content": {"text": "Hi"}}}]);
    let start = json!({"at": "2099-01-01 00:00:00"});
    let json = json!({"campaign": name, "audience": audience, "start": start, "steps": steps});
    let json = json.to_string();
    let request = by.request(SaveCampaignRequest {
        json,
        revision,
        dry_run: false,
    })?;
    let mut client = CampaignServiceClient::new(connect(&by.endpoint)?);
    let saved = client.save_campaign(request).await?.into_inner().campaign;
    Ok(saved.context("no campaign")?.revision)
}

/// `maker` creates one object of each kind, which `other` cannot change.
async fn only_the_creator_changes(store: &Store, maker: &Session, other: &Session) -> Result<()> {
    let actor = ask(maker, "whoami")?["actor"].clone();
    let import = format!("partner import p {} --id phone", partner_file(store)?);
    assert_eq!(ask(maker, &import)?["partner"]["creator"], actor);
    for create in [
        "segment save s spent>5",
        "list create l phone:13800130000",
        "segment freeze spent>5 --as f",
        "lookalike spent>600 --size 60 --save k",
    ] {
        ask(maker, create)?;
    }
    let funnel = "funnel_step(INTERVAL '1 day', orders, amount > 1, amount > 2)";
    let view = json!({"view": "v", "funnel": funnel, "audience": "spent > 5"});
    let editor = |session: &Session| Editor::new(&session.endpoint, Some(&session.token));
    let revision = editor(maker)?.save(&view, 0).await?.log_index;
    let draft = save_campaign(maker, "c", "TRUE", 0).await?;
    // A change by an unscoped user keeps the creator.
    ask(&store.admin, "segment save s spent>6")?;
    ask(&store.admin, "list add l phone:13800130003")?;
    for shown in [
        "segment show s",
        "list show l",
        "list show f",
        "list show k",
        "campaign show c",
    ] {
        assert_eq!(ask(other, shown)?["creator"], actor, "{shown}");
    }
    assert_eq!(editor(other)?.open("view", "v").await?.creator, actor);

    let file = store.file("s.yaml", "{segment: s, expr: spent > 8}")?;
    let (apply, request) = (
        format!("apply -f {file}"),
        format!("change create T -f {file}"),
    );
    let changes = [
        "segment save s spent>7",
        &request,
        &apply,
        "delete segment s",
        "list add l phone:13800130006",
        "list remove l phone:13800130006",
        "list replace l phone:13800130009",
        "list delete l",
        "list delete f",
        "list delete k",
        "partner delete p",
        "delete campaign c",
    ];
    for change in changes.into_iter().chain(["campaign start c"]) {
        denied(other, change, NOT_OWN)?;
    }
    let mut edited = view.clone();
    edited["audience"] = "spent > 6".into();
    rejection(
        PermissionDenied,
        editor(other)?.save(&edited, revision).await,
    );
    rejection(PermissionDenied, editor(other)?.delete_view("v").await);
    rejection(
        PermissionDenied,
        save_campaign(other, "c", "FALSE", draft).await,
    );

    editor(maker)?.save(&edited, revision).await?;
    editor(maker)?.delete_view("v").await?;
    save_campaign(maker, "c", "FALSE", draft).await?;
    changes.iter().try_for_each(|one| ask(maker, one).map(drop))
}

fn deliver(session: &Session, audience: &str) -> Result<String> {
    let created = ask(
        session,
        &format!("deliver {audience} --channel=slow --content=text=Hi"),
    )?;
    Ok(created["id"].as_str().context("no ID")?.to_owned())
}

async fn wider_readers_lock_their_inputs(store: &Store, ann: &Session, bo: &Session) -> Result<()> {
    let admin = &store.admin;
    ask(ann, "list create base phone:13800130000")?;
    ask(ann, "segment save mine spent>5")?;
    ann.ask(&[
        "segment",
        "save",
        "outer",
        "segment('mine') OR list('base')",
    ])?;
    let changes = [
        "segment save mine store='south'",
        "list add base phone:13800130001",
    ];
    let is_locked = || changes.iter().try_for_each(|one| denied(ann, one, SHARED));

    let id = deliver(admin, "segment('outer')")?;
    is_locked()?;
    ask(ann, "segment save mine spent>5 --description Harmless")?;
    ask(admin, &format!("delivery cancel {id}"))?;

    save_campaign(admin, "wide", "segment('outer')", 0).await?;
    ask(admin, "campaign start wide")?;
    is_locked()?;
    ask(admin, "campaign end wide")?;

    store.apply("{tag: reader, kind: bool, rules: [{when: segment('outer'), value: true}]}")?;
    assert_eq!(
        ask(ann, "tag show reader")?["tag"]["creator"],
        "system:admin-token"
    );
    is_locked()?;
    ask(admin, "tag delete reader")?;

    // Her own deliveries, and those of a colleague with the same scope, stay within it.
    let ids = [
        deliver(ann, "segment('outer')")?,
        deliver(bo, "segment('outer')")?,
    ];
    ask(ann, "segment save mine spent>6")?;
    ask(admin, "user update bo --scope store<>'east'")?;
    is_locked()?;
    for id in ids {
        ask(admin, &format!("delivery cancel {id}"))?;
    }
    changes.iter().try_for_each(|one| ask(ann, one).map(drop))
}

/// A completed sync can run again, and a row scope outlasts the list that it names.
fn names_in_use_cannot_be_taken_over(store: &Store, ann: &Session, sets: &str) -> Result<()> {
    let admin = &store.admin;
    let settings = format!("settings: {{location: '{sets}'}}");
    store.apply(&format!(
        "{{channel: out, kind: files, address: members.mobile, {settings}}}"
    ))?;
    let sync = "deliver spent=0 --wait --channel out --set few";
    let id = ask(ann, sync)?["id"].clone();
    let again = format!("delivery sync --wait {}", id.as_str().context("no ID")?);
    ask(ann, &again)?;
    ask(admin, "segment save few spent<3")?;
    ask(
        admin,
        "deliver segment('few') --wait --channel out --set few",
    )?;
    // Either would remove the admin's members from the set.
    denied(ann, sync, SHARED)?;
    denied(ann, &again, SHARED)?;
    ask(admin, "delete segment few")?;
    denied(ann, "segment save few TRUE", SHARED)?;

    ask(admin, "list create allowed phone:13800130000")?;
    store.session(&words("--role staff --scope list('allowed')"))?;
    ask(admin, "list delete allowed")?;
    let import = format!("partner import allowed {} --id phone", partner_file(store)?);
    for create in [
        "list create allowed phone:13800130001",
        "segment freeze TRUE --as allowed",
        &import,
    ] {
        denied(ann, create, "a row scope depends on")?;
    }
    Ok(())
}

async fn a_new_account_inherits_nothing(store: &Store, ann: &Session) -> Result<()> {
    let admin = &store.admin;
    let id = deliver(ann, "TRUE")?;
    ask(admin, "user delete ann")?;
    let error = user(store, "ann", NORTH)
        .await
        .expect_err("her delivery is active");
    assert!(error.to_string().contains(&id), "{error}");
    ask(admin, &format!("delivery cancel {id}"))?;
    let ann = user(store, "ann", NORTH).await?;
    denied(
        &ann,
        "segment save mine TRUE",
        "an earlier account named `ann`",
    )?;
    ann.fails("not_found", &["delivery", "show", &id])?;

    // A token is rotated by creating it again with the same name and scope.
    for (number, scope) in ["north", "north", "south"].into_iter().enumerate() {
        let created = ask(
            admin,
            &format!("token create crm {}", NORTH.replace("north", scope)),
        )?;
        let crm = Session {
            token: created["secret"].as_str().context("no secret")?.to_owned(),
            ..admin.clone()
        };
        let saved = crm.run(&words(&format!("segment save of_crm spent>{number}")))?;
        assert_eq!(saved.error.as_deref(), (scope == "south").then_some(DENIED));
        let id = created["token"]["id"].as_str().context("no ID")?;
        ask(admin, &format!("token revoke {id}"))?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scoped_caller_cannot_act_through_shared_objects() -> Result<()> {
    let sets = tempfile::tempdir()?;
    let sets = sets.path().to_string_lossy();
    let store = Store::open(&["--channel-file-roots", &sets])?;
    store.apply(CHANNEL)?;
    let (ann, bo) = (
        user(&store, "ann", NORTH).await?,
        user(&store, "bo", NORTH).await?,
    );
    only_the_creator_changes(&store, &ann, &bo).await?;
    denied(
        &ann,
        "list delete golfers",
        "created by `system:admin-token`",
    )?;
    wider_readers_lock_their_inputs(&store, &ann, &bo).await?;
    names_in_use_cannot_be_taken_over(&store, &ann, &sets)?;
    a_new_account_inherits_nothing(&store, &ann).await
}
