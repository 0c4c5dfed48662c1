//! A stored column becomes an identifier of its table.

use anyhow::Result;
use tagma_tests::harness::Server;

const TYPES: &str = "
{identifier: account, unique: true}
---
{identifier: email, normalize: email, priority: 2}
---
{table: members, kind: attributes, identifiers: {email: email}, columns: {city: text}}
---
{table: visits, kind: events, identifiers: {account: account}, columns: {email: text, n: int}}
";

const LINKED: &str = "
table: visits
kind: events
identifiers: {account: account, email: email}
add_columns: true
columns: {n: int}
";

/// `u2` cannot join Ann, because a person has one account.
const VISITS: &str = "account,email,n
u1,Ann@Example.org,1
u2,ann@example.org,2
u3,cy@example.org,4
u4,not an address,8
";

#[test]
fn earlier_rows_link_people_as_previewed_and_are_not_loaded_twice() -> Result<()> {
    let server = Server::start_with(&["--shards=3"])?;
    let client = server.client();
    let run = |command: &[&str], name: &str, text: &str| {
        let path = server.file(name, text)?;
        client.ask(&[command, &[&path]].concat())
    };
    let members = "email,city\nann@example.org,Hull\nbo@example.org,York\n";
    run(&["apply", "-f"], "shop.yaml", TYPES)?;
    run(&["load", "--table=members"], "members.csv", members)?;
    run(&["load", "--table=visits"], "visits.csv", VISITS)?;

    let plan = run(&["plan", "-f"], "shop.yaml", LINKED)?;
    assert_eq!(plan["people"]["merged"], 1, "{plan}");
    let applied = run(&["apply", "-f"], "shop.yaml", LINKED)?;
    assert!(applied["warnings"].to_string().contains("re-resolve"));
    run(&["apply", "-f"], "shop.yaml", LINKED)?;
    assert_eq!(client.count("TRUE")?, 6);

    assert_eq!(client.ask(&["identity", "re-resolve"])?["people_merged"], 1);
    assert_eq!(
        client.ask(&["identity", "re-resolve"])?["people_changed"],
        0
    );
    run(&["load", "--table=visits"], "visits.csv", VISITS)?;
    run(
        &["load", "--table=visits"],
        "later.csv",
        "account,email,n\nu5,bo@example.org,16\n",
    )?;
    run(
        &["load", "--table=members"],
        "cy.csv",
        "email,city\ncy@example.org,Bath\n",
    )?;
    assert_eq!(client.count("TRUE")?, 5);
    for (city, sum) in [("Hull", 1), ("Bath", 4), ("York", 16)] {
        let member = format!("EXISTS (SELECT 1 FROM members WHERE city = '{city}')");
        assert_eq!(
            client.count(&format!("{member} AND (SELECT sum(n) FROM visits) = {sum}"))?,
            1,
            "{city}"
        );
    }

    // A deletion also reaches the rows from before a stronger identifier was added.
    let numbered = "{table: members, kind: attributes, columns: {city: text}, \
                    identifiers: {account: account, email: email}}";
    run(&["apply", "-f"], "shop.yaml", numbered)?;
    let closed = "account,email\nu1,ann@example.org\n";
    run(
        &["load", "--table=members", "--delete"],
        "closed.csv",
        closed,
    )?;
    assert_eq!(client.count("EXISTS (SELECT 1 FROM members)")?, 2);
    Ok(())
}
