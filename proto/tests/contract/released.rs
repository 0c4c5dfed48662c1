//! The release that must not break: `proto/released.binpb`.
//!
//! `cargo xtask proto --update` rewrites it, as a step of a release. It is replaced only after the
//! check has passed, so it includes every earlier release, except for the listed removals.

use prost::Message;
use prost_types::FileDescriptorSet;

use super::breaking::broken;
use super::descriptors::{current, without_comments};
use super::removals::{removals, unlisted};

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/released.binpb");

/// Set by `cargo xtask proto --update`.
const UPDATE: &str = "TAGMA_PROTO_UPDATE";

#[test]
fn what_was_released_is_still_there() {
    let bytes = std::fs::read(PATH).expect("proto/released.binpb");
    let mut released = FileDescriptorSet::decode(bytes.as_slice()).expect("a descriptor set");
    released.file.retain(|one| one.name().starts_with("tagma/"));
    assert!(!released.file.is_empty());
    let broken = unlisted("proto", broken(&released, &current()), &removals());
    assert!(
        broken.is_empty(),
        "clients of the last release break:\n{}",
        broken.join("\n")
    );
    if std::env::var_os(UPDATE).is_some() {
        let bytes = without_comments().encode_to_vec();
        std::fs::write(PATH, bytes).expect("released.binpb is written");
    }
}
