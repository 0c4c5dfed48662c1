//! What customers write back, and the lists that staff paste, from the command line.

use anyhow::Result;
use serde_json::json;
use tagma_proto::{
    channel::connect,
    pb::delivery::v1::{RecordReplyRequest, reply_service_client::ReplyServiceClient},
};
use tagma_tests::harness::Client;

use super::shop::{Shop, phone, text};

const SEND: &str = "deliver TRUE --wait --holdout 0 --content text=Hi --channel hook";
const MAILS: &str = "
table: mails
kind: attributes
identifiers: {member_no: member_no}
columns: {email: text}
";

/// Forwards a reply, as a program would.
pub(crate) fn forward_reply(
    client: &Client,
    channel: &str,
    address: &str,
    text: &str,
) -> Result<()> {
    let endpoint = client.endpoint().split(',').next().unwrap_or_default();
    let runtime = tokio::runtime::Runtime::new()?;
    let _entered = runtime.enter();
    let request = RecordReplyRequest {
        channel: channel.to_owned(),
        address: address.to_owned(),
        text: text.to_owned(),
        message_id: String::new(),
    };
    runtime.block_on(ReplyServiceClient::new(connect(endpoint)?).record_reply(request))?;
    Ok(())
}

fn reached(shop: &Shop) -> Result<Vec<String>> {
    shop.run(SEND, &[])?;
    let mut addresses = shop.take_addresses();
    addresses.sort();
    Ok(addresses)
}

#[test]
fn staff_decide_an_unclear_reply() -> Result<()> {
    let (_server, shop) = Shop::on_server(3)?;
    shop.channel("hook", "webhook", "")?;
    for (customer, reply) in ["不要再给我发了", "又来", "几点关门？"].iter().enumerate()
    {
        forward_reply(&shop.client, "hook", &phone(customer), reply)?;
    }
    assert_eq!(reached(&shop)?, [phone(2)]);
    let listed = shop.run("consent replies", &[])?;
    assert_eq!([&listed["total"], &listed["pending"]], [3, 1], "{listed}");
    let own = shop.run("consent replies --person member_no:M1", &[])?;
    assert_eq!(own["replies"], json!([listed["replies"][0]]));
    assert_eq!(own["replies"][0]["address"], "138****0001");

    shop.run(
        "consent decide",
        &[text(&own["replies"][0]["id"])?, "no_refusal"],
    )?;
    assert_eq!(reached(&shop)?, [phone(1), phone(2)]);
    Ok(())
}

#[test]
fn each_pasted_line_is_understood_or_named() -> Result<()> {
    let (_server, shop) = Shop::on_server(10)?;
    shop.channel("hook", "webhook", "")?;
    let unclear = [
        "手机号",
        "1.39E+10",
        "6222021234567",
        "M99",
        "13800000007 1.38E+10",
    ];
    let clear = [
        "13800000000 13800000001",
        "１３８０００００００２",
        "M3",
        "张三13800000004，2026-01-05",
        "+86 138 0000 0005、138-0000-0006",
    ];
    let done = shop.run("consent set hook opted_out", &[unclear, clear].concat())?;
    assert_eq!(done["not_understood"], json!(unclear));
    assert_eq!([&done["recorded"], &done["unusable"]], [8, 5], "{done}");
    assert_eq!(reached(&shop)?, [phone(8), phone(9)]);

    let done = shop.run(
        "consent set hook opted_in",
        &["13800000008,no", "13800000009"],
    )?;
    assert_eq!(done["not_understood"], json!(["13800000008,no"]));

    let file = shop.file("stop.csv", "mobile\n1.39E+10\n13800000008\n")?;
    let done = shop.run("consent load hook opted_out --column mobile", &[&file])?;
    assert_eq!(done["not_understood"], json!(["1.39E+10"]));
    assert_eq!(reached(&shop)?, [phone(9)]);

    let rows = "member_no,email\nM0,ann@example.com\n";
    shop.apply(MAILS)?;
    shop.load("mails", rows)?;
    shop.apply("{channel: mail, kind: sandbox, address: mails.email}")?;
    let done = shop.run(
        "consent set mail opted_out",
        &["E-mail", "Ann Lee <Ann@example.com>"],
    )?;
    assert_eq!(done["not_understood"], json!(["E-mail"]));
    let shown = shop.run("consent show mail ann@example.com", &[])?;
    assert_eq!(shown["status"], "opted_out");
    Ok(())
}
