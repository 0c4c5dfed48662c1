//! Testing a campaign with one person.

use serde_json::{Value as Json, json};
use tagma_core::{ErrorKind, Value};
use tagma_delivery::{
    Result,
    campaign::{CampaignSpec, Trial, TrialInput},
};

use crate::{
    campaigns::{cluster_of, document, send},
    host::{Cluster, address, oneid},
};

const HOUR: i64 = 3_600_000_000;

fn person(number: u32, choices: &[(&str, &str)]) -> TrialInput {
    let choices = choices.iter().map(|&(id, edge)| (id.into(), edge.into()));
    TrialInput {
        oneid: Some(oneid(number)),
        choices: choices.collect(),
        ..TrialInput::default()
    }
}

async fn test(cluster: &Cluster, overrides: &Json, input: &TrialInput) -> Result<Trial> {
    let spec = CampaignSpec::parse(&document(overrides))?;
    cluster.engine().test_campaign("ann", &spec, input).await
}

/// `STEP EDGE CAUSE` for each step.
async fn path(cluster: &Cluster, overrides: &Json, input: &TrialInput) -> Vec<String> {
    let steps = test(cluster, overrides, input).await.unwrap().steps;
    let describe = |step: tagma_delivery::campaign::TrialStep| {
        format!("{} {} {}", step.id, step.edge, step.cause)
    };
    steps.into_iter().map(describe).collect()
}

#[tokio::test(start_paused = true)]
async fn the_data_or_a_choice_decides_each_edge() {
    let cluster = cluster_of(0, 4).await;
    let journey = json!({"exit": "done", "steps": [
        {"id": "who", "branch": [{"name": "vip", "if": "vip", "then": "day"}], "next": "end"},
        {"id": "day", "wait_until": {"tag": "due", "time": "10:00"}},
        {"id": "came", "wait_for": {"table": "visits", "timeout": "2h", "then": "end"}},
        {"id": "ab", "split": [{"name": "A", "then": "warm"}, {"name": "B", "then": "end"}]},
        {"id": "warm", "condition": "NOT cold"},
        {"id": "late", "wait": "1d", "if": "cold"},
    ]});
    for (number, tag) in [(0, "vip"), (1, "vip"), (2, "done")] {
        cluster.people().set(number, tag, Value::Bool(true));
    }
    // The clock starts at noon on the day before.
    cluster.people().set(0, "due", Value::Date(20_459));
    let (whole, start) = (person(0, &[]), cluster.now() / HOUR);
    let expected = [
        "who vip matched",
        "day next date",
        "came next assumed",
        "ab A assumed",
        "warm next matched",
        "late next skipped",
    ];
    assert_eq!(path(&cluster, &journey, &whole).await, expected);
    let steps = test(&cluster, &journey, &whole).await.unwrap().steps;
    let hours = Vec::from_iter(steps.iter().map(|step| step.reached / HOUR - start));
    assert_eq!(hours, [0, 0, 22, 24, 24, 24]);
    assert_eq!(steps[2].choices, ["then", "next"]);
    assert_eq!([&steps[0].target, &steps[5].target], ["day", "end"]);

    cluster.people().set(0, "cold", Value::Bool(true));
    for (input, last) in [
        (person(0, &[]), "warm  condition"),
        (person(0, &[("ab", "B"), ("gone", "x")]), "ab B chosen"),
        (person(0, &[("came", "then")]), "came then chosen"),
        (person(1, &[]), "day missing no_date"),
        (person(2, &[]), "who  exit"),
        (person(3, &[]), "who next no_match"),
        (person(3, &[("who", "vip")]), "day missing no_date"),
    ] {
        assert_eq!(path(&cluster, &journey, &input).await.pop().unwrap(), last);
    }
    let wrong = test(&cluster, &journey, &person(0, &[("ab", "C")])).await;
    let expected = "step ab: it has no edge `C`: choose one of A, B";
    assert_eq!(wrong.unwrap_err().to_string(), expected);
}

#[tokio::test(start_paused = true)]
async fn messages_and_tasks_use_the_newest_event_and_nothing_is_stored() {
    let cluster = cluster_of(0, 3).await;
    cluster.people().manual_tags.insert("seen".to_owned());
    cluster.people().set_text(1, "consultant", "amy");
    let (engine, codes) = (cluster.engine(), ["REAL".to_owned()]);
    engine.create_coupon_pool("ann", "gifts", "").await.unwrap();
    engine.add_coupons("gifts", &codes, None).await.unwrap();
    let now = cluster.now();
    for (age, item, amount) in [(1, "hat", 900), (2, "sock", 5)] {
        let row = json!({"item": item, "amount": amount});
        cluster.people().add_event(1, "carts", now - age, row);
    }
    let journey = json!({"audience": "NOT staff", "start": {"event": {"table": "carts"}}, "steps": [
        {"branch": [{"name": "big", "event": "amount > 500", "then": "2"}]},
        send("{{ event.item }} {{ coupon('gifts') }}"),
        {"task": {"assignee": "consultant", "reason": "Sell a {{ event.item }}", "due": "1h"}},
        {"set_tag": {"tag": "seen", "value": true}},
        {"wait": "1h", "if": "seen"},
    ]});
    let index = cluster.state().node.catalog.applied;
    let trial = test(&cluster, &journey, &TrialInput::default()).await;
    let trial = trial.unwrap();
    assert_eq!((trial.oneid, trial.entry_problem), (oneid(1), None));
    assert_eq!(trial.event, [("item".into(), Value::Text("hat".into()))]);
    let causes = Vec::from_iter(trial.steps.iter().map(|step| step.cause));
    assert_eq!(causes, ["matched", "done", "done", "done", "assumed"]);
    let text = &trial.steps[1].messages[0].1.content["text"];
    assert!(text.starts_with("hat ") && !text.contains("REAL"), "{text}");
    let task = trial.steps[2].task.clone().unwrap();
    assert_eq!([task.assignee, task.reason], ["amy", "Sell a hat"]);
    assert_eq!(task.due, Some(trial.steps[2].reached + HOUR));

    let mut input = person(1, &[]);
    input.event.insert("item".into(), Value::Text("cap".into()));
    let steps = test(&cluster, &journey, &input).await.unwrap().steps;
    assert_eq!((&*steps[0].edge, steps[0].cause), ("next", "assumed"));
    assert!(steps[1].messages[0].1.content["text"].starts_with("cap "));

    cluster.people().set(2, "staff", Value::Bool(true));
    for (number, problem) in [(0, "no_event"), (2, "not_in_audience")] {
        let trial = test(&cluster, &journey, &person(number, &[])).await;
        assert_eq!(trial.unwrap().entry_problem, Some(problem));
    }
    assert_eq!(cluster.state().node.catalog.applied, index);
    assert!(cluster.service().calls.is_empty());
    assert!(cluster.people().tag_writes.is_empty());
}

#[tokio::test(start_paused = true)]
async fn fallbacks_follow_their_rule_and_the_row_scope_applies() {
    let cluster = cluster_of(0, 3).await;
    cluster.channel("phone", json!({"address": "mobile"})).await;
    for number in [0, 1] {
        let mobile = address(100 + number);
        cluster.people().set_text(number, "mobile", &mobile);
    }
    cluster.opt_out("phone", &[address(101)]).await;
    let mut step = send("a");
    step["send"]["channel"] = json!("phone");
    step["send"]["fallback"] = send("b")["send"].take();
    let journey = json!({"steps": [step]});
    let cases = [
        ["", "not_needed"],
        ["opted_out", "not_needed"],
        ["no_address", ""],
    ];
    for (number, expected) in (0..).zip(cases) {
        let trial = test(&cluster, &journey, &person(number, &[])).await;
        let messages = trial.unwrap().steps.remove(0).messages.into_iter();
        assert_eq!(
            Vec::from_iter(messages.map(|one| one.1.skip_reason)),
            expected
        );
    }

    cluster.people().set(2, "north", Value::Bool(true));
    cluster.people().scopes.insert("ann".into(), "north".into());
    let hidden = test(&cluster, &journey, &person(0, &[])).await;
    assert_eq!(hidden.unwrap_err().kind(), ErrorKind::NotFound);
    let chosen = test(&cluster, &journey, &TrialInput::default()).await;
    assert_eq!(chosen.unwrap().oneid, oneid(2));
}
