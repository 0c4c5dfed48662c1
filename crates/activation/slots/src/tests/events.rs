//! Which tokens record a row, and how often.

use serde_json::json;
use tagma_core::{ErrorKind, time::MICROS_PER_DAY};

use super::fake_host::{App, SECRET, person};
use crate::TokenKey;

fn app(name: &str) -> App {
    App::new(&json!({"slot": name, "offers": [{"name": "gift"}]}))
}

#[tokio::test]
async fn a_changed_expired_or_foreign_token_records_nothing() {
    let app = app("home");
    let (decision, token) = app.decide(person(1));
    let mut wrong = vec![String::new(), token[..token.len() - 4].to_owned()];
    for position in 0..token.len() {
        let other = if token[position..].starts_with('A') {
            "B"
        } else {
            "A"
        };
        let mut changed = token.clone();
        changed.replace_range(position..=position, other);
        wrong.push(changed);
    }
    for key in [
        TokenKey::new(&[8; 32], "cluster"),
        TokenKey::new(&SECRET, "other"),
    ] {
        wrong.push(key.issue(&app.slot, &decision, 1));
    }
    let wrong = Vec::from_iter(wrong.iter().map(String::as_str));
    let results = app.record("click", &wrong).await.unwrap();
    assert_eq!(results, vec!["invalid"; wrong.len()]);
    app.host.0.lock().now += MICROS_PER_DAY + 1;
    assert_eq!(app.record("click", &[&token]).await.unwrap(), ["expired"]);
    let error = app.record("view", &[&token]).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Invalid);
    assert_eq!(app.events(), Vec::<String>::new());
}

#[tokio::test]
async fn a_repeated_token_counts_once() {
    let app = app("home");
    let (_, token) = app.decide(person(1));
    let twice = [token.as_str(); 2];
    let (first, second) = tokio::join!(
        app.record("impression", &twice),
        app.record("impression", &twice)
    );
    assert_eq!(first.unwrap(), ["recorded", "repeated"]);
    assert_eq!(second.unwrap(), ["repeated", "repeated"]);

    app.host.0.lock().loses_response = true;
    assert!(app.record("click", &[&token]).await.is_err());
    app.host.0.lock().merged.insert(person(1), person(2));
    assert_eq!(app.record("click", &[&token]).await.unwrap(), ["repeated"]);
    assert_eq!(app.events(), ["offer_shown", "offer_clicked"]);

    let (_, later) = app.decide(person(2));
    let results = app.record("click", &["wrong", &later]).await.unwrap();
    assert_eq!(results, ["invalid", "recorded"]);
    assert_eq!(app.events()[2..], ["offer_shown", "offer_clicked"]);
}

#[tokio::test]
async fn a_token_counts_once_while_rows_are_queued_and_after_a_late_commit() {
    let app = app("home");
    let (_, token) = app.decide(person(1));
    app.host.0.lock().is_queue_blocked = true;
    for result in ["recorded", "repeated"] {
        assert_eq!(app.record("impression", &[&token]).await.unwrap(), [result]);
    }
    app.host.0.lock().commits_late = true;
    assert!(app.record("click", &[&token]).await.is_err());
    assert_eq!(app.record("click", &[&token]).await.unwrap(), ["repeated"]);
    app.host.0.lock().drain_queue();
    assert_eq!(app.events(), ["offer_shown", "offer_clicked"]);
}

#[tokio::test]
async fn nothing_is_recorded_of_unknown_or_erased_people_or_deleted_slots() {
    let home = app("home");
    let unknown = home.slot.default_for("unknown_person");
    let unknown = home.key.issue(&home.slot, &unknown, 0);
    let (_, erased) = home.decide(person(1));
    home.host.0.lock().erased.insert(person(1));
    let (_, deleted) = app("deleted").decide(person(2));
    let results = home.record("click", &[&unknown, &erased, &deleted]).await;
    assert_eq!(results.unwrap(), ["ignored"; 3]);
    assert_eq!(home.events(), Vec::<String>::new());
}

#[tokio::test]
async fn a_row_has_the_probability_with_which_it_occurs() {
    let offers = json!([{"name": "a", "priority": 1, "weight": 3}, {"name": "b", "priority": 1}]);
    let app = App::new(&json!({"slot": "home", "offers": offers, "holdout": 20}));
    let tokens = Vec::from_iter((0..1_000).map(|one| app.decide(person(one)).1));
    let tokens = Vec::from_iter(tokens.iter().map(String::as_str));
    app.record("impression", &tokens).await.unwrap();
    let rows = app.host.0.lock().rows.clone();
    for (event, offer, probability) in [
        ("offer_shown", "a", 0.6),
        ("offer_shown", "b", 0.2),
        ("offer_withheld", "a", 0.15),
        ("offer_withheld", "b", 0.05),
    ] {
        let own = rows
            .iter()
            .filter(|row| row.event == event && row.variant == offer);
        let values = Vec::from_iter(own.map(|row| row.value.unwrap()));
        assert!(
            values
                .iter()
                .all(|value| (value - probability).abs() < 1e-9)
        );
        let share = values.len() as f64 / 1_000.0;
        assert!(
            (share - probability).abs() < 0.06,
            "{event} {offer}: {share}"
        );
    }
}
