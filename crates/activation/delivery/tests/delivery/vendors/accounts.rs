//! Opt-outs, receipts, bounces and complaints across the channels of one account.

use serde_json::{Value as Json, json};

use tagma_delivery::{Consent, SuppressionCause};
use tagma_fake_channels::{
    Fault, Response, Server,
    aliyun_sms::{self, AliyunSms},
    gateway::Gateway,
    smtp::{Mail, Mailboxes, SmtpServer, reports},
};

use super::doubles::{call_back, content, document, email_document, phone, post, real_cluster};
use crate::{
    checks::summary,
    host::{Cluster, address, oneid},
};

/// Sends to everyone. Returns the delivery's ID and outcomes.
pub(super) async fn send(cluster: &Cluster, channel: &str, kind: &str) -> (String, String) {
    let spec = json!({"channel": channel, "content": content(kind)});
    let view = cluster.finished(&cluster.deliver(spec).await).await;
    (view.id.clone(), summary(&view))
}

#[tokio::test(start_paused = true)]
async fn a_reply_applies_to_every_channel_of_its_medium_also_a_broken_or_later_one() {
    let (cluster, server) = (real_cluster(), Server::start(AliyunSms::default()));
    (0..3).for_each(|number| cluster.people().add_contact(number, &phone(number), "amy"));
    let with = |setting: &str, value: &str| {
        let mut document = document("aliyun_sms", &server);
        document["settings"][setting] = value.into();
        document
    };
    let plain = || document("aliyun_sms", &server);
    for name in ["main", "second", "broken"] {
        cluster.channel(name, plain()).await;
        cluster.opt_in(name, &[phone(1)]).await;
    }
    cluster
        .channel("broken", with("access_key_id", "env:MISSING"))
        .await;
    cluster.channel("foreign", with("account", "another")).await;
    call_back(&cluster, "main", &post(aliyun_sms::reply(&phone(1), "R"))).await;
    cluster.restart();
    cluster.channel("broken", plain()).await;
    cluster.channel("later", plain()).await;
    let sent = async |channel| send(&cluster, channel, "aliyun_sms").await;
    for channel in ["main", "second", "broken", "later", "foreign"] {
        assert_eq!(sent(channel).await.1, "accepted 2, skipped/opted_out 1");
    }

    // So does an opt-in.
    cluster.opt_in("later", &[phone(1)]).await;
    cluster.restart();
    assert_eq!(sent("second").await.1, "accepted 3");
    let (id, outcomes) = sent("later").await;
    assert_eq!(outcomes, "accepted 3");

    let sms = server.state().sent.last().cloned().unwrap();
    let report: Json = json!([{"phone_number": sms.phone, "out_id": sms.out_id, "success": true}]);
    call_back(&cluster, "main", &post(report.to_string())).await;
    assert_eq!(summary(&cluster.view(&id)), "accepted 2, delivered 1");
}

#[tokio::test(start_paused = true)]
async fn bounces_and_complaints_suppress_an_address_until_that_is_lifted() {
    let (cluster, server) = (real_cluster(), SmtpServer::start(Mailboxes::default()));
    let reply = "550 5.1.1 no such user".to_owned();
    server.state().rcpt_replies.insert(address(0), reply);
    cluster.people().add(0..6);
    for name in ["main", "second"] {
        cluster.channel(name, email_document(&server)).await;
    }
    let (id, _) = send(&cluster, "main", "email").await;
    let mail = |number| -> Mail {
        let received = server.state().received.clone();
        received
            .into_iter()
            .find(|one| one.to == address(number))
            .unwrap()
    };
    for report in [
        reports::dsn(&mail(1), "5.1.1"),
        reports::arf(&mail(2)),
        reports::ses_complaint(&mail(3)),
        reports::ses_bounce(&mail(4), "Transient"),
    ] {
        call_back(&cluster, "second", &post(report)).await;
    }
    cluster.restart();
    let outcomes = summary(&cluster.view(&id));
    assert_eq!(
        outcomes,
        "accepted 3, failed/bad_address 2, failed/undelivered 1"
    );
    let suppressed = "accepted 2, skipped/bounced 2, skipped/opted_out 2";
    assert_eq!(send(&cluster, "second", "email").await.1, suppressed);

    // Loading opt-ins again lifts nothing.
    cluster
        .opt_in("main", &Vec::from_iter((0..6).map(address)))
        .await;
    assert_eq!(send(&cluster, "main", "email").await.1, suppressed);
    let engine = cluster.engine();
    let of_address = engine.address_consent("main", "P1@example.org").await;
    assert_eq!(
        of_address.unwrap().suppression.unwrap().cause,
        SuppressionCause::Bounce
    );
    let of_person = engine.person_consent("", "main", oneid(2)).await;
    assert_eq!(
        of_person.unwrap().suppression.unwrap().cause,
        SuppressionCause::Complaint
    );

    let addresses = [address(1), address(5), "junk".to_owned()];
    let lifted = engine
        .lift_suppression("", "main", &addresses, &[oneid(2)])
        .await
        .unwrap();
    assert_eq!((lifted.recorded, lifted.unusable), (2, 1));
    cluster.restart();
    let outcomes = send(&cluster, "main", "email").await.1;
    assert_eq!(
        outcomes,
        "accepted 4, skipped/bounced 1, skipped/opted_out 1"
    );
    assert_eq!(send(&cluster, "second", "email").await.1, outcomes);
}

#[tokio::test(start_paused = true)]
async fn a_broken_channel_of_another_account_obeys_an_opt_out() {
    let (cluster, server) = (real_cluster(), Server::start(AliyunSms::default()));
    let mut foreign = document("aliyun_sms", &server);
    cluster.channel("main", foreign.clone()).await;
    foreign["settings"]["account"] = "another".into();
    let mut broken = foreign.clone();
    broken["settings"]["access_key_id"] = "env:MISSING".into();
    cluster.channel("foreign", broken).await;
    call_back(&cluster, "main", &post(aliyun_sms::reply(&phone(1), "R"))).await;
    cluster.channel("foreign", foreign).await;
    let engine = cluster.engine();
    assert_eq!(
        engine
            .address_consent("foreign", &phone(1))
            .await
            .map(|one| one.status),
        Ok(Some(Consent::OptedOut))
    );
}

#[tokio::test(start_paused = true)]
async fn two_accounts_can_have_one_mail_server_and_user_name() {
    let (cluster, server) = (real_cluster(), SmtpServer::start(Mailboxes::default()));
    cluster.people().add(0..1);
    let mut document = email_document(&server);
    cluster.channel("main", document.clone()).await;
    document["settings"]["account"] = "another".into();
    cluster.channel("foreign", document).await;
    send(&cluster, "main", "email").await;
    let complaint = reports::ses_complaint(&server.state().received[0]);
    call_back(&cluster, "main", &post(complaint)).await;
    let sent = async |channel| send(&cluster, channel, "email").await.1;
    assert_eq!(sent("main").await, "skipped/opted_out 1");
    // The opt-out covers the medium, and the suppression only the account.
    assert_eq!(sent("foreign").await, "skipped/opted_out 1");
    cluster.opt_in("main", &[address(0)]).await;
    assert_eq!(sent("main").await, "skipped/opted_out 1");
    assert_eq!(sent("foreign").await, "accepted 1");
}

#[tokio::test(start_paused = true)]
async fn a_mailed_bounce_of_other_mail_suppresses_nobody() {
    let (cluster, server) = (real_cluster(), SmtpServer::start(Mailboxes::default()));
    cluster.people().add(0..2);
    cluster.channel("main", email_document(&server)).await;
    let mail = Mail {
        client: String::new(),
        from: "news@shop.example".to_owned(),
        to: address(1),
        data: format!("To: {}, {}\r\n\r\nHi", address(0), address(1)),
    };
    call_back(&cluster, "main", &post(reports::dsn(&mail, "5.1.1"))).await;
    assert_eq!(send(&cluster, "main", "email").await.1, "accepted 2");
}

#[tokio::test(start_paused = true)]
async fn a_variable_that_the_service_would_reject_is_not_sent() {
    let cluster = real_cluster();
    let server = Server::start(AliyunSms::default());
    cluster.people().add_contact(0, &phone(0), "amy");
    cluster
        .channel("main", document("aliyun_sms", &server))
        .await;
    for value in ["x".repeat(36), "https://a.example".to_owned()] {
        let content = json!({"template_code": aliyun_sms::TEMPLATE, "params": {"name": value}});
        let id = cluster.deliver(json!({"content": content})).await;
        assert_eq!(summary(&cluster.finished(&id).await), "skipped/too_long 1");
    }
    assert!(server.calls().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_recipient_who_has_replied_stop_to_twilio_is_opted_out() {
    let cluster = real_cluster();
    let server = Server::start(Gateway::default());
    cluster.people().add_contact(0, "+14155550100", "amy");
    cluster
        .channel("main", document("twilio_sms", &server))
        .await;
    let stopped = Response::json(&json!({"code": 21610})).with_status(400);
    server.inject("", Fault::Respond(stopped));
    for expected in ["failed/blocked 1", "skipped/opted_out 1"] {
        assert_eq!(send(&cluster, "main", "twilio_sms").await.1, expected);
    }
}
