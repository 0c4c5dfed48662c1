//! A marketer uploads the next export, and staff read a customer's totals and orders.

use anyhow::{Context, Result};
use tagma_proto::{
    channel::connect,
    pb::{
        ingest::v1::{ListLoadsRequest, UploadTarget, ingest_service_client::IngestServiceClient},
        profile::v1::{
            PersonEventSummary, SpendGroup, SummarizePersonRequest, TimelineEntry, TimelineRequest,
            profile_service_client::ProfileServiceClient,
        },
    },
};
use tonic::{Code, Request};

use super::store::{Session, Store};
use crate::uploads::api::{Files, new_table, rejection, table};

const DEFINITIONS: &str = "
identifier: member
---
table: lines
kind: keyed
key: [number, category]
time: at
identifiers: {member: member}
columns: {number: text, category: text, state: text, currency: text,
  paid: 'decimal(12,2)', back: 'decimal(12,2)'}
sensitivity: {paid: sensitive}
---
business_event: purchase
kind: purchase
sources:
  - table: lines
    where: category <> 'sample'
    occurrence: number
    amount: paid
    refunds: {column: back}
    status: {value: state, counted: [done], pending: [unpaid]}
    properties: {category: category}
";

const FIRST: &str = "member,at,number,category,state,paid,back,currency
ann,2026-01-10T10:00:00Z,A,food,done,100.00,0,USD
ann,2026-01-10T10:00:00Z,A,toys,done,30.50,0,USD
ann,2026-01-15T10:00:00Z,S,sample,done,0,0,USD
ann,2026-03-10T10:00:00Z,B,food,unpaid,60.00,0,USD
ann,2026-03-11T10:00:00Z,C,beds,unpaid,900.00,0,USD
bob,2026-03-12T10:00:00Z,D,beds,done,7.00,0,USD
";

const NEXT: &[u8] = b"member,at,number,category,state,paid,back,currency
ann,2026-03-10T10:00:00Z,B,food,done,60.00,10.00,EUR
ann,2026-03-20T10:00:00Z,E,toys,lost,5.00,0,USD
";

fn signed<T>(session: &Session, message: T) -> Result<Request<T>> {
    let mut request = Request::new(message);
    let bearer = format!("Bearer {}", session.token).parse()?;
    request.metadata_mut().insert("authorization", bearer);
    Ok(request)
}

async fn summary(session: &Session, person: &str) -> Result<PersonEventSummary> {
    let request = SummarizePersonRequest {
        person: person.to_owned(),
        at: None,
    };
    let mut client = ProfileServiceClient::new(connect(&session.endpoint)?);
    let response = client.summarize_person(signed(session, request)?).await?;
    response.into_inner().events.pop().context("no event")
}

/// Ann's timeline: each order's key, amount and classes of lines, or `row`.
async fn timeline(session: &Session, page_size: u32) -> Result<Vec<String>> {
    let describe = |entry: TimelineEntry| match entry.occurrence {
        Some(order) => {
            let classes = Vec::from_iter(order.lines.into_iter().map(|line| line.status_class));
            format!("{}={} {}", order.key, order.amount, classes.join(","))
        }
        None => "row".to_owned(),
    };
    let mut client = ProfileServiceClient::new(connect(&session.endpoint)?);
    let mut request = TimelineRequest {
        person: "member:ann".to_owned(),
        occurrences: true,
        page_size,
        ..TimelineRequest::default()
    };
    let mut entries = Vec::new();
    loop {
        let page = client
            .timeline(signed(session, request.clone())?)
            .await?
            .into_inner();
        entries.extend(page.entries.into_iter().map(describe));
        if page.next.is_empty() {
            return Ok(entries);
        }
        request.after = page.next;
    }
}

async fn upload_as_marketer(store: &Store) -> Result<()> {
    let flags = [
        "--role",
        "marketer",
        "--permit",
        "upload",
        "--clearance",
        "sensitive",
    ];
    // Without the permission, and without the clearance for the amounts.
    for given in [2, 4] {
        let session = store.session(&flags[..given])?;
        let files = Files::new(&session.endpoint, Some(&session.token))?;
        let id = files.stage("next.csv", NEXT).await?;
        assert_eq!(
            rejection(files.start(&id, table("lines"), false).await).0,
            Code::PermissionDenied
        );
    }
    let marketer = store.session(&flags)?;
    let files = Files::new(&marketer.endpoint, Some(&marketer.token))?;
    let id = files.stage("next.csv", NEXT).await?;
    let replace = UploadTarget {
        replace: true,
        ..table("lines")
    };
    let delete = UploadTarget {
        delete: true,
        ..table("lines")
    };
    for target in [replace, delete, new_table("more", "member")] {
        assert_eq!(
            rejection(files.start(&id, target, false).await).0,
            Code::PermissionDenied
        );
    }
    let preview = files.preview(&id, None, Some(table("lines"))).await?;
    assert_eq!(preview.target_problem, None);
    assert_eq!(files.load(&id, table("lines")).await?.rows, 2);

    let id = files
        .stage(
            "marks.csv",
            b"member,number,category,_deleted\nann,A,food,true\n",
        )
        .await?;
    files.start(&id, table("lines"), false).await?;
    let failure = files.ended(&id).await?.failure.context("no failure")?;
    assert!(failure.message.contains("only add rows"), "{failure:?}");

    let mut request = signed(&marketer, ListLoadsRequest::default())?;
    request
        .metadata_mut()
        .insert("tagma-upload-job", "1".parse()?);
    let mut ingest = IngestServiceClient::new(connect(&marketer.endpoint)?);
    let denied = ingest.list_loads(request).await.err();
    assert_eq!(
        denied.map(|status| status.code()),
        Some(Code::PermissionDenied)
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn staff_see_the_orders_that_a_marketer_has_uploaded() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    admin.ask(&["apply", "-f", &store.file("shop.yaml", DEFINITIONS)?])?;
    admin.ask(&["load", &store.file("first.csv", FIRST)?, "--table", "lines"])?;
    upload_as_marketer(&store).await?;
    admin.ask(&["count", "TRUE", "--linearizable"])?;
    let listed = admin.ask(&["table", "list"])?;
    assert_eq!(listed["tables"][0]["rows"], 8);
    assert_eq!(listed["tables"][0]["rows_in_effect"], 7);

    let scope = "EXISTS (SELECT 1 FROM lines WHERE category = 'toys')";
    let cleared = store.session(&[
        "--role",
        "staff",
        "--clearance",
        "sensitive",
        "--scope",
        scope,
    ])?;
    assert_eq!(
        rejection(summary(&cleared, "member:bob").await).0,
        Code::NotFound
    );
    let groups = |groups: &[SpendGroup]| {
        Vec::from_iter(
            groups
                .iter()
                .map(|one| format!("{}={}", one.value, one.net_amount)),
        )
    };
    let ann = summary(&cleared, "member:ann").await?;
    assert_eq!([ann.occurrences, ann.excluded_lines], [2, 1]);
    assert_eq!(
        [ann.amount, ann.refund, ann.net_amount],
        ["190.50", "10.00", "180.50"]
    );
    assert!(ann.mixes_currencies);
    let unscoped = store.session(&["--role", "staff", "--clearance", "sensitive"])?;
    assert!(!summary(&unscoped, "member:bob").await?.mixes_currencies);
    // 2026-03-10T10:00:00Z
    assert_eq!(ann.last_unix_us, Some(1_773_136_800_000_000));
    assert_eq!(groups(&ann.months), ["2026-01=130.50", "2026-03=50.00"]);
    assert_eq!(groups(&ann.favourites), ["food=150.00", "toys=30.50"]);
    let expected = [
        "E= unclassified",
        "C= pending",
        "B=60.00 counted",
        "row",
        "A=130.50 counted,counted",
    ];
    for page_size in [1, 2, 50] {
        assert_eq!(timeline(&cleared, page_size).await?, expected);
    }

    let staff = store.session(&["--role", "staff"])?;
    let ann = summary(&staff, "member:ann").await?;
    assert_eq!(ann.occurrences, 2);
    assert!(
        ann.net_amount.is_empty() && ann.months.is_empty(),
        "{ann:?}"
    );
    assert_eq!(groups(&ann.favourites), ["food=", "toys="]);
    assert_eq!(timeline(&staff, 50).await?[4], "A= counted,counted");
    Ok(())
}
