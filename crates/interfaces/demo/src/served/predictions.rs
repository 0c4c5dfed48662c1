//! The demo's predicted tags, and the past experiment from which one of them learns.

use std::path::Path;

use futures::future::try_join;
use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, time::print_date};
use tagma_proto::pb::{catalog::v1::SourceFile, tag::v1::ListRequest};

use super::{documents::templates, history::morning_us};
use crate::{
    campaigns::{count, identified, load_rows},
    install::{run_tags, run_tags_as_of},
};

const PREDICTIONS: &str = include_str!("../../templates/clinic/predictions.yaml");
const EXPERIMENT: &str = include_str!("../../served/experiment.yaml");
pub(crate) const TABLE: &str = "offer_experiment";
const GROUP_TAG: &str = "offer_group";
const PREDICTED_TAGS: [&str; 3] = [
    "predicted_potential",
    "predicted_churn",
    "predicted_sensitivity",
];

/// The experiment started this many days ago. `predicted_potential` also has a version of that day,
/// whose horizon has passed.
const DAYS_AGO: i32 = 63;

/// Each group of the experiment, and the percentage who convert: of the people who had used a
/// coupon before, and of the others.
const GROUPS: [(&str, &str, [u32; 2]); 2] = [
    ("offer", "sample(percent => 50, seed => 23)", [65, 10]),
    ("control", "NOT sample(percent => 50, seed => 23)", [14, 9]),
];

/// Computes the predicted tags of [`files`]. `root` is a directory for the experiment's file.
pub(crate) async fn train(
    connection: &Connection,
    today: i32,
    root: &Path,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    report("training the demo's predicted tags");
    let start = today - DAYS_AGO;
    match Box::pin(load_experiment(connection, start, root)).await {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            report(&format!("skipping the demo's experiment: {error}"));
        }
        loaded => loaded?,
    }
    // A run trains its models in turn on one thread, so two runs use two cores.
    let [potential, churn, sensitivity] = PREDICTED_TAGS.map(str::to_owned);
    let notes = try_join(
        Box::pin(run_with_past_version(connection, potential, start)),
        run_tags(connection, vec![GROUP_TAG.to_owned(), churn, sensitivity]),
    );
    let (first, others) = notes.await?;
    for note in first.iter().chain(&others) {
        report(note);
    }
    Ok(())
}

/// Runs a tag, after a run as of `day` if it has no version. Returns the notes of the last run.
async fn run_with_past_version(
    connection: &Connection,
    name: String,
    day: i32,
) -> Result<Vec<String>, Failure> {
    let tags = connection.list_tags(ListRequest::default()).await?.tags;
    let tag = tags.iter().find(|tag| tag.name == name);
    if tag.is_some_and(|tag| tag.newest.is_none()) {
        run_tags_as_of(connection, vec![name.clone()], Some(morning_us(day))).await?;
    }
    run_tags(connection, vec![name]).await
}

/// The example's profile templates with a section for the predicted tags, and those tags.
pub(crate) fn files(today: i32) -> [SourceFile; 2] {
    let tags = PREDICTED_TAGS.join(", ");
    let mut templates = templates();
    for next in [
        "她是谁 | Customer details\n    tags: [gender, age_band, city, skin",
        "从哪里来",
    ] {
        let section = format!("预测 | Predictions\n    tags: [{tags}]\n  - heading: {next}");
        templates.text = templates.text.replace(next, &section);
    }
    let experiment = EXPERIMENT.replace("EXPERIMENT_START", &print_date(today - DAYS_AGO));
    let predictions = SourceFile {
        name: "clinic/tags/predictions.yaml".to_owned(),
        text: format!("{PREDICTIONS}---\n{experiment}"),
    };
    [templates, predictions]
}

/// Divides the people who were known before `start`, and simulates their conversions. Like the
/// responses to campaigns, these rows change no other tag and merge no people.
async fn load_experiment(connection: &Connection, start: i32, root: &Path) -> Result<(), Failure> {
    if count(connection, &format!("EXISTS (SELECT 1 FROM {TABLE})")).await? > 0 {
        return Ok(());
    }
    let (day, mut rows) = (print_date(start), String::new());
    let coupon = format!("EXISTS (SELECT 1 FROM visits WHERE coupon_amount > 0 AND ts < '{day}')");
    for (group, chosen, [with_coupon, without]) in GROUPS {
        let members = format!("first_touch_on < '{day}' AND {chosen}");
        let converted = format!(
            "{members} AND ({coupon} AND sample(percent => {with_coupon}, seed => 24) \
             OR NOT {coupon} AND sample(percent => {without}, seed => 24))"
        );
        for (event, expr, days) in [(group, members, 1), ("conversion", converted, 7)] {
            let (people, _) = identified(connection, &expr).await?;
            for (person, delay) in people.iter().zip((0..days).cycle()) {
                rows += &format!("{person},{event},{}\n", print_date(start + delay));
            }
        }
    }
    load_rows(connection, TABLE, "event,happened_on", &rows, root).await
}
