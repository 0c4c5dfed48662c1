//! Commands from their flags to their output. The JSON texts of `app_golden.txt` (a command, its
//! answer, and so on) are a promise: fields are added, never renamed or dropped.

use std::sync::atomic::Ordering;

use clap::CommandFactory;
use rand::{SeedableRng, rngs::StdRng};
use tagma_fake_cluster::Server;

use super::{Cli, command_line, parse};
use crate::runner_tests::RunTagma;

#[test]
fn flags_are_consistent() {
    command_line().debug_assert();
}

#[test]
fn the_help_has_each_command_in_a_group_and_examples() {
    let help = command_line().render_long_help().to_string();
    assert!(help.contains("[OPTIONS] <COMMAND>\n\nFirst-day commands:"));
    for part in ["Data commands:\n  load ", "--endpoint", "Examples:"] {
        assert!(help.contains(part), "{help}");
    }
    assert!(!help.contains("Other commands"), "{help}");
}

#[test]
fn irreversible_commands_need_a_confirmation_or_yes() {
    let asks = |line: &str| {
        let words: Vec<_> = format!("tagma {line}")
            .split(' ')
            .map(std::ffi::OsString::from)
            .collect();
        parse(command_line(), &words).expect(line).warning.is_some()
    };
    for line in [
        "table delete a",
        "delete export a",
        "load undo 1",
        "campaign end a",
        "identity re-resolve",
        "apply --prune -f a",
    ] {
        assert!(asks(line) && !asks(&format!("{line} --yes")), "{line}");
    }
    assert!(!asks("apply -f a") && !asks("table show delete"));
}

#[tokio::test(flavor = "multi_thread")]
async fn any_table_can_be_csv() {
    let server = Server::start().await;
    let (code, data, _) = server
        .tagma(&[
            "funnel",
            "a",
            "b",
            "--table=events",
            "--window=7d",
            "--output=csv",
        ])
        .await;
    assert_eq!(code, 0);
    assert!(data.starts_with("step,condition,people,"), "{data}");
    assert!(data.ends_with(",\"[0, 9.5]\",4,1,25.0%\n"), "{data}");
}

#[tokio::test(flavor = "multi_thread")]
async fn lifting_consent_needs_a_channel_or_a_reason() {
    let server = Server::start().await;
    let (code, _, rest) = server.tagma(&["consent", "lift", "--person=card:A1"]).await;
    assert_eq!(code, 2, "{rest}");
    for part in ["--reason", "CHANNEL"] {
        assert!(rest.contains(part), "{rest}");
    }
}

#[test]
fn limits_for_tests_are_taken_and_not_in_the_help() {
    let flags = ["--flush-rows", "5", "--checkpoint-interval", "1s"];
    let command = Cli::command();
    let taken = command.try_get_matches_from(["tagma", "up"].iter().chain(&flags));
    assert!(taken.is_ok(), "{taken:?}");
    let mut command = Cli::command();
    for role in ["up", "coordinator", "worker"] {
        let role = command.find_subcommand_mut(role).expect("there is one");
        let help = role.render_long_help().to_string();
        for flag in ["--flush-", "--compact-", "--checkpoint-", "--snapshot-"] {
            assert!(!help.contains(flag), "{help}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn json_answers_keep_their_shape() {
    let server = Server::start().await;
    let lines: Vec<&str> = include_str!("app_golden.txt").lines().collect();
    for pair in lines.chunks(2) {
        let arguments = pair[0].split(' ').skip(1);
        let arguments: Vec<&str> = ["--output", "json"].into_iter().chain(arguments).collect();
        let (code, data, rest) = server.tagma(&arguments).await;
        assert_eq!(data, format!("{}\n", pair[1]), "{arguments:?}");
        assert_eq!((code, rest.as_str()), (0, ""), "{arguments:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_count_is_a_bare_number_on_standard_output() {
    let server = Server::start().await;
    let (code, data, rest) = server.tagma(&["count", "segment('loyal')"]).await;
    assert_eq!((code, data.as_str()), (0, "3048\n"));
    let expected = "3,048 of 23,570 people, at index 42 as of 1998-07-01T00:00:00Z, in 0.4 ms\n";
    assert_eq!(rest, expected);
    let (_, data, _) = server.tagma(&["count", "TRUE", "--waterfall"]).await;
    let lines = "condition\tpeople\tof all\neveryone\t23570\t100.0%\nfrequency >= 5\t3925\t16.7%\n";
    assert_eq!(data, lines);
    let (_, data, _) = server
        .tagma(&["contains", "TRUE", "--person", "phone:1"])
        .await;
    assert_eq!(data, "true\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn insights_are_tables_with_what_they_leave_out() {
    let server = Server::start().await;
    let (_, data, rest) = server
        .tagma(&["distribution", "city", "--limit", "1"])
        .await;
    assert_eq!(
        data,
        "tag\tvalue\tpeople\tshare\ncity 城市\t上海\t6\t75.0%\n"
    );
    let expected = "1 more for city: use --limit 0 to show all\ncity 城市: 8 of 10 people \
                    have a value\nat index 42 as of 1998-07-01T00:00:00Z, in 0.4 ms\n";
    assert_eq!(rest, expected);
    let (_, data, rest) = server.tagma(&["tgi", "--in", "TRUE"]).await;
    let lines = [
        "tag\tvalue\tpeople\tshare\tcompared\ttgi\tratio to rest\tq",
        "city 城市\t上海\t30\t30.0%\t20.0%\t150\t1.50 (1.25 to 1.75)\t0.025",
        "city 城市\t杭州\t0\t\t\t\t\t\n",
    ];
    assert_eq!(data, lines.join("\n"));
    assert!(
        rest.contains("too many distinct values: street\n110 people compared"),
        "{rest}"
    );
    let compare = ["compare", "TRUE", "FALSE", "--tag", "city"];
    let (_, data, _) = server.tagma(&compare).await;
    for line in [
        "2\tFALSE\t10\t25.0%\n",
        "none\t25\t62.5%\n",
        "only 1 and 2\t7\t17.5%\n",
        "city 城市\t上海\t6\t75.0%\t5\t100.0%\n",
    ] {
        assert!(data.contains(line), "{data}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_people_do_in_order_is_a_table() {
    let server = Server::start().await;
    let funnel = ["funnel", "a", "b", "--table", "events", "--window", "7d"];
    let (code, data, rest) = server.tagma(&funnel).await;
    let lines = [
        "step\tcondition\tpeople\tof first\tof previous\tlost",
        "1\tevent = 'view'\t20\t100.0%\t\t",
        "2\tevent = 'pay'\t5\t25.0%\t25.0%\t15",
        "",
        "tag\tvalue\tstep 1\tstep 2\tlast of first",
        "city 城市\t上海\t16\t4\t25.0%",
        "city 城市\t[0, 9.5]\t4\t1\t25.0%\n",
    ];
    assert_eq!((code, data), (0, lines.join("\n")));
    assert!(rest.starts_with("of 40 people, at index 42"), "{rest}");
    let retention = ["retention", "--table", "events", "--again", "paid"];
    let (_, data, _) = server.tagma(&retention).await;
    let lines = [
        "from\tpeople\t0\t1",
        "1998-06-22\t8\t75.0%\t25.0%",
        "1998-06-29\t0\t\t\n",
    ];
    assert_eq!(data, lines.join("\n"));
    let wrong = ["funnel", "a ==", "--table", "events", "--window", "7d"];
    let (code, _, rest) = server.tagma(&wrong).await;
    assert!(
        code != 0 && rest.contains("step 1: expected `)`, found `==`"),
        "{rest}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_profile_is_shown_under_the_headings_of_its_template() {
    let server = Server::start().await;
    let template = ["profile", "phone:1", "--template", "service"];
    let (code, data, rest) = server.tagma(&template).await;
    let lines = [
        "type\tvalue\tfirst seen in\trow\tindex",
        "phone\t+8613800138000\ta.csv\t3\t7",
        "价值",
        "category\ttag\tvalue\ttitle\tas of",
        "消费\trecency\t7\tRecency\t1998-07-01T00:00:00Z",
        "visits\trow",
        "1998-07-01T00:00:00Z\tstore: 7, amount: 12.50",
        "segment\ttitle",
        "loyal\t\n",
    ];
    assert_eq!((code, data), (0, lines.join("\n")));
    assert!(
        rest.starts_with("segment risky cannot be evaluated"),
        "{rest}"
    );
    assert!(rest.contains("in template service"), "{rest}");
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_tell_kind_and_message_and_the_exit_code() {
    let server = Server::start().await;
    let (code, data, rest) = server.tagma(&["count", "nonsense"]).await;
    let message = "unknown tag `nonsense` at 1:1; did you mean `recency`?";
    assert_eq!(
        (code, data.as_str(), rest),
        (1, "", format!("error: {message}\n"))
    );
    let (code, data, rest) = server
        .tagma(&["count", "nonsense", "--output", "json"])
        .await;
    let json = format!(r#"{{"error":{{"kind":"invalid","message":"{message}"}}}}"#);
    assert_eq!((code, data.as_str(), rest), (1, "", format!("{json}\n")));
    let (code, _, rest) = server
        .tagma(&["segment", "show", "none", "--output=json"])
        .await;
    assert_eq!(code, 1);
    assert!(
        rest.starts_with(r#"{"error":{"kind":"not_found""#),
        "{rest}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_usage_is_exit_code_2_and_names_what_is_wrong() {
    let server = Server::start().await;
    let cases: [(&[&str], &str); 11] = [
        (&["count"], "<EXPR>"),
        (&["frobnicate"], "frobnicate"),
        (&["count", "TRUE", "--as-of", "soon"], "YYYY-MM-DD"),
        (
            &["count", "TRUE", "--timezone", "Asia/Shanghia"],
            "Asia/Shanghai",
        ),
        (&["contains", "TRUE", "--person", "1380"], "TYPE:VALUE"),
        (&["members", "TRUE", "--out", "a.xls"], ".parquet"),
        (&["segment", "diff", "loyal"], "with itself"),
        (&["load", "a.csv"], "--table"),
        (&["load", "a.csv", "--table", "a b"], "is not a valid name"),
        (&["count", "TRUE", "--request-timeout", "30"], "500ms"),
        (&["bench", "outage", "--table", "visits"], "--id"),
    ];
    for (arguments, expected) in cases {
        let (code, data, rest) = server.tagma(arguments).await;
        assert_eq!((code, data.as_str()), (2, ""), "{arguments:?}");
        assert!(rest.contains(expected), "{arguments:?}: {rest}");
        let arguments = [arguments, &["--output", "json"]].concat();
        let (code, _, rest) = server.tagma(&arguments).await;
        assert_eq!(code, 2, "{arguments:?}");
        assert!(
            rest.starts_with(r#"{"error":{"kind":"invalid","message":"#),
            "{rest}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_are_answered_once_they_are_served() {
    let server = Server::start().await;
    let folder = tempfile::tempdir().expect("folder");
    let path = folder.path().join("a.yaml");
    std::fs::write(&path, "segment: \"loyal\"\nexpr: TRUE\n").expect("written");
    let path = path.to_str().expect("UTF-8");
    let (code, data, rest) = server.tagma(&["apply", "-f", path]).await;
    assert_eq!((code, rest.as_str()), (0, "applied at index 7\n"));
    assert_eq!(data, "document\tname\tchange\nsegment\tloyal\tadded\n");
    let calls = server.fake.calls.lock().expect("not poisoned").clone();
    assert_eq!(calls, ["apply", "count"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn completion_covers_every_verb() {
    let server = Server::start().await;
    for shell in ["bash", "zsh", "fish"] {
        let (code, data, _) = server.tagma(&["completion", shell]).await;
        assert_eq!(code, 0);
        for verb in ["load", "apply", "tag", "members", "request-timeout"] {
            assert!(data.contains(verb), "{shell}: {verb}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn measurements_make_the_calls_that_they_count() {
    let server = Server::start().await;
    let json = ["--output", "json", "--calls", "20", "--warm-up", "3"];
    let count = ["bench", "count", "a AND b", "b AND a"];
    let (code, data, rest) = server.tagma(&[&count[..], &json].concat()).await;
    assert_eq!((code, rest.as_str()), (0, ""));
    let answer: serde_json::Value = serde_json::from_str(&data).expect("JSON");
    assert_eq!(
        (&answer["count"], &answer["calls"]),
        (&3_048.into(), &20.into())
    );
    assert_eq!(
        (&answer["index"], &answer["server_p50_ms"]),
        (&42.into(), &0.412.into())
    );
    assert!(
        answer["p50_ms"].as_f64() <= answer["p99_ms"].as_f64(),
        "{data}"
    );
    let person = ["bench", "contains", "TRUE", "--person", "phone:1"];
    let (code, data, _) = server.tagma(&[&person[..], &json].concat()).await;
    let answer: serde_json::Value = serde_json::from_str(&data).expect("JSON");
    assert_eq!((code, &answer["contains"]), (0, &vec![true].into()));
    let calls = server.fake.calls.lock().expect("not poisoned").clone();
    let made = |name| calls.iter().filter(|&&call| call == name).count();
    assert_eq!((made("count"), made("contains")), (1 + 3 + 20, 1 + 3 + 20));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outage_is_told_with_every_question_that_failed() {
    let server = Server::start().await;
    server.fake.refusals.store(3, Ordering::SeqCst);
    let outage = ["bench", "outage", "TRUE", "--for", "1ms"];
    let (code, data, rest) = server
        .tagma(&[&outage[..], &["--output", "json"]].concat())
        .await;
    assert_eq!((code, rest.as_str()), (0, ""));
    let answer: serde_json::Value = serde_json::from_str(&data).expect("JSON");
    let told = &answer["questions"];
    assert_eq!(
        (&told["failed"], &told["error"]),
        (&3.into(), &"not now".into())
    );
    assert_eq!(told["count"], 3_048);
    assert!(told["answered"].as_u64() >= Some(1), "{data}");
    assert!(answer["rows"].is_null(), "{data}");
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_are_sent_through_an_outage_until_they_are_taken() {
    let server = Server::start().await;
    let producers = || server.fake.producers.lock().expect("not poisoned");
    producers().faults = Some(StdRng::seed_from_u64(7));
    let outage = ["bench", "outage", "--for", "20ms", "--table", "visits"];
    let json = ["--id", "member_no", "--output", "json"];
    let (code, data, rest) = server.tagma(&[&outage[..], &json].concat()).await;
    assert_eq!((code, rest.as_str()), (0, ""));
    let answer: serde_json::Value = serde_json::from_str(&data).expect("JSON");
    let taken = producers().named("").taken.len();
    assert!(taken > 0, "{data}");
    assert_eq!(answer["rows"]["acknowledged"], taken);
    assert!(answer["questions"].is_null(), "{data}");
}
