//! The demo's campaigns and sends: runs them on a sandbox channel, and simulates their responses.
//!
//! Responses go into a table of their own, with one identifier each, so they change no tag and
//! merge no people.

use std::{fs, path::Path, time::Duration};

use futures::future::{try_join, try_join_all};
use tagma_client::{Connection, Failure, request_id};
use tagma_core::{ErrorKind, time::print_timestamp};
use tagma_proto::pb::{
    catalog::v1::{ApplyRequest, SourceFile},
    delivery::v1::{
        ControlCampaignRequest, CreateDeliveryRequest, GetCampaignRequest, GetDeliveryRequest,
        GetReportRequest, ListDeliveriesRequest, PeopleNumber,
    },
    segment::v1::{CountRequest, MembersRequest, count_request, members_request},
};

use crate::{
    install::load,
    random::{Purpose, Random},
    served::documents::json_documents,
};

pub(crate) const DOCUMENTS: &str = include_str!("../../../docs/examples/campaigns/clinic.yaml");
const SEND_DOCUMENTS: &str = include_str!("../served/sends.yaml");
const TABLE: &str = "simulated_responses";
const IDENTIFIERS: [&str; 4] = ["crm_id", "unionid", "openid", "external_userid"];

/// Each campaign, and the percentage of people who respond without and with its message.
const CAMPAIGNS: [(&str, u32, u32); 4] = [
    ("wake_up", 3, 10),
    ("convert", 2, 7),
    ("activate", 18, 28),
    ("retain", 9, 22),
];

/// The same for the goals of [`SEND_DOCUMENTS`], in their order.
const SENDS: [(&str, u32, u32); 2] = [("member_day", 12, 26), ("second_visit", 8, 19)];

const POLL_INTERVAL: Duration = Duration::from_millis(50);
const SEND_TIMEOUT: Duration = Duration::from_secs(600);

/// Runs the campaigns, and returns once their reports have results. Repeating it completes an
/// interrupted run. `root` is a directory for the file of responses. Returns false if the caller
/// may not define them.
pub(crate) async fn run(
    connection: &Connection,
    seed: u64,
    root: &Path,
    report: &mut dyn FnMut(&str),
) -> Result<bool, Failure> {
    let file = SourceFile {
        name: "campaigns/clinic.yaml".to_owned(),
        text: DOCUMENTS.to_owned(),
    };
    let request = ApplyRequest {
        files: vec![file],
        request_id: request_id(),
        ..ApplyRequest::default()
    };
    match connection.apply(request).await.map_err(Failure::from) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            report(&format!("skipping the demo campaigns: {error}"));
            return Ok(false);
        }
        applied => connection.wait_served(applied?.log_index).await?,
    }
    report("running the demo campaigns with simulated responses");
    let sends = json_documents(SEND_DOCUMENTS)?.into_iter();
    let started = try_join(
        try_join_all(CAMPAIGNS.map(|campaign| send(connection, campaign.0))),
        try_join_all(sends.map(|json| deliver(connection, json))),
    );
    let late = |_| {
        Failure::local(
            ErrorKind::Timeout,
            "the demo campaigns did not finish sending",
        )
    };
    let (campaigns, sends) = tokio::time::timeout(SEND_TIMEOUT, started)
        .await
        .map_err(late)??;
    if count(connection, &format!("EXISTS (SELECT 1 FROM {TABLE})")).await? == 0 {
        let mut text = format!("{},campaign,amount,responded_at\n", IDENTIFIERS.join(","));
        let rates = CAMPAIGNS.into_iter().chain(SENDS);
        let groups = campaigns.into_iter().chain(sends);
        for ((name, base, raised), [held_out, sent]) in rates.zip(groups) {
            text += &responses(connection, seed, name, &held_out, base).await?;
            text += &responses(connection, seed, name, &sent, raised).await?;
        }
        let name = format!("{TABLE}.csv");
        let path = root.join(&name);
        fs::write(&path, text).map_err(|error| Failure::file("cannot write", &path, &error))?;
        load(connection, TABLE, root, vec![name.into()]).await?;
    }
    Ok(true)
}

/// Starts a campaign, and waits until its first message is sent and the outcomes can be queried.
/// Returns the expressions for the hold-out group and for the recipients.
async fn send(connection: &Connection, name: &str) -> Result<[String; 2], Failure> {
    let campaign = connection
        .get_campaign(GetCampaignRequest {
            name: name.to_owned(),
        })
        .await?;
    if campaign
        .campaign
        .is_some_and(|campaign| campaign.state == "draft")
    {
        let request = ControlCampaignRequest {
            name: name.to_owned(),
            action: "start".to_owned(),
            held_people: 0,
        };
        connection.control_campaign(request).await?;
    }
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let request = GetCampaignRequest {
            name: name.to_owned(),
        };
        let campaign = connection
            .get_campaign(request)
            .await?
            .campaign
            .unwrap_or_default();
        if !campaign.problem.is_empty() {
            let what = format!("cannot run the demo campaign `{name}`");
            return Err(Failure::internal(&what, campaign.problem));
        }
        let is_at_first_step = campaign.steps.first().is_some_and(|step| step.waiting > 0);
        if campaign.next_start_unix_us.is_some() || is_at_first_step {
            continue;
        }
        let request = GetReportRequest {
            campaign: name.to_owned(),
            ..GetReportRequest::default()
        };
        if let Some(groups) = groups(connection, request).await? {
            return Ok(groups);
        }
    }
}

/// As [`send`], for a single send that is created unless one has its title.
async fn deliver(connection: &Connection, json: String) -> Result<[String; 2], Failure> {
    let keys: serde_json::Value = serde_json::from_str(&json).unwrap_or_default();
    let known = connection.list_deliveries(ListDeliveriesRequest::default());
    let known = known.await?.deliveries;
    let mut delivery = known.into_iter().find(|known| keys["title"] == known.title);
    if delivery.is_none() {
        let request_id = request_id();
        let created = connection.create_delivery(CreateDeliveryRequest { json, request_id });
        delivery = created.await?.delivery;
    }
    let id = delivery.unwrap_or_default().id;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let found = connection.get_delivery(GetDeliveryRequest { id: id.clone() });
        let delivery = found.await?.delivery.unwrap_or_default();
        if delivery.state == "paused" {
            let what = format!("cannot run the demo delivery `{}`", delivery.title);
            return Err(Failure::internal(&what, delivery.problem));
        }
        if delivery.finished_unix_us.is_none() {
            continue;
        }
        let request = GetReportRequest {
            delivery: id.clone(),
            ..GetReportRequest::default()
        };
        if let Some(groups) = groups(connection, request).await? {
            return Ok(groups);
        }
    }
}

/// The expressions for the hold-out group and for the recipients, once they can be queried. `None`
/// while messages are pending.
async fn groups(
    connection: &Connection,
    request: GetReportRequest,
) -> Result<Option<[String; 2]>, Failure> {
    let report = connection.get_report(request).await?;
    if report.outcomes.iter().any(|one| one.outcome == "pending") {
        return Ok(None);
    }
    let held_out = report.holdout.and_then(|row| row.people);
    let groups = [held_out, report.total.and_then(|row| row.sent)];
    for group in groups.iter().flatten() {
        while count(connection, &group.expr).await? < group.count {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    let expr = |group: Option<PeopleNumber>| group.map_or("FALSE".to_owned(), |group| group.expr);
    Ok(Some(groups.map(expr)))
}

async fn count(connection: &Connection, expr: &str) -> Result<u64, Failure> {
    let expression = Some(count_request::Expression::Expr(expr.to_owned()));
    Ok(connection
        .count(CountRequest {
            expression,
            ..CountRequest::default()
        })
        .await?
        .count)
}

/// CSV lines in which about `percent` of the members of `expr` respond now.
async fn responses(
    connection: &Connection,
    seed: u64,
    campaign: &str,
    expr: &str,
    percent: u32,
) -> Result<String, Failure> {
    let expr = format!("{expr} AND sample(percent => {percent}, seed => 21)");
    let request = MembersRequest {
        expression: Some(members_request::Expression::Expr(expr)),
        identifiers: IDENTIFIERS.map(str::to_owned).to_vec(),
        as_text: true,
        ..MembersRequest::default()
    };
    let mut messages = connection.members(request).await?;
    let first = messages.next().await?.unwrap_or_default();
    // The server's clock: a response must not be earlier than the entry into the campaign.
    let time = print_timestamp(first.as_of_unix_us);
    let mut random = Random::new(seed, Purpose::Response, percent.into());
    let mut text = String::new();
    while let Some(message) = messages.next().await? {
        for row in &message.rows {
            let mut values = row
                .cells
                .iter()
                .skip(1)
                .map(|cell| cell.items.first())
                .enumerate();
            let Some((column, Some(value))) = values.find(|(_, value)| value.is_some()) else {
                continue;
            };
            let mut cells = [""; IDENTIFIERS.len()];
            cells[column] = value.as_str();
            let amount = 100 * random.between(2, 12);
            text += &format!("{},{campaign},{amount},{time}\n", cells.join(","));
        }
    }
    Ok(text)
}
