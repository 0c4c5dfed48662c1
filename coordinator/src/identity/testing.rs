//! Shared fixtures for tests of the identity map: one person, and maps that contain that person.

use std::sync::Arc;

use tagma_core::{LogIndex, OneId};
use tagma_identity::{HashKey, IdentifierHash, Layer, LayerBuilder, NewIdentifier};

use super::Directory;

/// The hash key of all test maps.
pub(super) fn key() -> HashKey {
    HashKey::from_bytes(&[5; 32]).expect("a key")
}

/// The hash of a one-byte identifier of type 1.
pub(super) fn hash(value: u8) -> IdentifierHash {
    key().hash(1, &[value])
}

/// A layer that creates the first person, with the identifier `hash(7)`.
pub(super) fn layer() -> Layer {
    let person = OneId::try_from(1_i64 << 32).expect("a OneID");
    let mut layer = LayerBuilder::new(2, 0);
    layer.create(person);
    layer.attach(NewIdentifier {
        hash: hash(7),
        origin: person,
        type_number: 1,
    });
    layer.finish().expect("a layer")
}

/// The map of a node that has applied all entries up to `index`, the last of which is [`layer`].
pub(super) fn follower(index: LogIndex) -> Arc<Directory> {
    let directory = Directory::new(key(), None);
    let pushed = directory.push(index, Arc::new(layer()), 0);
    pushed.expect("it follows");
    directory.advance(index).expect("it follows");
    Arc::new(directory)
}
