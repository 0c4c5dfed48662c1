//! The record of consent: refusals in columns through merges, undo and restores; imports and lifts.

use std::time::Duration;

use serde_json::json;
use tagma_channels::{Callback, CallbackEvent};
use tagma_core::{
    ErrorKind, Value,
    catalog::{Expected, MIN_SERVING_LEVEL, RecordChange},
    schema::Name,
};
use tagma_delivery::{
    Consent,
    consent::{
        ConsentChange, ConsentColumn, ConsentRow, Lift, LoadRows, Medium, RowSelection, Source,
        is_table_behind,
    },
};

use crate::{
    consent::reached,
    host::{Cluster, address, oneid},
    sends::slow_cluster,
};

const LIFT: Lift<'_> = Lift {
    author: "amy",
    reason: "the wrong file",
};

const COLUMN: RowSelection<'_> = RowSelection::Column("members.marketing");

fn members() -> Name {
    Name::new("members").unwrap()
}

/// Binds the column so that only the record keeps a person without rows from being reached.
async fn bind(cluster: &Cluster, agrees: &[&str]) {
    let column = ConsentColumn {
        table: members(),
        column: Name::new("marketing").unwrap(),
        is_ignored: false,
        medium: Medium::All,
        topic: String::new(),
        agrees: agrees.iter().map(|value| (*value).to_owned()).collect(),
        blank_agrees: true,
        latest_row: false,
    };
    cluster
        .engine()
        .set_consent_column(&column, true)
        .await
        .unwrap();
}

async fn bound_cluster(people: u32) -> Cluster {
    let cluster = slow_cluster(people).await;
    bind(&cluster, &["yes"]).await;
    cluster
}

fn load(cluster: &Cluster, rows: &[(u32, u64, &str, i128)]) -> LoadRows {
    let now = cluster.now();
    cluster.people().consent.load(now, rows)
}

async fn undo(cluster: &Cluster, load: &LoadRows) {
    cluster.engine().record_column_refusals(None).await.unwrap();
    cluster.people().consent.undo(load);
}

/// The people who have a refusal in effect in the table of consent.
async fn published(cluster: &Cluster) -> Vec<u32> {
    tokio::time::sleep(Duration::from_secs(5)).await;
    let rows = cluster.people().consent.published.clone().into_values();
    let mut people = Vec::from_iter(rows.filter(|row| row.1.refuses).map(|row| row.0.ordinal()));
    people.sort_unstable();
    people
}

#[tokio::test(start_paused = true)]
async fn only_the_same_account_ends_a_refusal() {
    let cluster = bound_cluster(3).await;
    load(
        &cluster,
        &[
            (0, 10, "no", 1),
            (0, 11, "yes", 5),
            (1, 12, "no", 1),
            (2, 13, "yes", 9),
        ],
    );
    cluster.people().merge(1, 2);
    assert!(reached(&cluster).await.is_empty());
    assert_eq!(published(&cluster).await, [0, 1]);

    cluster.people().unmerge(1);
    load(&cluster, &[(0, 10, "yes", 2), (1, 12, "yes", 1)]);
    assert_eq!(reached(&cluster).await, [0, 2].map(address));
    assert_eq!(published(&cluster).await, [1]);
    assert_eq!(
        cluster.engine().unordered_agreements().await.unwrap()[0].1,
        1
    );
}

#[tokio::test(start_paused = true)]
async fn an_undo_keeps_a_refusal_but_no_agreement_and_a_user_can_lift_it() {
    let cluster = bound_cluster(3).await;
    load(&cluster, &[(0, 10, "no", 1), (2, 12, "no", 1)]);
    let wrong = load(
        &cluster,
        &[(0, 10, "yes", 2), (1, 11, "no", 2), (2, 12, "no", 2)],
    );
    undo(&cluster, &wrong).await;
    cluster.restart();
    // The account returns under another OneID, in an old export.
    cluster.people().delete(1);
    cluster.people().add([7]);
    load(&cluster, &[(7, 11, "yes", 1)]);
    assert!(reached(&cluster).await.is_empty());

    let engine = cluster.engine();
    let unexplained = Lift {
        reason: " ",
        ..LIFT
    };
    let rejected = engine.lift_column_refusals(unexplained, &[oneid(7)]).await;
    assert_eq!(rejected.unwrap_err().kind(), ErrorKind::Invalid);
    engine
        .lift_rows(LIFT, RowSelection::Load(&members(), &wrong))
        .await
        .unwrap();
    cluster.restart();
    assert_eq!(reached(&cluster).await, [address(7)]);
    let history = cluster.engine().consent_history(oneid(7)).await.unwrap();
    let last = history.last().unwrap();
    assert_eq!([&last.author, &last.reason], ["amy", "the wrong file"]);

    load(&cluster, &[(7, 11, "no", 2)]);
    assert!(reached(&cluster).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_kept_refusal_holds_with_latest_row_and_is_shown_for_a_person_who_returns() {
    let cluster = bound_cluster(2).await;
    let engine = cluster.engine();
    let catalog = cluster.state().node.catalog.clone();
    let mut column = ConsentColumn::bound(&catalog).unwrap().remove(0);
    column.latest_row = true;
    engine.set_consent_column(&column, true).await.unwrap();
    let wrong = load(&cluster, &[(1, 11, "no", 1)]);
    undo(&cluster, &wrong).await;
    assert_eq!(reached(&cluster).await, [address(0)]);

    cluster.people().delete(1);
    assert_eq!(published(&cluster).await, [1]);
    cluster.people().add([100]);
    cluster.people().consent.accounts.insert(oneid(100), 11);
    cluster.people().consent.created = 1;
    assert_eq!(published(&cluster).await, [100]);
}

#[tokio::test(start_paused = true)]
async fn a_refusal_that_a_merge_moves_during_a_sweep_is_recorded() {
    let cluster = bound_cluster(1).await;
    load(&cluster, &[(0, 11, "yes", 2), (0, 10, "no", 1)]);
    let refusal = cluster.people().consent.rows.pop();
    cluster.people().consent.moving.extend(refusal);
    assert_eq!(published(&cluster).await, [0]);
    assert!(reached(&cluster).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn choices_outlive_their_rows_and_a_restore() {
    let cluster = bound_cluster(3).await;
    let backup = cluster.people().consent.clone();
    load(
        &cluster,
        &[(0, 10, "no", 1), (1, 11, "no", 1), (1, 11, "yes", 2)],
    );
    assert_eq!(published(&cluster).await, [0]);

    // The tables and the progress of the sweep return to the backup, and arrival numbers repeat.
    cluster.people().consent = backup;
    cluster
        .state()
        .node
        .catalog
        .records
        .remove("consent-table/members.marketing");
    cluster.restart();
    assert_eq!(reached(&cluster).await, [1, 2].map(address));
    load(&cluster, &[(1, 11, "no", 3)]);
    assert_eq!(published(&cluster).await, [0, 1]);
    cluster.people().consent.rows.clear();
    assert_eq!(reached(&cluster).await, [address(2)]);
}

/// A row that arrives now: an order of a guest's account with its time, or a card with a version.
fn dated_row(cluster: &Cluster, person: u32, value: &str, is_order: bool) -> ConsentRow {
    let time = Value::Timestamp(cluster.now());
    ConsentRow {
        holder: Some(oneid(person)),
        origin: Some(oneid(person)),
        accounts: vec![u64::from(person) + if is_order { 20 } else { 10 }],
        key: 0,
        value: Value::Text(value.to_owned()),
        occurred: if is_order { time.clone() } else { Value::Null },
        rank: time,
        is_versioned: !is_order,
        seq: 0,
        arrived: cluster.now(),
    }
}

async fn load_dated(cluster: &Cluster, person: u32, value: &str, is_order: bool) {
    let row = dated_row(cluster, person, value, is_order);
    let now = row.arrived;
    cluster.people().consent.append("members", now, vec![row]);
    tokio::time::sleep(Duration::from_secs(5)).await;
}

#[tokio::test(start_paused = true)]
async fn a_yes_that_a_restore_may_have_lost_ends_only_the_refusals_before_the_backup() {
    let cluster = bound_cluster(2).await;
    load_dated(&cluster, 0, "no", true).await;
    let body = json!({"backed_up_at": cluster.now(), "restored_at": cluster.now()}).to_string();
    let key = "sent-after-backup/restore";
    cluster.commit(&[RecordChange::put(key, Expected::Any, body)]);
    load_dated(&cluster, 1, "no", true).await;
    for person in [0, 1] {
        load_dated(&cluster, person, "yes", false).await;
    }
    assert_eq!(reached(&cluster).await, [address(0)]);
    let history = cluster.engine().consent_history(oneid(1)).await.unwrap();
    assert!(history.last().unwrap().is_unordered);
}

#[tokio::test(start_paused = true)]
async fn the_table_is_judged_again_after_a_merge_and_a_split() {
    let cluster = bound_cluster(2).await;
    load_dated(&cluster, 0, "no", false).await;
    load_dated(&cluster, 1, "yes", false).await;
    assert_eq!(published(&cluster).await, [0]);
    cluster.people().merge(0, 1);
    assert!(published(&cluster).await.is_empty());
    cluster.people().unmerge(0);
    assert_eq!(published(&cluster).await, [0]);
}

#[tokio::test(start_paused = true)]
async fn a_rejected_no_without_its_version_outlasts_a_yes_that_is_recorded_after_it() {
    let cluster = bound_cluster(1).await;
    load_dated(&cluster, 0, "no", false).await;
    let yes = dated_row(&cluster, 0, "yes", false);
    let now = yes.arrived;
    let rows = [ConsentRow {
        holder: None,
        rank: Value::Null,
        ..dated_row(&cluster, 0, "no", false)
    }];
    let catalog = cluster.state().node.catalog.clone();
    let column = ConsentColumn::bound(&catalog).unwrap().remove(0);
    let engine = cluster.engine();
    engine.record_rejected_rows(&column, &rows).await.unwrap();
    cluster.people().consent.append("members", now, vec![yes]);
    assert!(reached(&cluster).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_restore_does_not_end_a_refusal_with_latest_row() {
    let cluster = bound_cluster(2).await;
    let engine = cluster.engine();
    let catalog = cluster.state().node.catalog.clone();
    let mut column = ConsentColumn::bound(&catalog).unwrap().remove(0);
    column.latest_row = true;
    engine.set_consent_column(&column, true).await.unwrap();
    let backup = cluster.people().consent.clone();
    load(&cluster, &[(0, 10, "no", 1)]);
    // The sweep of another table does not read this one.
    let other = Name::new("other").unwrap();
    engine.record_column_refusals(Some(&other)).await.unwrap();
    assert_eq!(engine.refusing_accounts(COLUMN).await.unwrap(), 0);
    assert_eq!(published(&cluster).await, [0]);
    assert_eq!(engine.refusing_accounts(COLUMN).await.unwrap(), 1);

    cluster.people().consent = backup;
    let progress = "consent-table/members.marketing";
    cluster.state().node.catalog.records.remove(progress);
    cluster.restart();
    assert_eq!(reached(&cluster).await, [address(1)]);
}

#[tokio::test(start_paused = true)]
async fn refusals_without_a_person_are_found_for_exports_and_lose_their_reasons_in_an_erasure() {
    let cluster = slow_cluster(2).await;
    let engine = cluster.engine();
    let addresses = [1, 7].map(address);
    cluster.opt_out("main", &addresses).await;
    let lift = engine.lift_opt_outs(LIFT, "main", &addresses[..1], &[]);
    assert_eq!(lift.await.unwrap().recorded, 1);
    let erasure = cluster.people().erase(1);
    crate::erasure::purge(&cluster, erasure, false).await;
    let history = engine
        .address_consent("main", &addresses[0])
        .await
        .unwrap()
        .history;
    assert!(history.iter().all(|one| one.reason.is_empty()));

    cluster.people().add([7]);
    let people = [0, 7].map(oneid);
    let refusing = engine
        .refusing_by(&[Medium::All], &people, true)
        .await
        .unwrap();
    assert_eq!(refusing, [oneid(7)]);
    assert_eq!(published(&cluster).await, [7]);
}

#[tokio::test(start_paused = true)]
async fn refusals_outlive_their_binding_until_they_are_lifted() {
    for ignores in [false, true] {
        let cluster = bound_cluster(3).await;
        load(&cluster, &[(0, 10, "no", 1), (1, 11, "no", 1)]);
        let engine = cluster.engine();
        let catalog = cluster.state().node.catalog.clone();
        let mut column = ConsentColumn::bound(&catalog).unwrap().remove(0);
        if ignores {
            column.is_ignored = true;
            engine.set_consent_column(&column, true).await.unwrap();
        } else {
            let unbound = engine.unbind_consent_column(&column.table, &column.column);
            unbound.await.unwrap();
        }
        // Later rows are not read.
        load(&cluster, &[(2, 12, "no", 1)]);
        cluster.restart();
        assert_eq!(reached(&cluster).await, [address(2)]);
        assert_eq!(published(&cluster).await, [0, 1]);

        let engine = cluster.engine();
        let lifted = engine.lift_column_refusals(LIFT, &[oneid(1)]).await;
        assert_eq!(lifted.unwrap().recorded, 1);
        assert_eq!(reached(&cluster).await, [1, 2].map(address));
        let lifted = engine.lift_rows(LIFT, COLUMN).await;
        assert_eq!(lifted.unwrap().recorded, 1);
        assert_eq!(reached(&cluster).await, [0, 1, 2].map(address));
    }
}

#[tokio::test(start_paused = true)]
async fn a_lift_counts_the_people_who_have_never_agreed() {
    let cluster = bound_cluster(2).await;
    let engine = cluster.engine();
    let catalog = cluster.state().node.catalog.clone();
    let mut column = ConsentColumn::bound(&catalog).unwrap().remove(0);
    column.blank_agrees = false;
    engine.set_consent_column(&column, true).await.unwrap();
    load(
        &cluster,
        &[(0, 10, "yes", 1), (0, 10, "no", 2), (1, 11, "no", 2)],
    );
    let people = [0, 1].map(oneid);
    let lifted = engine.lift_column_refusals(LIFT, &people).await.unwrap();
    assert_eq!([lifted.recorded, lifted.without_consent], [2, 1]);
    assert_eq!(reached(&cluster).await, [address(0)]);
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_ends_the_warning_of_a_backlog_when_the_table_is_complete() {
    let cluster = bound_cluster(1).await;
    load(&cluster, &[(0, 10, "no", 1)]);
    let is_behind = || is_table_behind(&cluster.state().node.catalog);
    assert!(!is_behind());
    let record = cluster
        .records()
        .remove("consent-column/members.marketing")
        .unwrap();
    let key = "consent-table/backlog".to_owned();
    cluster.state().node.catalog.records.insert(key, record);
    cluster.restart();
    assert!(is_behind());
    assert_eq!(published(&cluster).await, [0]);
    assert!(!is_behind());
}

#[tokio::test(start_paused = true)]
async fn the_table_shows_opt_outs_of_addresses_that_are_no_identifiers() {
    let cluster = slow_cluster(3).await;
    let addresses = [1, 100].map(address);
    cluster.opt_out("main", &addresses).await;
    assert_eq!(published(&cluster).await, [1]);
    cluster.people().add([100]);
    cluster.people().consent.created = 1;
    assert_eq!(published(&cluster).await, [1, 100]);
}

#[tokio::test(start_paused = true)]
async fn a_respelled_yes_counts_once_it_is_bound() {
    let cluster = bound_cluster(2).await;
    load(
        &cluster,
        &[
            (0, 10, "yes", 1),
            (1, 11, "no", 1),
            (0, 10, "Gerne", 1),
            (1, 11, "Gerne", 1),
        ],
    );
    assert_eq!(published(&cluster).await, [0, 1, 1]);
    bind(&cluster, &["yes", "gerne"]).await;
    assert_eq!(reached(&cluster).await, [address(0)]);
    assert_eq!(published(&cluster).await, [1]);
}

#[tokio::test(start_paused = true)]
async fn an_opt_out_that_was_stored_without_a_history_still_applies() {
    let cluster = bound_cluster(3).await;
    cluster.people().feature_level = Some(MIN_SERVING_LEVEL);
    load(&cluster, &[(0, 10, "no", 1), (0, 11, "yes", 2)]);
    cluster.opt_out_people("main", &[oneid(1)]).await;
    // Releases before 0.5.0 stored only the state.
    let histories = "consent-record/main";
    let removed = cluster.state().node.catalog.records.remove(histories);
    assert!(removed.is_some());
    cluster.restart();
    assert_eq!(reached(&cluster).await, [address(2)]);

    cluster.people().feature_level = None;
    assert_eq!(published(&cluster).await, [0, 1]);
    let history = cluster.engine().consent_history(oneid(1)).await.unwrap();
    assert_eq!(history[0].source, Source::Unknown);
}

#[tokio::test(start_paused = true)]
async fn an_import_skips_refusals_and_a_lift_spares_replies() {
    let cluster = slow_cluster(3).await;
    cluster
        .channel("main", json!({"require_opt_in": true}))
        .await;
    let engine = cluster.engine();
    let all = [0, 1, 2].map(address);
    let import = async |consent: Consent, overrides_refusals: bool, addresses: &[String]| {
        let change = ConsentChange {
            consent,
            source: Source::Import,
            topic: "",
            overrides: overrides_refusals.then_some("they have agreed again"),
        };
        let counts = engine
            .change_consent("", "main", change, addresses, &[])
            .await
            .unwrap();
        [counts.recorded, counts.skipped]
    };
    let reply = CallbackEvent::OptOut {
        address: address(0),
    };
    cluster.service().events.push(reply);
    engine
        .receive_callback("main", &Callback::default())
        .await
        .unwrap();
    assert_eq!(import(Consent::OptedIn, false, &all[..2]).await, [1, 1]);
    assert_eq!(reached(&cluster).await, [address(1)]);

    import(Consent::OptedOut, false, &all).await;
    // An opt-out is no opt-in for service messages.
    cluster.service().received.clear();
    let notice = cluster.deliver(json!({"purpose": "service"})).await;
    cluster.finished(&notice).await;
    assert_eq!(cluster.service().addresses(), [address(1)]);
    // The lift gives back the opt-in of the second address, and none to the third.
    let lifted = engine.lift_opt_outs(LIFT, "main", &all, &[]).await.unwrap();
    assert_eq!([lifted.recorded, lifted.skipped], [2, 1]);
    assert_eq!(lifted.without_consent, 1);
    assert_eq!(reached(&cluster).await, [address(1)]);
    assert_eq!(import(Consent::OptedIn, true, &all).await, [3, 0]);
    assert_eq!(reached(&cluster).await, all);
}
