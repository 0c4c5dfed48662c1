//! WeCom's welcome message goes once to a new customer, while the callback's code is valid.

use std::time::Duration;

use serde_json::json;
use tagma_fake_channels::{
    Fault, Response, Server,
    wecom::{CORP_ID, Wecom},
};

use super::doubles::{call_back, document, real_cluster, sealed};
use crate::{checks::summary, host::Cluster};

const CALL: &str = "/externalcontact/send_welcome_msg";

/// The callback URL is that of another channel of the corporation.
async fn corporation() -> (Cluster, Server<Wecom>) {
    let cluster = real_cluster();
    let server = Server::start(Wecom::default());
    for (name, kind) in [("main", "wecom_welcome"), ("other", "wecom_message")] {
        cluster.channel(name, document(kind, &server)).await;
    }
    (cluster, server)
}

async fn add_customer(cluster: &Cluster, server: &Server<Wecom>, number: u32) {
    let customer = format!("wm{number}");
    cluster.people().add_contact(number, &customer, "amy");
    let code = server.state().issue_welcome_code(&customer);
    let event = [
        ("ChangeType", "add_external_contact"),
        ("UserID", "amy"),
        ("ExternalUserID", customer.as_str()),
        ("WelcomeCode", code.as_str()),
    ];
    call_back(cluster, "other", &sealed(CORP_ID, &event)).await;
}

async fn outcomes_of_send(cluster: &Cluster) -> String {
    let id = cluster.deliver(json!({})).await;
    summary(&cluster.finished(&id).await)
}

#[tokio::test(start_paused = true)]
async fn only_a_consenting_customer_with_a_valid_code_is_greeted_and_only_once() {
    let (cluster, server) = corporation().await;
    add_customer(&cluster, &server, 0).await;
    cluster.skip(Duration::from_secs(20)).await;
    for number in 1..=3 {
        add_customer(&cluster, &server, number).await;
    }
    let by_another_app = json!({});
    server
        .state()
        .welcomes
        .insert("wm2".to_owned(), by_another_app);
    cluster.opt_out("main", &["wm3".to_owned()]).await;
    assert_eq!(
        outcomes_of_send(&cluster).await,
        "accepted 1, failed/already_chatting 1, failed/no_welcome_code 1, skipped/opted_out 1"
    );
    assert_eq!(server.state().welcomes["wm1"]["text"]["content"], "Hi");
    assert_eq!(server.count(CALL), 2);
    assert!(!outcomes_of_send(&cluster).await.contains("accepted"));
}

#[tokio::test(start_paused = true)]
async fn a_greeting_is_tried_again_while_another_app_is_sending() {
    let (cluster, server) = corporation().await;
    add_customer(&cluster, &server, 0).await;
    let busy = Response::json(&json!({"errcode": 41096}));
    server.inject(CALL, Fault::Respond(busy));
    assert_eq!(outcomes_of_send(&cluster).await, "accepted 1");
}
