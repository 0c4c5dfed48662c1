//! The demo's campaigns and sends: runs them on a sandbox channel, and simulates their responses.
//!
//! Responses go into a table of their own, with one identifier each, so they change no tag and
//! merge no people.

use std::{fs, path::Path, time::Duration};

use futures::future::{try_join_all, try_join3};
use tagma_client::{Connection, Failure, request_id};
use tagma_core::{ErrorKind, time::print_timestamp};
use tagma_proto::pb::{
    catalog::v1::SourceFile,
    delivery::v1::{
        Campaign, ConsentColumn, ControlCampaignRequest, CreateDeliveryRequest, GetCampaignRequest,
        GetDeliveryRequest, GetReportRequest, ListDeliveriesRequest, PeopleNumber,
        SetConsentColumnRequest,
    },
    segment::v1::{CountRequest, MembersRequest, count_request, members_request},
};

use crate::{
    install::{apply, has_table, load},
    journeys,
    random::{Purpose, Random},
    served::documents::json_documents,
};

const DOCUMENTS: &str = include_str!("../../../../docs/examples/campaigns/clinic.yaml");
const SEND_DOCUMENTS: &str = include_str!("../served/sends.yaml");
pub(crate) const TABLE: &str = "simulated_responses";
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

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);
const SEND_TIMEOUT: Duration = Duration::from_secs(600);

/// A group of a campaign's people, and the percentage of them who respond.
pub(crate) struct Responders {
    pub(crate) campaign: &'static str,
    pub(crate) expr: String,
    pub(crate) percent: u32,
}

/// The campaigns for a real clinic, whose goal is a purchase and not a simulated response.
pub(crate) fn template_documents() -> String {
    let documents = DOCUMENTS.split_inclusive("\n---\n");
    let documents = documents.filter(|text| !text.starts_with("table: "));
    let mut text = "# The sandbox channel sends nothing.\n".to_owned();
    for line in documents.flat_map(|text| text.split_inclusive('\n')) {
        if line.starts_with("goal: ") {
            text += "goal: {table: purchase, within: 7d}\n";
        } else if !line.starts_with('#') {
            text += line;
        }
    }
    text
}

/// Runs the campaigns, and returns once their reports have results. Repeating it completes an
/// interrupted run. `root` is a directory for the file of responses. Returns false if the caller
/// may not define them.
pub(crate) async fn run(
    connection: &Connection,
    seed: u64,
    root: &Path,
    report: &mut dyn FnMut(&str),
) -> Result<bool, Failure> {
    if !has_table(connection, TABLE).await? {
        let file = SourceFile {
            name: "campaigns/clinic.yaml".to_owned(),
            text: DOCUMENTS.to_owned(),
        };
        match apply(connection, vec![file]).await {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                report(&format!("skipping the demo campaigns: {error}"));
                return Ok(false);
            }
            applied => applied?,
        }
    }
    bind_consent(connection).await?;
    report("running the demo campaigns with simulated responses");
    let sends = json_documents(SEND_DOCUMENTS)?.into_iter();
    let started = try_join3(
        try_join_all(CAMPAIGNS.map(|campaign| send(connection, campaign.0))),
        try_join_all(sends.map(|json| deliver(connection, json))),
        Box::pin(journeys::run(connection, seed, root)),
    );
    let late = |_| {
        Failure::local(
            ErrorKind::Timeout,
            "the demo campaigns did not finish sending",
        )
    };
    let (campaigns, sends, mut responders) = tokio::time::timeout(SEND_TIMEOUT, started)
        .await
        .map_err(late)??;
    if count(connection, &format!("EXISTS (SELECT 1 FROM {TABLE})")).await? == 0 {
        let rates = CAMPAIGNS.into_iter().chain(SENDS);
        let groups = campaigns.into_iter().chain(sends);
        for ((campaign, base, raised), [held_out, sent]) in rates.zip(groups) {
            let groups = [(held_out, base), (sent, raised)];
            responders.extend(groups.map(|(expr, percent)| Responders {
                campaign,
                expr,
                percent,
            }));
        }
        let mut rows = String::new();
        for group in &responders {
            rows += &responses(connection, seed, group).await?;
        }
        let columns = "campaign,amount,responded_at,coupon";
        load_rows(connection, TABLE, columns, &rows, root).await?;
    }
    Ok(true)
}

/// Members who have declined get no marketing. Followers have no row, and do get it.
async fn bind_consent(connection: &Connection) -> Result<(), Failure> {
    let column = Some(ConsentColumn {
        table: "crm_members".to_owned(),
        column: "marketing_consent".to_owned(),
        state: "bound".to_owned(),
        agrees: vec!["是".to_owned()],
        blank_agrees: true,
        ..ConsentColumn::default()
    });
    connection
        .set_consent_column(SetConsentColumnRequest { column })
        .await?;
    Ok(())
}

/// Loads CSV lines that start with the cells from [`identified`], and then have `columns`.
pub(crate) async fn load_rows(
    connection: &Connection,
    table: &str,
    columns: &str,
    rows: &str,
    root: &Path,
) -> Result<(), Failure> {
    let name = format!("{table}.csv");
    let path = root.join(&name);
    let text = format!("{},{columns}\n{rows}", IDENTIFIERS.join(","));
    fs::write(&path, text).map_err(|error| Failure::file("cannot write", &path, &error))?;
    load(connection, table, root, vec![name.into()]).await
}

/// A campaign, unless it has a problem or a user has paused it.
pub(crate) async fn state(connection: &Connection, name: &str) -> Result<Campaign, Failure> {
    let request = GetCampaignRequest {
        name: name.to_owned(),
    };
    let campaign = connection.get_campaign(request).await?.campaign;
    let campaign = campaign.unwrap_or_default();
    if !campaign.problem.is_empty() {
        let what = format!("cannot run the demo campaign `{name}`");
        return Err(Failure::internal(&what, campaign.problem));
    }
    if campaign.state == "paused" {
        let message = format!("the demo campaign `{name}` was paused");
        return Err(Failure::local(ErrorKind::Conflict, message));
    }
    Ok(campaign)
}

/// Starts a campaign, if it is a draft.
pub(crate) async fn start(connection: &Connection, name: &str) -> Result<(), Failure> {
    if state(connection, name).await?.state == "draft" {
        let request = ControlCampaignRequest {
            name: name.to_owned(),
            action: "start".to_owned(),
            ..ControlCampaignRequest::default()
        };
        connection.control_campaign(request).await?;
    }
    Ok(())
}

/// Starts a campaign, and waits until its first message is sent and the outcomes can be queried.
/// Returns the expressions for the hold-out group and for the recipients.
pub(crate) async fn send(connection: &Connection, name: &str) -> Result<[String; 2], Failure> {
    start(connection, name).await?;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let campaign = state(connection, name).await?;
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
        let created = connection.create_delivery(CreateDeliveryRequest {
            json,
            request_id: request_id(),
            max_audience: 0,
        });
        delivery = created.await?.delivery;
    }
    let id = delivery.unwrap_or_default().id;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let found = connection.get_delivery(GetDeliveryRequest { id: id.clone() });
        let delivery = found.await?.delivery.unwrap_or_default();
        if delivery.state == "paused" {
            let (title, problem) = (&delivery.title, &delivery.problem);
            let message = format!("the demo delivery `{title}` was paused. {problem}");
            return Err(Failure::local(
                ErrorKind::Conflict,
                message.trim_end().to_owned(),
            ));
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

pub(crate) async fn count(connection: &Connection, expr: &str) -> Result<u64, Failure> {
    let expression = Some(count_request::Expression::Expr(expr.to_owned()));
    Ok(connection
        .count(CountRequest {
            expression,
            ..CountRequest::default()
        })
        .await?
        .count)
}

/// CSV lines in which about the group's percentage responds now.
async fn responses(
    connection: &Connection,
    seed: u64,
    group: &Responders,
) -> Result<String, Failure> {
    let (campaign, percent) = (group.campaign, group.percent);
    let expr = format!(
        "{} AND sample(percent => {percent}, seed => 21)",
        group.expr
    );
    let (people, time) = identified_oneids(connection, &expr).await?;
    let codes = journeys::codes(connection, campaign).await?;
    let mut random = Random::new(seed, Purpose::Response, percent.into());
    let mut text = String::new();
    for (oneid, person) in people {
        let code = codes.get(&oneid).map_or("", String::as_str);
        let amount = 100 * random.between(2, 12);
        text += &format!("{person},{campaign},{amount},{time},{code}\n");
    }
    Ok(text)
}

/// For each member of `expr`, CSV cells with one of their identifiers; and the server's time, which
/// is not before their entry into a campaign.
pub(crate) async fn identified(
    connection: &Connection,
    expr: &str,
) -> Result<(Vec<String>, String), Failure> {
    let (people, time) = identified_oneids(connection, expr).await?;
    Ok((people.into_iter().map(|person| person.1).collect(), time))
}

/// As [`identified`], with each member's OneID first.
async fn identified_oneids(
    connection: &Connection,
    expr: &str,
) -> Result<(Vec<(String, String)>, String), Failure> {
    let request = MembersRequest {
        expression: Some(members_request::Expression::Expr(expr.to_owned())),
        identifiers: IDENTIFIERS.map(str::to_owned).to_vec(),
        purpose: "operations".to_owned(),
        as_text: true,
        ..MembersRequest::default()
    };
    let mut messages = connection.members(request).await?;
    let first = messages.next().await?.unwrap_or_default();
    let mut people = Vec::new();
    while let Some(message) = messages.next().await? {
        for row in &message.rows {
            let values = row.cells.iter().skip(1).map(|cell| cell.items.first());
            let mut values = values.enumerate();
            if let Some((column, Some(value))) = values.find(|(_, value)| value.is_some()) {
                let mut cells = [""; IDENTIFIERS.len()];
                cells[column] = value.as_str();
                people.push((row.cells[0].text().to_owned(), cells.join(",")));
            }
        }
    }
    Ok((people, print_timestamp(first.as_of_unix_us)))
}
