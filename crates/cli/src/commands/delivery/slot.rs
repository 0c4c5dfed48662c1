//! `tagma slot`: the offers that people see in an app.

use clap::Subcommand;
use serde_json::{Value, json};
use tagma_client::{Connection, Failure};
use tagma_proto::pb::{
    delivery::v1::{Estimate, PeopleNumber},
    slot::v1::{
        ExplainSlotsRequest, GetSlotReportRequest, ListSlotsRequest, OfferCount, OfferReport,
        PreviewSlotRequest, SlotExplanation,
    },
};

use crate::{
    args::{parse_person, parse_time},
    console::Console,
    output::Grid,
};

/// Inspect slots, which choose an offer for each person; define them with `tagma apply`
#[derive(Debug, Subcommand)]
pub(crate) enum SlotVerb {
    /// List the slots
    List,
    /// Count the people who get each offer, and those who lose it to a higher one
    Show {
        /// Slot name
        name: String,
    },
    /// Show what a person would see, and why; nothing is recorded
    Decide {
        /// Person: TYPE:VALUE or oneid:N
        #[arg(value_parser = parse_person)]
        person: String,
        /// Slot names [default: the first 20]
        names: Vec<String>,
    },
    /// Show each offer's reach, clicks and conversions, and its effect against the hold-out
    Report {
        /// Slot name
        name: String,
        /// Earliest impression: an age such as 7d, or a date or timestamp (UTC without an offset)
        #[arg(long, value_name = "TIME", value_parser = parse_time)]
        since: Option<i64>,
    },
}

/// Runs one of the verbs.
pub(super) async fn run(
    verb: &SlotVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        SlotVerb::List => list(connection, console).await,
        SlotVerb::Show { name } => show(name, connection, console).await,
        SlotVerb::Decide { person, names } => decide(person, names, connection, console).await,
        SlotVerb::Report { name, since } => report(name, *since, connection, console).await,
    }
}

/// Prints the keys `columns` of JSON objects as a table.
fn print_rows<const N: usize>(
    rows: &[Value],
    columns: [&str; N],
    console: &mut Console,
) -> Result<(), Failure> {
    let headings = columns.map(|key| key.replace('_', " "));
    let mut grid = Grid::new(&headings.each_ref().map(String::as_str));
    for row in rows {
        grid.row(columns.map(|key| cell(&row[key])));
    }
    console.grid(&grid)
}

fn cell(value: &Value) -> String {
    let number = |value: &Value| format!("{:.2}", value.as_f64().unwrap_or_default());
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Object(keys) if keys.contains_key("count") => value["count"].to_string(),
        Value::Object(_) => {
            let [value, low, high] = ["value", "low", "high"].map(|key| number(&value[key]));
            format!("{value} ({low} to {high})")
        }
        _ if value.is_f64() => number(value),
        _ => value.to_string(),
    }
}

fn people(number: Option<&PeopleNumber>) -> Value {
    number.map_or(
        Value::Null,
        |one| json!({"count": one.count, "expr": one.expr}),
    )
}

async fn list(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let slots = connection.list_slots(ListSlotsRequest {}).await?.slots;
    let slots = slots.iter();
    let rows = slots.map(|one| json!({"slot": one.name, "title": one.title, "origin": one.origin}));
    let rows = Vec::from_iter(rows);
    if console.json(&json!({"slots": rows}))? {
        return Ok(());
    }
    print_rows(&rows, ["slot", "title", "origin"], console)
}

fn offer_counts(offer: &OfferCount) -> Value {
    json!({
        "offer": offer.name,
        "active": offer.active,
        "eligible": people(offer.eligible.as_ref()),
        "lost": people(offer.lost.as_ref()),
        "people": people(offer.people.as_ref()),
    })
}

/// Accounts for the eligible people who are in neither `lost` nor `people`.
fn remainder_note(offer: &OfferCount) -> Option<String> {
    let numbers = [&offer.eligible, &offer.lost, &offer.people];
    let [eligible, lost, getting] = numbers.map(|one| one.as_ref().map_or(0, |set| set.count));
    let others = eligible.saturating_sub(lost + getting);
    (others > 0).then(|| {
        format!(
            "{}: {others} of the eligible people are held out, lack a tag that its content needs, \
             or draw another offer of its priority",
            offer.name
        )
    })
}

async fn show(name: &str, connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let request = PreviewSlotRequest {
        name: name.to_owned(),
        json: String::new(),
    };
    let counts = connection.preview_slot(request).await?;
    let offers = Vec::from_iter(counts.offers.iter().map(offer_counts));
    let all = json!({
        "slot": name,
        "offers": offers,
        "default": people(counts.default_people.as_ref()),
        "held_out": people(counts.held_out.as_ref()),
        "refusing": counts.refusing,
        "total": counts.total,
    });
    if console.json(&all)? {
        return Ok(());
    }
    print_rows(
        &offers,
        ["offer", "active", "eligible", "lost", "people"],
        console,
    )?;
    for note in counts.offers.iter().filter_map(remainder_note) {
        console.line(&note)?;
    }
    console.line(&format!(
        "{} of {} people get the default: {} are held out, and {} refuse personalization",
        cell(&all["default"]),
        counts.total,
        cell(&all["held_out"]),
        counts.refusing
    ))
}

fn explanation(slot: &SlotExplanation) -> Value {
    let decision = slot.decision.clone().unwrap_or_default();
    let offers = slot.offers.iter();
    let offers = offers.map(|one| json!({"offer": one.name, "status": one.status}));
    let offers = Vec::from_iter(offers);
    json!({
        "slot": decision.slot,
        "offer": (!decision.offer.is_empty()).then_some(&decision.offer),
        "content": decision.content,
        "reason": slot.reason,
        "probability": slot.probability,
        "offers": offers,
    })
}

/// An offer's status for a reader. `reason` is that of the slot's decision.
fn status_text<'a>(status: &'a str, reason: &str) -> &'a str {
    if status == "chosen" && reason != "offer" {
        return "withheld";
    }
    status
}

async fn decide(
    person: &str,
    names: &[String],
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ExplainSlotsRequest {
        person: person.to_owned(),
        slots: names.to_vec(),
        json: String::new(),
    };
    let explained = connection.explain_slots(request).await?;
    let slots = Vec::from_iter(explained.slots.iter().map(explanation));
    let oneid = (explained.oneid != 0).then_some(explained.oneid);
    if console.json(&json!({"oneid": oneid, "slots": slots}))? {
        return Ok(());
    }
    for (slot, json) in explained.slots.iter().zip(&slots) {
        let default = format!("the default ({})", slot.reason);
        let shown = json["offer"].as_str().unwrap_or(&default);
        console.line(&format!(
            "{}: {shown} {}",
            cell(&json["slot"]),
            json["content"]
        ))?;
        for offer in &slot.offers {
            let status = status_text(&offer.status, &slot.reason);
            console.line(&format!("  {}: {status}", offer.name))?;
        }
    }
    Ok(())
}

fn offer_results(offer: &OfferReport) -> Value {
    let estimate = |one: &Estimate| json!({"value": one.value, "low": one.low, "high": one.high});
    json!({
        "offer": offer.name,
        "reach": people(offer.reach.as_ref()),
        "impressions": offer.impressions,
        "clicked": people(offer.clicked.as_ref()),
        "clicks": offer.clicks,
        "converted": offer.converted,
        "revenue": offer.revenue,
        "compared": offer.compared,
        "held_out": offer.held_out,
        "verdict": offer.verdict,
        "added_conversion_rate": offer.added_conversion_rate.as_ref().map(estimate),
        "added_revenue": offer.added_revenue.as_ref().map(estimate),
    })
}

async fn report(
    name: &str,
    since: Option<i64>,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = GetSlotReportRequest {
        name: name.to_owned(),
        since_unix_us: since,
    };
    let report = connection.get_slot_report(request).await?;
    let mut rows = Vec::from_iter(report.offers.iter().map(offer_results));
    let mut total = offer_results(&report.total.unwrap_or_default());
    if console.json(&json!({"slot": name, "offers": rows, "total": total}))? {
        return Ok(());
    }
    total["offer"] = "(all)".into();
    rows.push(total);
    let columns = [
        "offer",
        "reach",
        "clicked",
        "converted",
        "revenue",
        "held_out",
        "added_revenue",
        "verdict",
    ];
    print_rows(&rows, columns, console)
}

#[cfg(test)]
mod tests {
    use super::{OfferCount, PeopleNumber, remainder_note, status_text};

    #[test]
    fn a_note_accounts_for_the_other_eligible_people() {
        let number = |count| PeopleNumber {
            count,
            ..PeopleNumber::default()
        };
        let offer = |lost| OfferCount {
            name: "gift".to_owned(),
            active: true,
            eligible: Some(number(572)),
            lost: Some(number(lost)),
            people: Some(number(328)),
        };
        let note = remainder_note(&offer(0)).unwrap();
        assert!(note.starts_with("gift: 244 of the eligible"), "{note}");
        assert_eq!(remainder_note(&offer(244)), None);
    }

    #[test]
    fn a_chosen_offer_that_is_not_shown_is_withheld() {
        assert_eq!(status_text("chosen", "offer"), "chosen");
        assert_eq!(status_text("chosen", "missing_value"), "withheld");
        assert_eq!(status_text("chosen", "held_out"), "withheld");
        assert_eq!(status_text("outranked", "held_out"), "outranked");
    }
}
