//! WeCom: tags on pairs, group messages and their results, alerts, and the contact listing.

use serde_json::json;
use tagma_channels::{
    Batch, ChannelError, Environment, SetChange, SetChanged,
    Status::{Accepted, AwaitingStaff, Delivered},
    contact_source::{ContactSource, Listing, TagNames},
};
use tagma_fake_channels::{
    Fault, Server,
    wecom::{CORP_ID, SECRET, Wecom},
};

use super::accounts::{fatal, open};
use crate::support::{batch, change, failed, rejected};

fn corporation() -> Server<Wecom> {
    let mut wecom = Wecom::default();
    wecom.add_contacts("li", &["c1", "c2", "c3"]);
    wecom.add_contacts("wang", &["c1", "c4"]);
    Server::start(wecom)
}

/// A change of pairs, each written as `staff/customer`.
fn pairs(add: &[&str], remove: &[&str]) -> SetChange {
    let mut change = change("key", add, remove);
    for member in change.add.iter_mut().chain(&mut change.remove) {
        if let Some((staff, customer)) = member.address.clone().split_once('/') {
            (member.staff, member.address) = (Some(staff.to_owned()), customer.to_owned());
        }
    }
    change
}

fn from(staff: &str, customers: &[&str], text: &str) -> Batch {
    let mut batch = batch("key", customers, &[("text", text)]);
    for message in &mut batch.messages {
        message.staff = Some(staff.to_owned());
    }
    batch
}

#[tokio::test]
async fn tags_are_set_for_each_pair() {
    let server = corporation();
    let channel = open("wecom_tags", &server, json!({}));
    server.inject("add_corp_tag", Fault::DisconnectAfter);
    channel.prepare_set("高价值").await.unwrap_err();
    let tag = channel.prepare_set("高价值").await.unwrap();
    assert_eq!(
        server.count("add_corp_tag"),
        1,
        "the tag from the lost call is found"
    );
    let other_group = open("wecom_tags", &server, json!({"group": "Other"}));
    assert_ne!(other_group.prepare_set("高价值").await.unwrap(), tag);

    let first = pairs(
        &["li/c1", "li/c4", "wang/c1", "gone/c2", "c3", "li/c2"],
        &[],
    );
    let reasons = [(1, "not_a_contact"), (3, "unknown_staff"), (4, "no_staff")];
    for _ in 0..2 {
        let changed = channel.change_set(&tag, &first).await.unwrap();
        assert_eq!(
            changed.failed_adds,
            reasons.map(|(index, reason)| (index, reason.to_owned()))
        );
        assert_eq!(server.state().tagged(&tag), ["li/c1", "li/c2", "wang/c1"]);
    }

    let second = pairs(&["wang/c4"], &["li/c1", "li/c4"]);
    assert_eq!(
        channel.change_set(&tag, &second).await,
        Ok(SetChanged::default())
    );
    assert_eq!(server.state().tagged(&tag), ["li/c2", "wang/c1", "wang/c4"]);

    server.state().tags.clear();
    assert!(fatal(channel.change_set(&tag, &second).await).contains("the tag was deleted"));
}

#[tokio::test]
async fn a_group_message_awaits_staff_until_its_results_are_polled() {
    let server = corporation();
    let channel = open("wecom_message", &server, json!({}));
    let content = [
        ("text", "您好"),
        ("url", "https://example.com/a"),
        ("title", "Offer"),
    ];
    let batch = batch("key", &["c2", "stranger", "c3", "c4"], &content);
    let sent = channel.send(&batch).await.unwrap();
    assert_eq!(
        sent.statuses,
        [
            AwaitingStaff,
            failed("rejected"),
            AwaitingStaff,
            AwaitingStaff
        ]
    );
    let request = server.state().tasks[0].request.clone();
    assert_eq!(
        request["attachments"][0]["link"]["url"],
        "https://example.com/a"
    );
    assert_eq!(request["allow_select"], false);

    let reference = sent.reference.as_deref();
    let waiting = [
        Some(AwaitingStaff),
        None,
        Some(AwaitingStaff),
        Some(AwaitingStaff),
    ];
    assert_eq!(channel.look_up(&batch, reference).await.unwrap(), waiting);
    server
        .state()
        .pairs
        .remove(&("li".to_owned(), "c3".to_owned()));
    server.state().tasks[0]
        .results
        .insert(("wang".to_owned(), "c4".to_owned()), 3);
    server.state().confirm_tasks();
    let done = [
        Some(Delivered),
        None,
        Some(failed("not_a_contact")),
        Some(failed("service_cap")),
    ];
    assert_eq!(channel.look_up(&batch, reference).await.unwrap(), done);

    let sent = channel.send(&from("wang", &["c2"], "Hi")).await.unwrap();
    assert_eq!(sent.statuses, [failed("not_a_contact")]);
    channel.send(&from("li", &[], "Hi")).await.unwrap_err();
    assert_eq!(server.state().tasks.len(), 1);
}

#[tokio::test]
async fn results_are_read_from_all_pages() {
    let server = corporation();
    let customers: Vec<_> = (0..2_500).map(|n| format!("many{n}")).collect();
    let customers: Vec<_> = customers.iter().map(String::as_str).collect();
    server.state().add_contacts("li", &customers);
    let channel = open("wecom_message", &server, json!({}));
    let batch = from("li", &customers, "Hi");
    let sent = channel.send(&batch).await.unwrap();
    server.state().confirm_tasks();
    let statuses = channel
        .look_up(&batch, sent.reference.as_deref())
        .await
        .unwrap();
    assert_eq!(statuses, vec![Some(Delivered); 2_500]);
}

#[tokio::test]
async fn a_lost_group_message_is_found_only_if_it_is_unambiguous() {
    let server = corporation();
    let channel = open("wecom_message", &server, json!({}));
    // Each differs from the lost message in one way: text, sender or recipients.
    for decoy in [from("li", &["c1"], "Bye"), from("wang", &["c1"], "Hi")] {
        channel.send(&decoy).await.unwrap();
    }
    channel.send(&from("li", &["c3"], "Hi")).await.unwrap();
    server.state().confirm_tasks();

    let lost = from("li", &["c1", "c2"], "Hi");
    server.inject("add_msg_template", Fault::DisconnectBefore);
    std::assert_matches!(channel.send(&lost).await, Err(ChannelError::Unknown(_)));
    assert_eq!(channel.look_up(&lost, None).await.unwrap(), [None, None]);

    server.inject("add_msg_template", Fault::DisconnectAfter);
    std::assert_matches!(channel.send(&lost).await, Err(ChannelError::Unknown(_)));
    assert_eq!(
        channel.look_up(&lost, None).await.unwrap(),
        vec![Some(AwaitingStaff); 2]
    );

    server.state().confirm_tasks();
    let rest = from("li", &["c2"], "Hi");
    assert_eq!(
        channel.look_up(&rest, None).await.unwrap(),
        [Some(Delivered)]
    );

    channel.send(&rest).await.unwrap();
    assert_eq!(
        channel.look_up(&lost, None).await.unwrap(),
        [Some(Delivered), None]
    );
    assert_eq!(channel.limits().repeat_window, None);
}

#[tokio::test]
async fn an_alert_is_not_repeated_but_another_with_the_same_text_arrives() {
    let server = corporation();
    let channel = open("wecom_staff", &server, json!({}));
    let text = "x".repeat(tagma_channels::kind("wecom_staff").unwrap().content[0].max_bytes);
    let first = batch("first", &["li", "gone"], &[("text", &text)]);
    server.inject("message/send", Fault::DisconnectAfter);
    channel.send(&first).await.unwrap_err();
    server
        .state()
        .quotas
        .advance(channel.limits().repeat_window.unwrap().as_secs());
    assert_eq!(
        channel.send(&first).await.unwrap().statuses,
        [Accepted, failed("bad_address")]
    );
    assert_eq!(server.state().staff_messages.len(), 1);

    channel
        .send(&Batch {
            key: "second".to_owned(),
            ..first.clone()
        })
        .await
        .unwrap();
    assert_eq!(server.state().staff_messages.len(), 2);
    let sent = channel
        .send(&batch("third", &["gone"], &[("text", "Hi")]))
        .await
        .unwrap();
    assert_eq!(sent.statuses, [failed("bad_address")]);

    let normalized = [" Li ", "@all", "li|wang"].map(|address| channel.normalize(address));
    assert_eq!(normalized, [Some("li".to_owned()), None, None]);
    let other_app = open("wecom_staff", &server, json!({"agent_id": 7}));
    assert!(fatal(other_app.send(&first).await).contains("`agent_id`"));
}

#[tokio::test]
async fn contacts_are_listed_once_although_staff_join_between_pages() {
    let server = Server::start(Wecom::default());
    for n in 0..130 {
        server
            .state()
            .add_contacts(&format!("staff{n:03}"), &["shared", &format!("own{n}")]);
    }
    let expected: Vec<_> = server.state().pairs.keys().cloned().collect();
    let environment = Environment::loopback(&[("TAGMA_SECRET_S", SECRET)]);
    let settings =
        json!({"corp_id": CORP_ID, "endpoint": server.url(), "secret": "env:TAGMA_SECRET_S"});
    let source = ContactSource::open("wecom", settings.as_object().unwrap(), &environment).unwrap();
    let mut listing = Listing::default();
    let tags = TagNames::default();
    let mut contacts = source.page(&mut listing, &tags).await.unwrap();
    assert_eq!(contacts[0].unionid, "u-own0");
    assert_eq!(contacts[0].added_at, 1_700_000_000_000_000);
    server.state().add_contacts("a-newcomer", &["shared"]);
    while !listing.is_complete {
        contacts.extend(source.page(&mut listing, &tags).await.unwrap());
    }
    let listed: Vec<_> = contacts.into_iter().map(|c| (c.staff, c.id)).collect();
    assert_eq!(listed, expected);
}

#[tokio::test]
async fn one_customer_or_staff_member_does_not_stop_the_others() {
    let server = corporation();
    let messages = open("wecom_message", &server, json!({}));
    let tags = open("wecom_tags", &server, json!({}));
    let tag = tags.prepare_set("vip").await.unwrap();
    server.state().invalid_customers.insert("c2".to_owned());
    let result = messages.send(&from("li", &["c1", "c2", "c3"], "Hi")).await;
    assert_eq!(rejected(result), "bad_address");

    let (batch, change) = (
        from("wang", &["c1", "c4"], "Hi"),
        pairs(&["wang/c4", "li/c1"], &[]),
    );
    for (code, reason) in [
        (60021, "staff_not_visible"),
        (50002, "staff_not_visible"),
        (40098, "staff_not_licensed"),
        (84074, "staff_not_visible"),
    ] {
        server.state().staff_codes.insert("wang".to_owned(), code);
        assert_eq!(
            messages.send(&batch).await.unwrap().statuses,
            vec![failed(reason); 2]
        );
        let changed = tags.change_set(&tag, &change).await.unwrap();
        assert_eq!(changed.failed_adds, [(0, reason.to_owned())]);
    }
    // The same code for all staff is a problem of the app.
    server.state().staff_codes.insert("li".to_owned(), 84074);
    assert!(fatal(messages.send(&batch).await).contains("no staff member"));
    assert!(fatal(tags.change_set(&tag, &change).await).contains("no staff member"));
    assert!(server.state().tasks.is_empty());
}

#[tokio::test]
async fn staff_cannot_send_a_cancelled_group_message() {
    let server = corporation();
    let channel = open("wecom_message", &server, json!({}));
    let [known, lost, kept] = ["c1", "c2", "c3"].map(|customer| from("li", &[customer], "Hi"));
    let reference = channel.send(&known).await.unwrap().reference;
    server.inject("add_msg_template", Fault::DisconnectAfter);
    channel.send(&lost).await.unwrap_err();
    channel.send(&kept).await.unwrap();
    server.inject("cancel_groupmsg_send", Fault::DisconnectAfter);
    let result = channel.cancel(&known, reference.as_deref()).await;
    std::assert_matches!(result, Err(ChannelError::Retry { .. }));
    for _ in 0..2 {
        channel.cancel(&known, reference.as_deref()).await.unwrap();
        channel.cancel(&lost, None).await.unwrap();
    }
    server.state().confirm_tasks();
    let tasks = server.state().tasks.clone();
    let sent = Vec::from_iter(tasks.iter().flat_map(|task| task.results.values().copied()));
    assert_eq!(sent, [0, 0, 1]);
    assert_eq!(
        channel.look_up(&known, reference.as_deref()).await,
        Ok(vec![None])
    );
    assert_eq!(
        channel.look_up(&kept, None).await,
        Ok(vec![Some(Delivered)])
    );
}
