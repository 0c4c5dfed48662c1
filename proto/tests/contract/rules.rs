//! The build rejects an RPC without a complete rule, and few RPCs are open to anyone.

use prost_reflect::{DescriptorPool, Value};
use prost_types::FileDescriptorSet;
use tagma_proto::pb::api::v1::Requirement::{Count, Nothing, Unspecified};
use tagma_proto::rpc::{Requirement, Rule};

use super::build_rules::{generate, option, rule_fields};
use super::descriptors::pool;

#[test]
fn an_rpc_without_a_rule_does_not_build() {
    generate(&pool()).expect("the protos have rules");
    // prost's types drop custom options.
    let file = pool().file_descriptor_protos().cloned().collect();
    let stripped = DescriptorPool::from_file_descriptor_set(FileDescriptorSet { file });
    let error = generate(&stripped.expect("descriptors")).expect_err("no rules");
    let expected = "/tagma.access.v1.AuthService/Login: option (api.v1.rule) must set `needs`";
    assert!(error.starts_with(expected), "{error}");
}

#[test]
fn an_incomplete_or_contradictory_rule_does_not_build() {
    let pool = pool();
    let login = pool.services().find_map(|service| service.methods().next());
    let valid = option(&pool, &login.expect("an RPC").options(), "rule");
    let valid = valid.as_message().expect("a rule");
    assert!(rule_fields(valid, false).is_ok() && rule_fields(valid, true).is_err());
    let list = |all: &[i32]| Value::List(all.iter().copied().map(Value::EnumNumber).collect());
    for (field, value, expected) in [
        ("needs", list(&[]), "must set `needs`"),
        ("needs", list(&[Unspecified as i32]), "must set `needs`"),
        ("needs", list(&[Count as i32, Nothing as i32]), "combine"),
        ("audit", Value::EnumNumber(0), "must set `audit`"),
        ("retry", Value::EnumNumber(0), "must set `retry`"),
    ] {
        let mut rule = valid.clone();
        rule.set_field_by_name(field, value);
        let error = rule_fields(&rule, false).expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn only_logins_callbacks_and_links_need_no_credentials() {
    let open = Rule::all().filter(|rule| rule.requirement == Requirement::Anyone);
    let expected = [
        "AuthService/Login",
        "SidebarService/GetSidebar",
        "SidebarService/LoginWithWecom",
        "CallbackService/Receive",
        "CallbackService/GetUnsubscription",
        "CallbackService/Unsubscribe",
        "LinkService/ResolveLink",
        "LinkService/RecordClick",
        "FlightService/Handshake",
    ];
    assert_eq!(Vec::from_iter(open.map(|rule| rule.action())), expected);
}
