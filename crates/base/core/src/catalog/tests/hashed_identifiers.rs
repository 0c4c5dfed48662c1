//! Hashed forms of identifier types: their documents, checks and inherited rules.

use super::*;
use crate::document::{Document, parse_documents};

const PHONE: &str = "{identifier: phone, normalize: phone, region: CN, priority: 3}";
const FORM: &str = "{identifier: md, normalize: md5, hash_of: phone, spelling: national}";

fn define(log: &mut Log, documents: &[&str]) -> Outcome {
    let parsed = parse_documents(&documents.join("\n---\n"), "test.yaml").expect("valid");
    let types = parsed.into_iter().map(|document| match document {
        Document::Identifier(spec) => {
            let printed = parse_documents(&spec.to_string(), "printed.yaml").expect("valid");
            std::assert_matches!(&printed[..], [Document::Identifier(same)] if *same == spec);
            spec.into_type(0, 2)
        }
        _ => panic!("not an identifier type"),
    });
    let documents = ApplyDocuments {
        identifiers: types.collect(),
        ..ApplyDocuments::default()
    };
    log.define(documents)
}

#[test]
fn a_form_follows_the_rules_of_its_plain_type() {
    let mut log = Log::new();
    assert!(!define(&mut log, &[FORM, PHONE]).is_refusal());
    assert_eq!(log.catalog.identifiers["md"].priority, 3);
    assert_eq!(log.catalog.reresolution, None, "there are no people");
    let defined = log.catalog.defined;
    assert!(!define(&mut log, &[FORM, PHONE]).is_refusal());
    assert_eq!(log.catalog.defined, defined);
    assert!(!define(&mut log, &[&PHONE.replace("priority: 3", "unique: true")]).is_refusal());
    let form = &log.catalog.identifiers["md"];
    assert_eq!((form.priority, form.unique), (1, true));
}

#[test]
fn a_new_form_starts_one_reresolution_and_is_then_fixed() {
    let mut log = Log::new();
    log.catalog.people.created = 1;
    assert!(!define(&mut log, &[PHONE, "{identifier: md, normalize: lower}"]).is_refusal());
    assert!(!define(&mut log, &[FORM]).is_refusal());
    let begun = log.catalog.running_reresolution().expect("started").begun;
    assert_eq!(begun, LogIndex(log.index));
    assert!(!define(&mut log, &[FORM]).is_refusal());
    let second = "{identifier: sha, normalize: sha256, hash_of: phone, spelling: e164}";
    assert_eq!(refusal(define(&mut log, &[second])), ErrorKind::Unavailable);
    for changed in [
        "{identifier: md, normalize: md5}",
        &FORM.replace("national", "e164"),
        &FORM.replace("md5", "sha256"),
    ] {
        assert_eq!(refusal(define(&mut log, &[changed])), ErrorKind::Conflict);
    }
}

#[test]
fn a_form_must_fit_its_plain_type() {
    let mut log = Log::new();
    let others = [
        "{identifier: mail}",
        "{identifier: abroad, normalize: phone}",
    ];
    assert!(!define(&mut log, &[PHONE, FORM, others[0], others[1]]).is_refusal());
    for keys in [
        "hash_of: unknown",
        "hash_of: md",
        "hash_of: x",
        "hash_of: phone",
        "hash_of: phone, spelling: national",
        "hash_of: mail, spelling: e164",
        "hash_of: abroad, spelling: national",
    ] {
        let document = format!("{{identifier: x, normalize: md5, {keys}}}");
        assert_eq!(refusal(define(&mut log, &[&document])), ErrorKind::Invalid);
    }
    for (keys, expected) in [
        ("hash_of: phone", "applies only to digests"),
        ("normalize: md5, spelling: e164", "requires `hash_of`"),
        ("normalize: md5, hash_of: mail, unique: true", "combined"),
    ] {
        let error = parse_documents(&format!("{{identifier: x, {keys}}}"), "test.yaml");
        let error = error.map(drop).expect_err("invalid").to_string();
        assert!(error.contains(expected), "{error}");
    }
}
