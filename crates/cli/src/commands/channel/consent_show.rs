//! `tagma consent show`: the consent of an address or a person, and the statements behind it.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure};
use tagma_proto::pb::delivery::v1::{
    ConsentStatement, GetConsentRequest, ListPersonConsentRequest, ListPersonConsentResponse,
};

use crate::{
    args::{parse_person, resolve_person},
    console::Console,
    output::{Grid, Instant},
};

/// Print the consent of an address or a person (opted_in, opted_out or none), and its history
#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// Channel name [default: all channels and bound columns]
    #[arg(required_unless_present = "person")]
    channel: Option<String>,
    /// Address, such as a phone number
    #[arg(required_unless_present = "person", conflicts_with = "person")]
    address: Option<String>,
    /// Person whose address is meant: TYPE:VALUE or oneid:N
    #[arg(long, value_name = "P", value_parser = parse_person)]
    person: Option<String>,
}

pub(super) async fn show(
    args: &ShowArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let oneid = match &args.person {
        Some(person) => resolve_person(person, connection).await?,
        None => 0,
    };
    let Some(channel) = &args.channel else {
        return show_person(oneid, connection, console).await;
    };
    let request = GetConsentRequest {
        channel: channel.clone(),
        address: args.address.clone().unwrap_or_default(),
        oneid,
    };
    let response = connection.get_consent(request).await?;
    let mut json = json!({"channel": args.channel, "status": response.status});
    if let Some(Instant(time)) = response.suppressed_unix_us.map(Instant::new) {
        console.note(&format!(
            "suppressed after a {} at {time}: `tagma consent lift` ends that",
            response.suppression
        ));
        json["suppression"] = response.suppression.into();
        json["suppressed_at"] = time.into();
    }
    if !response.history.is_empty() {
        json["history"] = response.history.iter().map(statement_json).collect();
    }
    if console.json(&json)? {
        return Ok(());
    }
    // Scripts read the one word on standard output.
    for statement in &response.history {
        let cells = statement_cells(statement);
        console.note(cells.join("  ").trim_end());
    }
    if oneid != 0 {
        // The status covers only the channel. The caller may lack the permissions for the rest.
        let request = ListPersonConsentRequest { oneid };
        let found = connection.list_person_consent(request).await;
        for line in found.iter().flat_map(states) {
            console.note(&line);
        }
    }
    console.line(&response.status)
}

async fn show_person(
    oneid: i64,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ListPersonConsentRequest { oneid };
    let found = connection.list_person_consent(request).await?;
    let marketing = found.marketing.iter();
    let marketing = marketing.map(|one| json!({"medium": one.medium, "status": one.status}));
    let channels = found.channels.iter();
    let channels = channels.map(|one| json!({"channel": one.channel, "status": one.status}));
    let json = json!({
        "marketing": Vec::from_iter(marketing),
        "channels": Vec::from_iter(channels),
        "history": Vec::from_iter(found.history.iter().map(statement_json)),
    });
    if console.json(&json)? {
        return Ok(());
    }
    for line in states(&found) {
        console.line(&line)?;
    }
    if found.history.is_empty() {
        console.note("no refusal has ever been recorded");
        return Ok(());
    }
    let mut grid = Grid::new(&["recorded", "choice", "source", "in", "covers", "note"]);
    for statement in &found.history {
        grid.row(statement_cells(statement));
    }
    console.grid(&grid)
}

/// One line for each medium, followed by the topics and the single channels that were left.
fn states(found: &ListPersonConsentResponse) -> Vec<String> {
    let mut lines = Vec::new();
    for one in &found.marketing {
        let state = match one.status.as_str() {
            "opted_in" => "gets marketing",
            "opted_out" => "gets no marketing",
            _ => "could not be checked",
        };
        lines.push(format!("{}: {state}", medium_text(&one.medium)));
    }
    // A refusal of `all` that leaves some medium open was made on a channel without a medium.
    let is_stated = |medium: &str| {
        let mut refused = found
            .marketing
            .iter()
            .filter(|one| one.status == "opted_out");
        refused.any(|one| one.medium == "all" || one.medium == medium)
    };
    for one in &found.history {
        let line = if !one.refuses || is_stated(&one.medium) {
            continue;
        } else if !one.topic.is_empty() {
            let medium = medium_text(&one.medium);
            format!("{medium}: has left the topic `{}`", one.topic)
        } else if !one.channel.is_empty() {
            format!("channel {}: gets no marketing", one.channel)
        } else {
            continue;
        };
        if !lines.contains(&line) {
            lines.push(line);
        }
    }
    lines
}

fn medium_text(medium: &str) -> &str {
    match medium {
        "all" => "all media",
        "email" => "e-mail",
        "sms" => "SMS",
        "call" => "calls",
        "wechat" => "WeChat",
        "push" => "app notifications",
        other => other,
    }
}

fn statement_cells(one: &ConsentStatement) -> [String; 6] {
    let covered = match (one.topic.as_str(), one.purpose.as_str()) {
        ("", "all") => "all messages".to_owned(),
        ("", _) => "marketing".to_owned(),
        (topic, _) => format!("topic `{topic}`"),
    };
    let by = format!("by {}", one.author);
    let lacks_origin = one.recorded_unix_us.is_none() && one.source == "unknown";
    let notes = [
        (one.refuses, "in effect"),
        (lacks_origin, "its time and source were not recorded"),
        (one.undone, "its load was undone"),
        (one.unordered, "not known to be later than the refusal"),
        (!one.author.is_empty(), by.as_str()),
        (!one.reason.is_empty(), one.reason.as_str()),
    ];
    let notes = notes.into_iter().filter(|note| note.0).map(|note| note.1);
    let recorded = one.recorded_unix_us.map(|time| Instant::new(time).0);
    [
        recorded.unwrap_or_else(|| "unknown".to_owned()),
        one.choice.clone(),
        one.source.clone(),
        format!("{}{}", one.channel, one.column),
        format!("{covered} ({})", medium_text(&one.medium)),
        Vec::from_iter(notes).join("; "),
    ]
}

fn statement_json(one: &ConsentStatement) -> Value {
    let time = |micros: Option<i64>| micros.map(|micros| Instant::new(micros).0);
    json!({
        "recorded_at": time(one.recorded_unix_us),
        "stated_at": time(one.stated_unix_us),
        "choice": one.choice,
        "refuses": one.refuses,
        "source": one.source,
        "medium": one.medium,
        "topic": one.topic,
        "purpose": one.purpose,
        "channel": one.channel,
        "column": one.column,
        "account": one.account,
        "author": one.author,
        "reason": one.reason,
        "undone": one.undone,
        "unordered": one.unordered,
    })
}

#[cfg(test)]
mod tests {
    use tagma_proto::pb::delivery::v1::{ChannelConsent, MarketingConsent};

    use super::*;

    #[test]
    fn a_person_has_one_state_for_each_medium() {
        let state = |medium: &str, status: &str| MarketingConsent {
            medium: medium.to_owned(),
            status: status.to_owned(),
        };
        let refusal = |channel: &str, medium: &str, topic: &str| ConsentStatement {
            refuses: true,
            channel: channel.to_owned(),
            medium: medium.to_owned(),
            topic: topic.to_owned(),
            ..ConsentStatement::default()
        };
        let found = ListPersonConsentResponse {
            marketing: vec![state("email", "opted_in"), state("sms", "opted_out")],
            channels: vec![ChannelConsent {
                channel: "texts".to_owned(),
                status: "opted_out".to_owned(),
                ..ChannelConsent::default()
            }],
            history: vec![
                refusal("texts", "sms", ""),
                refusal("mail", "email", "offers"),
                refusal("mail", "email", "offers"),
                refusal("hook", "all", ""),
            ],
        };
        let expected = [
            "e-mail: gets marketing",
            "SMS: gets no marketing",
            "e-mail: has left the topic `offers`",
            "channel hook: gets no marketing",
        ];
        assert_eq!(states(&found), expected);
    }

    #[test]
    fn a_statement_without_time_and_source_has_a_note() {
        let mut statement = ConsentStatement {
            choice: "agreed".to_owned(),
            source: "unknown".to_owned(),
            ..ConsentStatement::default()
        };
        let [.., note] = statement_cells(&statement);
        assert_eq!(note, "its time and source were not recorded");

        statement.source = "staff".to_owned();
        statement.recorded_unix_us = Some(1);
        let [.., note] = statement_cells(&statement);
        assert_eq!(note, "");
    }
}
