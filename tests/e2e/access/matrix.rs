//! Role × action × sensitivity: what is allowed works, what is not is denied, and nothing hidden
//! appears in any output.

use anyhow::{Result, ensure};
use arrow::util::display::array_value_to_string;
use arrow_flight::sql::{CommandGetTables, client::FlightSqlServiceClient};
use futures::TryStreamExt;
use tagma_proto::channel::connect;
use tagma_tests::harness::free_address;

use super::{
    postgres,
    store::{RAW_PHONE, Session, Store},
};

const LEVELS: [&str; 4] = ["public", "internal", "sensitive", "restricted"];

/// Each role with its permissions and its clearance, as documented.
pub(super) const ROLES: [(&str, &str, usize); 6] = [
    (
        "admin",
        "browse count lookup list_members export reveal sql define_segments define_tags define \
               load edit_identity operate manage_access audit deliver manage_channels tasks \
               manage_policy approve set_tags collect manage_connectors privacy upload \
               send_service backup decide",
        3,
    ),
    (
        "engineer",
        "browse count lookup list_members export reveal sql define_segments define_tags define \
                  load edit_identity approve set_tags collect",
        2,
    ),
    (
        "marketer",
        "browse count lookup list_members export define_segments define_tags deliver tasks \
         set_tags",
        1,
    ),
    ("staff", "browse lookup tasks set_tags", 1),
    (
        "service",
        "browse count lookup list_members export load deliver collect decide",
        1,
    ),
    ("auditor", "browse audit", 1),
];

/// The permissions that a command needs, and its arguments. None of them names hidden data.
const ACTIONS: &[(&str, &str)] = &[
    ("browse", "tag|list"),
    ("browse", "tag|show|hobby"),
    ("browse", "tag|runs"),
    ("browse", "segment|list"),
    ("browse", "table|list"),
    ("browse", "get|template"),
    ("browse", "list|list"),
    ("browse", "identity|types"),
    ("browse", "explain|hobby = 'golf'"),
    ("count", "count|hobby = 'golf'|--at|INDEX"),
    ("count", "tgi|--in|hobby = 'golf'"),
    ("count", "tgi|--in|hobby = 'golf'|--at|INDEX"),
    ("count", "distribution|hobby"),
    ("count define_segments", "plan|-f|SEGMENT"),
    ("count define", "plan|-f|TAG"),
    ("lookup", "profile|oneid:4294967296"),
    ("lookup", "profile|oneid:8589934592|--at|INDEX"),
    ("lookup", "profile|oneid:12884901888"),
    ("lookup", "identity|resolve|oneid:4294967296"),
    ("lookup", "identity|explain|oneid:4294967296"),
    ("lookup", "segment|of|oneid:4294967296"),
    ("lookup", "explain|hobby = 'golf'|--person|oneid:4294967296"),
    (
        "list_members",
        "members|hobby = 'golf'|--out|OUT|--overwrite|--identifiers|phone",
    ),
    (
        "list_members export",
        "members|TRUE|--out|OUT|--overwrite|--with|hobby",
    ),
    ("sql", "sql|SELECT * FROM people ORDER BY oneid LIMIT 3"),
    (
        "sql",
        "sql|SELECT * FROM members ORDER BY oneid LIMIT 3|--at|INDEX",
    ),
    ("define_segments", "segment|save|fans|hobby = 'chess'"),
    ("define", "apply|-f|TAG"),
    ("define", "tag|run|hobby"),
    ("load", "load|list"),
    ("edit_identity", "identity|re-resolve"),
    ("operate", "cluster|replicate|1"),
    ("manage_access", "user|list"),
    ("audit", "audit|verify"),
    ("browse", "change|list"),
    ("browse", "channel|list"),
    ("deliver", "delivery|list"),
    ("deliver", "campaign|list"),
    ("tasks", "task|list"),
];

/// The level of a name, and the permission and arguments of commands that use it as `#`.
const PROBES: &[(usize, &str, &[&str])] = &[
    (2, "wealth", TAG_PROBES),
    (2, "wealth_declared", TAG_PROBES),
    (3, "illness_by_filter", TAG_PROBES),
    (3, "illness_by_tag", &["browse|tag|show|#"]),
    (3, "illness_by_rule", &["browse|tag|show|#"]),
    (3, "诊断", &["count|count|# IS NULL"]),
    (2, "wealth_segment", SEGMENT_PROBES),
    (3, "illness_nested", SEGMENT_PROBES),
    (3, "illness_by_rows", SEGMENT_PROBES),
    (3, "illness_frozen", &["count|count|list('#')"]),
    (
        3,
        "illness_card",
        &["lookup|profile|oneid:4294967296|--template|#"],
    ),
    (2, "wealth_column", COLUMN_PROBES),
    (3, "illness_column", COLUMN_PROBES),
];
const TAG_PROBES: &[&str] = &[
    "browse|tag|show|#",
    "count|count|# IS NULL|--at|INDEX",
    "count|distribution|#",
    "lookup|explain|# IS NULL|--person|oneid:4294967296",
    "sql|sql|SELECT count(#) AS n FROM people",
];
const SEGMENT_PROBES: &[&str] = &[
    "count|count|segment('#')",
    "lookup|contains|NOT segment('#')|--person|oneid:4294967296",
];
const COLUMN_PROBES: &[&str] = &[
    "count|count|EXISTS (SELECT 1 FROM members WHERE # IS NULL)",
    "sql|sql|SELECT count(#) AS n FROM members",
];

struct Caller {
    name: String,
    session: Session,
    permissions: Vec<&'static str>,
    level: usize,
}

impl Caller {
    fn may(&self, needed: &str) -> bool {
        needed.split(' ').all(|one| self.permissions.contains(&one))
    }

    /// Markers of what this caller must not see.
    fn hidden(&self) -> Vec<&'static str> {
        let markers = [
            ("store", self.level < 1),
            ("wealth", self.level < 2),
            ("illness", self.level < 3),
            ("诊断", self.level < 3),
            ("rawid", !self.may("reveal")),
            (RAW_PHONE, !self.may("reveal")),
        ];
        let hidden = markers.into_iter().filter(|(_, is_hidden)| *is_hidden);
        hidden.map(|(marker, _)| marker).collect()
    }

    fn check_leaks(&self, what: &str, text: &str) -> Result<()> {
        for marker in self.hidden() {
            ensure!(
                !text.contains(marker),
                "{}: {what} leaks `{marker}`: {text}",
                self.name
            );
        }
        Ok(())
    }
}

/// Every role as it comes, and the engineer at every clearance without `reveal`.
fn callers(store: &Store) -> Result<Vec<Caller>> {
    let mut callers = Vec::new();
    for (role, permissions, level) in ROLES {
        callers.push(Caller {
            name: role.to_owned(),
            session: store.session(&["--role", role])?,
            permissions: permissions.split_whitespace().collect(),
            level,
        });
    }
    for (level, clearance) in LEVELS.into_iter().enumerate() {
        let flags = [
            "--role",
            "engineer",
            "--clearance",
            clearance,
            "--deny",
            "reveal",
        ];
        callers.push(Caller {
            name: format!("{clearance} engineer"),
            session: store.session(&flags)?,
            permissions: ROLES[1]
                .1
                .split_whitespace()
                .filter(|one| *one != "reveal")
                .collect(),
            level,
        });
    }
    Ok(callers)
}

fn check_actions(store: &Store, caller: &Caller) -> Result<()> {
    let segment = store.file("segment.yaml", "segment: planned\nexpr: hobby = 'golf'\n")?;
    let tag = "tag: pastime\nkind: text\nsource: members.hobby\nsensitivity: public\n";
    let (tag, out) = (store.file("tag.yaml", tag)?, store.file("out.csv", "")?);
    let mut seen = String::new();
    for (needed, action) in ACTIONS {
        let arguments = action.split('|').map(|argument| match argument {
            "INDEX" => &store.index,
            "SEGMENT" => &segment,
            "TAG" => &tag,
            "OUT" => &out,
            other => other,
        });
        let output = caller.session.run(&arguments.collect::<Vec<_>>())?;
        let expected = (!caller.may(needed)).then_some("permission_denied");
        ensure!(
            output.error.as_deref() == expected,
            "{}: {action}: {}",
            caller.name,
            output.text
        );
        let text = output.text + &std::fs::read_to_string(&out)?;
        caller.check_leaks(action, &text)?;
        seen.push_str(&text);
    }
    for marker in ["store", "wealth", "illness", "rawid", RAW_PHONE] {
        let is_hidden = caller.hidden().contains(&marker);
        ensure!(
            is_hidden || seen.contains(marker),
            "{} never saw `{marker}`",
            caller.name
        );
    }
    let is_masked = caller.may("lookup") && !caller.may("reveal");
    ensure!(
        seen.contains("+86138****0000") == is_masked,
        "{}",
        caller.name
    );
    Ok(())
}

/// A visible name works. A hidden one gives exactly the output of a name that does not exist.
fn check_probes(store: &Store, caller: &Caller) -> Result<()> {
    for (level, name, probes) in PROBES {
        for probe in *probes {
            let run = |name: &str| {
                let probe = probe.replace('#', name).replace("INDEX", &store.index);
                caller
                    .session
                    .run(&probe.split('|').skip(1).collect::<Vec<_>>())
            };
            let needed = probe.split('|').next().unwrap_or_default();
            if !caller.may(needed) {
                continue;
            }
            let output = run(name)?;
            let what = format!("{}: {probe} with {name}: {}", caller.name, output.text);
            ensure!(output.error.is_none() == (caller.level >= *level), "{what}");
            if output.error.is_some() {
                let absent: String = "q".chars().chain(name.chars().skip(1)).collect();
                let text = output.text.replace(name, "");
                ensure!(text == run(&absent)?.text.replace(&absent, ""), "{what}");
                caller.check_leaks(probe, &text)?;
            }
        }
    }
    Ok(())
}

fn check_whole_rows(caller: &Caller) -> Result<()> {
    let letters = caller
        .session
        .run(&["dead-letter", "list", "--table", "orders"])?;
    let may_read = caller.may("load reveal") && caller.level == 3;
    ensure!(
        letters.text.contains("illness_rejected") == may_read,
        "{}",
        letters.text
    );
    for arguments in [&["dead-letter", "list"][..], &["table", "show", "members"]] {
        caller.check_leaks(&arguments.join(" "), &caller.session.run(arguments)?.text)?;
    }
    // A near miss must not be answered with a suggestion.
    let near = caller.session.run(&["explain", "ilness IS NULL"])?;
    ensure!(
        near.text.contains("illness") == (caller.level == 3),
        "{}",
        near.text
    );
    Ok(())
}

async fn check_flight_sql(caller: &Caller) -> Result<()> {
    let mut driver = FlightSqlServiceClient::new(connect(&caller.session.endpoint)?);
    driver.set_token(caller.session.token.clone());
    let rows = driver
        .execute("SELECT * FROM members LIMIT 5".to_owned(), None)
        .await;
    let tables = CommandGetTables {
        include_schema: true,
        ..CommandGetTables::default()
    };
    let tables = driver.get_tables(tables).await;
    ensure!(
        [rows.is_ok(), tables.is_ok()] == [caller.may("sql"); 2],
        "{}",
        caller.name
    );
    for info in [rows, tables].into_iter().flatten() {
        let ticket = info.endpoint[0].ticket.clone().unwrap_or_default();
        let batches: Vec<_> = driver.do_get(ticket).await?.try_collect().await?;
        let mut text = String::new();
        for batch in &batches {
            for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
                text.push_str(field.name());
                for row in 0..column.len() {
                    text.push_str(&array_value_to_string(column, row)?);
                }
                let buffers = column.to_data().buffers().to_vec();
                text.extend(buffers.iter().map(|bytes| String::from_utf8_lossy(bytes)));
            }
        }
        caller.check_leaks("Flight SQL", &text)?;
        ensure!(text.contains("hobby"), "{text}");
        ensure!(
            text.contains("illness_column") == (caller.level == 3),
            "{text}"
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn every_role_sees_and_does_exactly_what_it_may() -> Result<()> {
    let port = free_address()?;
    let listen = format!("--postgres={port}");
    // Rows are read from flushed runs here, and from memory in the row scope tests.
    let mut store = Store::open(&["--flush-rows", "100", "--slow-query", "1ms", &listen])?;
    for caller in callers(&store)? {
        check_actions(&store, &caller)?;
        check_probes(&store, &caller)?;
        check_whole_rows(&caller)?;
        check_flight_sql(&caller).await?;
        let seen = postgres::seen_by(&caller.session, port, caller.may("sql")).await?;
        caller.check_leaks("PostgreSQL", &seen)?;
    }
    postgres::check_row_scope(&store, port).await?;
    let phone = format!("{RAW_PHONE}0007");
    store.admin.ask(&[
        "sql",
        &format!("SELECT * FROM members WHERE mobile = '{phone}'"),
    ])?;
    store.admin.ask(&["profile", &format!("phone:{phone}")])?;
    let audit = store.admin.run(&["audit", "list", "--limit", "1000"])?.text;
    let log = store.server.process().log();
    for (what, text) in [("audit log", &audit), ("server log", &log)] {
        assert!(
            text.contains("SELECT * FROM members WHERE mobile = ?"),
            "{what}: {text}"
        );
        assert!(
            !text.contains(RAW_PHONE) && !text.contains(&store.admin.token),
            "{what}"
        );
    }
    Ok(())
}
