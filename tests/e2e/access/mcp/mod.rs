//! The MCP server, over HTTP and on standard input.

mod assistant;
mod audience;
mod grants;
mod sdk;
mod shoppers;
mod tools;
mod transports;

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::Server;

use self::assistant::Assistant;
use super::store::Session;

#[test]
fn an_assistant_builds_audiences_within_its_grant_and_sees_no_identifier() -> Result<()> {
    let mut store = shoppers::open()?;
    let admin = Assistant::of(store.server.process(), &store.admin)?;
    let delivery = shoppers::deliver(&store)?;
    tools::the_examples_of_the_guide_count_the_right_people(&admin)?;
    tools::tags_values_and_tables_are_found(&admin)?;
    tools::mistakes_come_with_their_correction(&admin)?;
    tools::audiences_are_explained(&admin)?;
    tools::events_and_reports_are_measured(&admin, &delivery)?;
    tools::a_draft_is_always_a_new_audience(&store, &admin)?;
    grants::even_an_admin_gets_no_identifier(&admin)?;
    grants::a_scoped_caller_sees_the_same_as_through_grpc(&store, &admin)?;
    grants::each_role_can_call_the_tools_of_its_permissions(&store, &admin, &delivery)?;
    tools::business_events_are_listed_and_measured(&store, &admin)?;
    transports::http_needs_a_bearer_token_and_its_own_origin(&store, &admin)?;
    transports::bad_messages_are_rejected(&admin)
}

#[test]
fn a_server_without_authentication_also_hides_identifiers() -> Result<()> {
    const MEMBERS: &str = "
identifier: card
normalize: trim
priority: 1
---
table: members
kind: attributes
identifiers: {card: card_no}
keep_ids: true
columns: {card_no: text, city: text}
---
tag: card_prefix
kind: category
sql: SELECT oneid, substr(card_no, 1, 3) AS value FROM members
---
tag: city
kind: category
source: members.city
";
    let mut server = Server::start_with(&["--shards=1", "--http=127.0.0.1:0"])?;
    server.apply(MEMBERS)?;
    server.load("members", "a.csv", "card_no,city\nabc1,Paris\nabc2,Paris\n")?;
    let client = server.client().clone();
    client.ask(&["tag", "run"])?;
    client.ask(&["segment", "freeze", "city = 'Paris'", "--as", "parisians"])?;
    let session = Session {
        endpoint: client.endpoint().to_owned(),
        token: String::new(),
    };
    let assistant = Assistant::of(server.process(), &session)?;
    assert_eq!(client.count("card_prefix = 'abc'")?, 2);
    for arguments in [
        json!({"tag": "card_prefix"}),
        json!({"table": "members", "column": "card_no"}),
    ] {
        let error = assistant.error("search_values", arguments)?;
        assert!(error.to_string().contains("does not exist"), "{error}");
    }
    assert_eq!(assistant.count("city = 'Paris' AND list('parisians')")?, 2);
    let request = assistant.request("{}").header("host", "rebound.example");
    assert_eq!(assistant.send(request)?.0, 403);
    Ok(())
}
