//! Tests of the resolver: examples, and long random histories compared with a simple oracle.

mod examples;
mod oracle;
mod order;
mod random;
mod rules;
mod sharing;
mod world;

use std::sync::Arc;

use tagma_core::OneId;
use tagma_core::schema::{IdentifierType, LimitWindow, Name, Normalizer, PersonLimit};

use super::*;
use crate::key::KeyFingerprint;
use crate::map::IdentityMap;
use crate::testing::key;

/// Type number and value.
type Id = (u16, u32);

/// Value `value` of a type whose priority is its number.
fn identifier((type_number, value): Id) -> RecordIdentifier {
    RecordIdentifier {
        type_number,
        priority: type_number,
        hash: key().hash(type_number, &value.to_le_bytes()),
    }
}

fn records(of: &[&[Id]]) -> Records {
    let mut records = Records::new();
    for record in of {
        records.push(record.iter().map(|id| identifier(*id)));
    }
    records
}

pub(super) fn empty() -> IdentityMap {
    IdentityMap::empty(KeyFingerprint([0; 16]))
}

pub(super) fn person(shard: i64, ordinal: i64) -> OneId {
    OneId::from_i64((shard << 32) | ordinal).expect("a OneID")
}

/// A type without limits.
fn declared(number: u16) -> IdentifierType {
    IdentifierType {
        priority: number,
        ..IdentifierType::new(
            number,
            Name::new(&format!("type{number}")).expect("a name"),
            Normalizer::Trim,
        )
    }
}

fn limited(number: u16, per_person: u32, window: LimitWindow) -> IdentifierType {
    IdentifierType {
        limit: Some(PersonLimit { per_person, window }),
        ..declared(number)
    }
}

/// Resolves the records `of` as one batch on one shard, and commits its layer to `map`.
pub(super) fn resolve(map: &mut IdentityMap, rules: &Rules, day: i32, of: &[&[Id]]) -> Resolved {
    let mut placement = map.placement(1).expect("a placement");
    let resolved = Resolver::new()
        .resolve(map, &mut placement, rules, day, &records(of))
        .expect("resolves");
    map.stage(Arc::new(resolved.layer.clone()), day)
        .expect("follows");
    map.commit(map.index().next(), day).expect("commits");
    resolved
}

/// The person of an identifier, as its ordinal on one shard.
fn who(map: &IdentityMap, id: Id) -> Option<u32> {
    let origin = map.lookup(identifier(id).hash).expect("readable");
    origin.map(|origin| map.forest().root(origin.oneid).ordinal())
}
