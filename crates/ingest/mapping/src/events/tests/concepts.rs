//! Concepts in made-up exports of a clinic, a gym and a pet shop.

use futures::FutureExt;
use serde_json::{Value as Json, json};
use tagma_core::{
    document::{Document, parse_json_document},
    schema::{TableKind, TagDefinition},
};

use super::{Shop, name};
use crate::events::{ConceptDefinition, ConceptProposal, ConceptRequest, propose_concepts};

const TILL: &str = "客户,时间,收费单号,项目名称,实收金额,支付方式\n\
                    a,2026-01-01,S1,储值卡充值,2000,微信\na,2026-01-02,S2,清洁,199,储值卡";

impl Shop {
    /// Changes the kind of the last table, and its key unless that is empty.
    fn of_kind(mut self, kind: TableKind, key: &str) -> Self {
        let table = self.tables.last_mut().unwrap();
        table.kind = kind;
        table.key = key.split_whitespace().map(name).collect();
        self
    }

    /// The documents by concept. The events are saved, and no question may be open.
    fn accept(&mut self, tables: &[&str], tags: &[TagDefinition]) -> Json {
        let mut request = ConceptRequest::default();
        request.purchase.tables = tables.iter().copied().map(name).collect();
        let found = propose_concepts(&*self, &self.saved(), tags, &request).now_or_never();
        let found = found.unwrap().unwrap();
        let purchase = found.purchase.map(ConceptProposal::from);
        let mut documents = json!({});
        for one in purchase.into_iter().chain(found.concepts) {
            assert!(one.questions.iter().all(|one| !one.is_open), "{one:?}");
            let document = one.definition.to_document().to_json();
            documents[one.definition.concept()] = serde_json::from_str(&document).unwrap();
            if let ConceptDefinition::Event(mut event) = one.definition {
                event.confirmed = true;
                self.events.retain(|known| known.name != event.name);
                self.events.push(*event);
            }
        }
        documents
    }
}

#[test]
fn treatments_replace_the_visits_at_the_till_and_are_no_further_sales() {
    let mut shop = Shop::default().with("收银明细", TILL);
    let found = shop.accept(&[], &[]);
    let visits = json!([{"table": "收银明细", "occurrence": "收费单号"}]);
    assert_eq!(found["consumption"]["sources"], visits);

    let given = "客户,购买日期,划扣时间,收费单号,划扣单号,划扣金额,剩余次数,状态\n\
                 a,2026-01-02,2026-01-03,S2,H1,199,4,正常\na,2026-01-02,2026-01-04,S2,H2,199,3,已撤销";
    let mut shop = shop
        .with("export2", given)
        .of_kind(TableKind::Keyed, "划扣单号");
    let found = shop.accept(&["export2"], &[]);
    assert_eq!(found.as_object().unwrap().len(), 1, "{found}");
    let sources = found["consumption"]["sources"].as_array().unwrap();
    let keys = ["table", "time", "occurrence", "amount"].map(|key| sources[0][key].clone());
    assert_eq!(keys, ["export2", "划扣时间", "划扣单号", "划扣金额"]);
    assert_eq!(sources[0]["status"]["cancelled"], json!(["已撤销"]));
    assert_eq!(sources.len(), 1);
    assert_eq!(shop.accept(&["export2"], &[]), json!({}));
}

#[test]
fn a_gym_has_check_ins_classes_and_packs() {
    let classes = "member,booked_at,starts_at,outcome\na,2026-01-01,2026-01-05,Attended\n\
                   b,2026-01-01,2026-01-05,No-show\nb,2026-01-02,2026-01-09,Booked";
    let packs = "member,expires,pack_id,sessions_left,status\n\
                 a,2026-06-01,P1,3,Active\na,2026-01-01,P2,2,Expired";
    let mut shop = Shop::default()
        .with("gate", "member,entry_time,club\na,2026-01-05,North")
        .with("classes", classes)
        .with("pt_log", "member,day,pack_id\na,2026-01-05,P1")
        .with("packs", packs)
        .of_kind(TableKind::Keyed, "pack_id");
    let found = shop.accept(&[], &[]);
    assert_eq!(found["purchase"], Json::Null);
    assert_eq!(found["visit"]["sources"][0]["table"], "gate");
    let booking = &found["booking"]["sources"][0];
    assert_eq!(booking["time"], "starts_at");
    assert_eq!(booking["status"]["counted"], json!(["Attended", "No-show"]));
    assert_eq!(booking["properties"]["no_show"], "outcome = 'No-show'");
    let left = &found["remaining_sessions"]["aggregate"];
    assert!(left["where"].as_str().unwrap().contains("'Expired'"));
    assert!(left["where"].as_str().unwrap().contains(">= today()"));
    assert_eq!(found["consumption"]["sources"][0]["table"], "pt_log");
    let expiry = found["sessions_expiry"]["sql"].as_str().unwrap();
    assert!(expiry.contains("expires") && expiry.contains("'Expired'"));
}

#[test]
fn a_class_that_was_not_attended_is_a_no_show() {
    let rows = "member,starts_at,status\na,2026-01-05,Attended\nb,2026-01-05,Not attended";
    let found = Shop::default().with("bookings", rows).accept(&[], &[]);
    let no_show = &found["booking"]["sources"][0]["properties"]["no_show"];
    assert_eq!(no_show, "status = 'Not attended'");
}

#[test]
fn top_ups_of_a_later_table_count_instead_of_the_payments_from_them() {
    let sales = "customer,at,receipt_no,amount,payment_method\n\
                 a,2026-01-02,1,30,Store credit\nb,2026-01-02,2,40,Credit card";
    let mut shop = Shop::default().with("sales", sales);
    let found = shop.accept(&[], &[]);
    assert_eq!(found["purchase"]["sources"][0]["where"], Json::Null);
    let top_ups = "customer,at,bonus_amount,amount\na,2026-01-01,10,200";
    let found = shop.with("top_ups", top_ups).accept(&["top_ups"], &[]);
    let sources = &found["purchase"]["sources"];
    let filter = "payment_method IS NULL OR payment_method NOT IN ('Store credit')";
    assert_eq!(sources[0]["where"], filter);
    assert_eq!(sources[1]["amount"], "amount");
}

#[test]
fn a_method_that_only_people_with_top_ups_use_spends_them() {
    let mut till = "customer,at,type,amount,payment_method".to_owned();
    for n in 0..10 {
        till += &format!("\nm{n},2026-01-01,Top-up,200,Cash\nm{n},2026-01-02,Bath,30,Paw Bucks");
        till += &format!("\ng{n},2026-01-02,Bath,30,Swish");
    }
    let found = Shop::default().with("sales", &till).accept(&[], &[]);
    let filter = "payment_method IS NULL OR payment_method NOT IN ('Paw Bucks')";
    assert_eq!(found["purchase"]["sources"][0]["where"], filter);
}

#[test]
fn the_users_own_tag_is_marked_and_a_pets_birthday_is_not_the_owners() {
    let members = "id,joined,wallet_balance,points_balance,breed,dob\n\
                   a,2026-01-01,20,500,Pug,2026-01-01";
    let mut shop = Shop::default()
        .with("members", members)
        .of_kind(TableKind::Attributes, "");
    let own = json!({"tag": "credit", "source": "members.wallet_balance"});
    let Document::Tag(own) = parse_json_document(own, &shop.tables).unwrap() else {
        panic!("not a tag");
    };
    let found = shop.accept(&["members"], &[own]);
    assert_eq!(found["balance"]["tag"], "credit");
    assert_eq!(found["joined_on"]["source"], "members.joined");
    assert_eq!(found.as_object().unwrap().len(), 2, "{found}");
}
