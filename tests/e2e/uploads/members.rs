//! Members who share a phone number: kept apart by default, and reported if they are joined.

use anyhow::{Context, Result};
use tagma_proto::{
    channel::connect,
    pb::{
        catalog::v1::{ListIdentifierTypesRequest, catalog_service_client::CatalogServiceClient},
        identity::v1::{ListSharedRequest, identity_service_client::IdentityServiceClient},
        ingest::v1::UploadTarget,
    },
};
use tagma_tests::harness::Server;

use super::{
    api::{Files, identifier, new_table},
    command::Shell,
};

/// A mother and her daughter give the same phone number.
const MEMBERS: &str = "member,mobile,amount\n\
                       K1,19900001201,7\n\
                       K2,19900007788,15000\n\
                       K3,19900007788,20\n";

fn oneid(server: &Server, identifier: &str) -> Result<i64> {
    let person = server.client().ask(&["identity", "resolve", identifier])?;
    let oneid = person["oneid"].to_string();
    Ok(oneid.trim_matches('"').parse()?)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upload_keeps_members_apart_and_lists_their_shared_phone() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let client = server.client();
    let files = Files::new(client.endpoint(), None)?;
    // The phone numbers arrive first, and leave the highest priority to the member number.
    let bookings = b"mobile,amount\n19900007788,1\n";
    let id = files.stage("bookings.csv", bookings).await?;
    let target = new_table("bookings", "mobile");
    assert_eq!(files.load(&id, target).await?.unique_type, "");

    let id = files.stage("members.csv", MEMBERS.as_bytes()).await?;
    let mut target = UploadTarget {
        kind: "attributes".to_owned(),
        ..new_table("members", "mobile")
    };
    target.identifiers.push(identifier("member", "member"));
    let report = files.load(&id, target).await?;
    assert_eq!(report.unique_type, "member");
    assert_eq!(report.joined, 0);
    let shell = Shell::anonymous(&server);
    assert_eq!(shell.totals("members")?, "3,15027");

    let mut identity = IdentityServiceClient::new(connect(client.endpoint())?);
    let request = ListSharedRequest::default();
    let listed = identity.list_shared(request).await?.into_inner();
    assert_eq!(listed.total, 1);
    let shared = &listed.identifiers[0];
    assert_eq!(shared.value, "+8619900007788");
    assert_eq!(shared.oneid, oneid(&server, "member:K2")?);
    assert_eq!(shared.other_oneids, [oneid(&server, "member:K3")?]);

    // A reviewer decides that the two are one person after all.
    client.ask(&["identity", "merge", "member:K2", "member:K3"])?;
    let request = ListSharedRequest::default();
    assert_eq!(identity.list_shared(request).await?.into_inner().total, 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_load_reports_joined_members_and_the_offered_documents_separate_them() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let client = server.client();
    let shell = Shell::anonymous(&server);
    shell.write("members.csv", MEMBERS)?;
    let types =
        "{identifier: phone, region: CN, priority: 1}\n---\n{identifier: member, priority: 2}";
    shell.write("types.yaml", types)?;
    shell.json("apply -f types.yaml")?;
    let flags = "--kind attributes --id phone=mobile --id member --normalize phone=phone:CN";
    let load = format!("load members.csv --table members {flags} --create");
    shell.says(&load, 0, "warning: 1 person was joined with another person")?;
    assert_eq!(shell.totals("members")?, "2,27");
    // A later load counts only its own.
    let more = "member,mobile,amount\nK4,19900001201,300\nK5,19900001201,4000\n";
    shell.write("more.csv", more)?;
    let loaded = shell.json(&format!("load more.csv --table members {flags} --create"))?;
    assert_eq!(loaded["joined"]["count"], 2);
    assert_eq!(loaded["joined"]["identifier_type"], "member");

    let mut catalog = CatalogServiceClient::new(connect(client.endpoint())?);
    let listed = catalog.list_identifier_types(ListIdentifierTypesRequest {});
    let types = listed.await?.into_inner().types;
    let member = types.iter().find(|one| one.name == "member");
    shell.write("unique.yaml", &member.context("no type")?.unique_documents)?;
    shell.json("apply -f unique.yaml")?;
    shell.json("identity re-resolve")?;
    assert_eq!(shell.totals("members")?, "5,19327");
    Ok(())
}
