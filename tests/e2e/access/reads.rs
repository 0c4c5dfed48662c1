//! The read calls of the console respect row scopes, sensitivity and masking, and are audited.

use anyhow::{Context, Result};
use tonic::Code;

use super::store::{Customer, PEOPLE, RAW_PHONE, Session, Store};
use crate::reads::api::{Api, code, column, members, tag};

fn api(session: &Session) -> Api {
    Api::new(&session.endpoint, Some(&session.token))
}

fn north() -> impl Iterator<Item = Customer> {
    Customer::all().filter(|one| one.store() == "north")
}

async fn check_counts_and_values(admin: &Api, scoped: &Api) -> Result<()> {
    let golfers = north().filter(|one| one.hobby() == "golf").count() as u64;
    let exprs = ["hobby = 'golf'", "store = 'south'", "illness = 'illness1'"];
    let counted = scoped.count_many(&exprs).await?;
    let counts: Vec<_> = counted.results.iter().map(|one| one.count).collect();
    assert_eq!(counts, [Some(golfers), Some(0), None]);
    assert_eq!(counted.population, PEOPLE / 3);

    // The admin's results are cached now, and must not reach the scoped caller.
    assert_eq!(admin.values(None, "th").await?.len(), 4);
    let described = admin.describe("orders").await?;
    assert_eq!(described.summary.context("summary")?.rows, PEOPLE);

    assert_eq!(scoped.values(None, "th").await?, ["store=north 400 0"]);
    assert_eq!(
        scoped.values(tag("store"), "").await?,
        ["store=north 400 0"]
    );
    let stores = scoped.values(column("members", "store"), "").await?;
    assert_eq!(stores, ["=north 400 400"]);
    let mut spent: Vec<u64> = north().map(Customer::spent).collect();
    spent.retain(|spent| spent.to_string().contains("119"));
    assert_eq!(scoped.values(tag("spent"), "119").await?.len(), spent.len());
    for hidden in [
        tag("illness"),
        tag("rawid_copy"),
        column("orders", "illness_drug"),
        column("members", "mobile"),
    ] {
        assert_eq!(code(scoped.values(hidden, "").await), Code::NotFound);
    }

    let described = scoped.describe("orders").await?;
    assert!(!format!("{described:?}").contains("illness"));
    assert_eq!(described.table.context("table")?.rows, 0);
    let summary = described.summary.context("summary")?;
    assert_eq!([summary.rows, summary.people], [PEOPLE / 3; 2]);
    assert_eq!(summary.filled_columns, ["at", "amount"]);
    Ok(())
}

async fn check_people(scoped: &Api) -> Result<()> {
    let (inside, outside) = (Customer(3).phone(), Customer(4).phone());
    let found = scoped.find(&inside).await?;
    assert_eq!(found.people[0].identifiers[0].value, "+86138****0003");
    let (hidden, unknown) = (
        scoped.find(&outside).await?,
        scoped.find("13800137777").await?,
    );
    assert_eq!((hidden.people, hidden.tried), (vec![], unknown.tried));

    let tables = ["orders", "members"];
    let inside = format!("phone:{inside}");
    let page = scoped.timeline(&inside, &tables, 0, "").await?;
    assert_eq!(page.entries.len(), 2);
    let shown = format!("{page:?}");
    for marker in [RAW_PHONE, "illness", "wealth"] {
        assert!(!shown.contains(marker), "{shown}");
    }
    let outside = format!("phone:{outside}");
    let page = scoped.timeline(&outside, &[], 0, "").await;
    assert_eq!(code(page), Code::NotFound);
    assert_eq!(code(scoped.quarantined(0).await), Code::PermissionDenied);

    let mut request = members("TRUE", &["store"], 0);
    request.identifiers = vec!["phone".to_owned()];
    let listed = scoped.members(request).await?;
    assert_eq!(listed.rows.len() as u64, PEOPLE / 3);
    for row in &listed.rows {
        assert_eq!(row.cells[1].text(), "north");
        assert!(row.cells[2].items[0].starts_with("+86138****"), "{row:?}");
        assert!(!row.cells[2].text().contains(RAW_PHONE), "{row:?}");
    }
    Ok(())
}

/// Paging does not get around the `export` permission.
async fn check_listing_limit(viewer: &Api) -> Result<()> {
    let first = viewer.members(members("TRUE", &[], 990)).await?;
    assert_eq!((first.count, first.rows.len()), (PEOPLE, 990));
    let last: i64 = first.rows[989].cells[0].text().parse()?;
    for (limit, expected) in [
        (10, Code::Ok),
        (11, Code::PermissionDenied),
        (0, Code::PermissionDenied),
    ] {
        let mut request = members("TRUE", &[], limit);
        request.after_oneid = last;
        assert_eq!(code(viewer.members(request).await), expected, "{limit}");
    }
    Ok(())
}

async fn check_audit(store: &Store, admin: &Api) -> Result<()> {
    let phone = Customer(7).phone();
    admin.find(&phone).await?;
    admin.values(column("members", "mobile"), &phone).await?;
    let person = format!("phone:{phone}");
    admin.timeline(&person, &["members"], 0, "").await?;
    let list = ["audit", "list", "--category", "reveal", "--limit", "1000"];
    let reveals = store.admin.run(&list)?.text;
    for action in ["FindPeople", "SuggestValues", "Timeline"] {
        assert!(reveals.contains(action), "{action}: {reveals}");
    }
    let all = store.admin.run(&["audit", "list", "--limit", "1000"])?.text;
    assert!(all.contains("CatalogService/DescribeTable"), "{all}");
    assert!(!all.contains(RAW_PHONE), "{all}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_marketer_of_one_store_reads_only_that_store() -> Result<()> {
    let store = Store::open(&[])?;
    let admin = api(&store.admin);
    let scoped = api(&store.session(&["--role", "marketer", "--scope", "store = 'north'"])?);
    check_counts_and_values(&admin, &scoped).await?;
    check_people(&scoped).await?;
    // Without a scope, the cache is used, but still only for what the caller may see.
    let viewer = api(&store.session(&["--role", "marketer", "--deny", "export"])?);
    assert!(!admin.values(None, "illness").await?.is_empty());
    assert!(viewer.values(None, "illness").await?.is_empty());
    assert!(!format!("{:?}", viewer.describe("orders").await?).contains("illness"));
    check_listing_limit(&viewer).await?;
    check_audit(&store, &admin).await
}
