//! Objects that share a file with their writer.

use std::fs;
use std::os::unix::fs::MetadataExt;

use super::{Created, Store};
use crate::error::Error;
use crate::object::{Nonce, ObjectKind};
use crate::record::encode_single;

#[tokio::test]
async fn an_object_is_linked_only_to_a_file_with_the_same_bytes() {
    let directory = tempfile::tempdir().expect("a directory");
    let store = Store::open_local(&directory.path().join("store")).expect("a store");
    let nonce = Nonce::random();
    let object = encode_single(ObjectKind::IdentityMap, nonce, b"content");
    let [same, damaged, missing] =
        ["same", "damaged", "missing"].map(|name| directory.path().join(name));
    fs::write(&same, &object).expect("written");
    let mut flipped = object.to_vec();
    flipped[20] ^= 1;
    fs::write(&damaged, flipped).expect("written");

    for (key, file, names) in [
        ("a/1", &same, 2),
        ("a/2", &damaged, 1),
        ("a/3", &missing, 1),
    ] {
        for expected in [Created::Now, Created::Before] {
            let created = store.create_linked(key, object.clone(), nonce, file).await;
            assert_eq!(created.expect("created"), expected, "{key}");
        }
        assert_eq!(store.read(key).await.expect("read"), object, "{key}");
        let stored = fs::metadata(directory.path().join("store").join(key));
        assert_eq!(stored.expect("a file").nlink(), names, "{key}");
    }

    let other = Nonce::random();
    let foreign = encode_single(ObjectKind::IdentityMap, other, b"other");
    store.create("a/4", foreign, other).await.expect("created");
    let created = store.create_linked("a/4", object.clone(), nonce, &same);
    std::assert_matches!(created.await, Err(Error::Exists { .. }));

    // A repair replaces the object, and does not write to the shared file.
    let repaired = store.write_file("a/1", "repaired".into()).await;
    repaired.expect("written");
    assert_eq!(fs::read(&same).expect("read"), object.to_vec());
}
