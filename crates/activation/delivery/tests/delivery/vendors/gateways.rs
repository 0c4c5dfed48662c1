//! The limits and callbacks of Tencent Cloud SMS and Twilio, from the launch check to the ledger.

use serde_json::{Value as Json, json};
use tagma_channels::Callback;
use tagma_fake_channels::{
    Fault, Response, Server,
    aliyun_sms::{self, AliyunSms},
    gateway::{Gateway, tencent_reply, twilio_receipt, twilio_reply},
};

use super::{
    accounts::send,
    doubles::{call_back, document, phone, post, real_cluster},
};
use crate::{checks::summary, host::Cluster};

/// The warnings and suggestions about the variables of `content`, as one text.
async fn variable_warnings(cluster: &Cluster, content: &Json) -> String {
    let engine = cluster.engine();
    let spec = Cluster::spec(json!({"content": content}));
    let mut found = engine.check_variables("ann", &spec).await.unwrap().unwrap();
    // A strict policy rejects a launch with a warning, so only a certain rejection is one.
    assert!(found.iter().all(|one| one.text.contains("rejects that")));
    found.extend(engine.limit_suggestions("ann", &spec, 1).await.unwrap());
    found.into_iter().map(|warning| warning.text).collect()
}

#[tokio::test(start_paused = true)]
async fn tencents_receipts_and_replies_reach_all_channels_of_the_application() {
    let cluster = real_cluster();
    let server = Server::start(Gateway::default());
    (0..3).for_each(|number| cluster.people().add_contact(number, &phone(number), "amy"));
    let mut without_token = document("tencent_sms", &server);
    without_token["settings"]["callback_token"] = "".into();
    cluster.channel("main", without_token.clone()).await;
    let spec = Cluster::spec(json!({}));
    let check = |spec| cluster.engine().check_replies_arrive(spec);
    let error = check(&spec).unwrap_err();
    assert!(error.to_string().contains("`callback_token`"), "{error}");
    let service = Cluster::spec(json!({"purpose": "service"}));
    assert_eq!(check(&service), Ok(()));
    let mut handled = without_token.clone();
    handled["settings"]["vendor_handles_replies"] = true.into();
    cluster.channel("main", handled).await;
    assert_eq!(check(&spec), Ok(()));
    cluster.channel("main", without_token).await;
    let receiver = document("tencent_sms", &server);
    cluster.channel("receiver", receiver.clone()).await;
    assert_eq!(check(&spec), Ok(()));

    cluster.channel("main", receiver).await;
    let (id, _) = send(&cluster, "main", "tencent_sms").await;
    cluster.restart();
    for (number, status) in [(0, "SUCCESS"), (1, "FAIL"), (0, "FAIL")] {
        let receipt = server.state().tencent_receipt(&phone(number), status);
        call_back(&cluster, "receiver", &post(receipt)).await;
    }
    assert_eq!(
        summary(&cluster.view(&id)),
        "accepted 1, delivered 1, failed/undelivered 1"
    );
    for (number, text) in [(0, "退订"), (1, "谢谢")] {
        let reply = tencent_reply(&phone(number), text);
        call_back(&cluster, "receiver", &post(reply)).await;
    }
    let (_, outcomes) = send(&cluster, "main", "tencent_sms").await;
    assert_eq!(outcomes, "accepted 2, skipped/opted_out 1");
}

#[tokio::test(start_paused = true)]
async fn a_number_on_tencents_block_list_is_not_tried_again() {
    let cluster = real_cluster();
    let server = Server::start(Gateway::default());
    cluster.people().add_contact(0, &phone(0), "amy");
    let document = document("tencent_sms", &server);
    cluster.channel("main", document).await;
    let status = json!({"Code": "FailedOperation.PhoneNumberInBlacklist"});
    let response = Response::json(&json!({"Response": {"SendStatusSet": [status]}}));
    server.inject("", Fault::Respond(response));
    for expected in ["failed/blocked 1", "skipped/opted_out 1"] {
        assert_eq!(send(&cluster, "main", "tencent_sms").await.1, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_long_variable_is_skipped_only_if_the_channel_states_its_limit() {
    let cluster = real_cluster();
    let server = Server::start(Gateway::default());
    cluster.people().add_contact(0, &phone(0), "amy");
    for (limit, value, warning, outcome) in [
        (json!(""), "王女士", None, "accepted 1"),
        (json!(""), "SPRING0001", Some("may reject"), "accepted 1"),
        (
            json!(""),
            "https://a.example",
            Some("rejects"),
            "skipped/too_long 1",
        ),
        (
            json!(6),
            "SPRING0001",
            Some("rejects"),
            "skipped/too_long 1",
        ),
        (json!(20), "SPRING0001", None, "accepted 1"),
    ] {
        let mut document = document("tencent_sms", &server);
        document["settings"]["variable_chars"] = limit;
        cluster.channel("main", document).await;
        let content = json!({"template_id": "7", "params": {"1": value}});
        let said = variable_warnings(&cluster, &content).await;
        assert!(
            warning.map_or(said.is_empty(), |part| said.contains(part)),
            "{said}"
        );
        let id = cluster.deliver(json!({"content": content})).await;
        assert_eq!(summary(&cluster.finished(&id).await), outcome);
    }
}

#[tokio::test(start_paused = true)]
async fn the_code_of_a_link_in_an_aliyun_variable_gets_a_warning_until_the_limit_is_set() {
    let cluster = real_cluster();
    let server = Server::start(AliyunSms::default());
    let params = json!({"name": "{{ link('https://shop.example/') }}"});
    let content = json!({"template_code": aliyun_sms::TEMPLATE, "params": params});
    for (limit, warns) in [(json!(""), true), (json!(35), false)] {
        let mut document = document("aliyun_sms", &server);
        document["settings"]["variable_chars"] = limit;
        cluster.channel("main", document).await;
        let said = variable_warnings(&cluster, &content).await;
        assert_eq!(said.contains("in a link to 8 characters"), warns, "{said}");
    }
}

async fn rate_suggestions(cluster: &Cluster, people: u64) -> usize {
    let engine = cluster.engine();
    let spec = Cluster::spec(json!({}));
    let found = engine.limit_suggestions("ann", &spec, people).await;
    found.unwrap().len()
}

#[tokio::test(start_paused = true)]
async fn twilio_needs_a_rate_and_reports_overflow_and_stop() {
    let cluster = real_cluster();
    let server = Server::start(Gateway::default());
    cluster.people().add_contact(0, "+14155550100", "amy");
    let mut document = document("twilio_sms", &server);
    cluster.channel("main", document.clone()).await;
    assert_eq!(rate_suggestions(&cluster, 1_000).await, 0);
    assert_eq!(rate_suggestions(&cluster, 20_000).await, 1);
    document["rate"] = json!([{"people": 3_600, "per": "1h"}]);
    cluster.channel("main", document).await;
    assert_eq!(rate_suggestions(&cluster, 20_000).await, 0);

    let (id, _) = send(&cluster, "main", "twilio_sms").await;
    let sent = server.state().last.take().unwrap();
    assert!(sent.form()["StatusCallback"].contains("/callbacks/main?"));
    let (query, body) = twilio_receipt(&sent, "failed", "30001").unwrap();
    let overflow = Callback {
        query,
        ..post(body)
    };
    call_back(&cluster, "main", &overflow).await;
    assert_eq!(summary(&cluster.view(&id)), "failed/undelivered 1");
    let stop = twilio_reply("+14155550100", "STOP");
    call_back(&cluster, "main", &post(stop)).await;
    let (_, outcomes) = send(&cluster, "main", "twilio_sms").await;
    assert_eq!(outcomes, "skipped/opted_out 1");
}
