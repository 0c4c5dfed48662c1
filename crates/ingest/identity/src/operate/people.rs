//! Manual merges and unmerges, and the lifting of separations.

use tagma_core::OneId;

use super::Error;
use crate::forest::{Evidence, ForestChange};
use crate::layer::{Layer, LayerBuilder};
use crate::map::IdentityMap;

/// A planned manual merge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Joined {
    /// The changes to the identity map.
    pub layer: Layer,
    /// The person who is merged away.
    pub loser: OneId,
    /// The person who remains: the one created first.
    pub survivor: OneId,
}

/// A planned unmerge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Parted {
    /// The changes to the identity map.
    pub layer: Layer,
    /// The alias that becomes a separate person again.
    pub loser: OneId,
    /// The OneID into which it was merged. The two are separated from now on.
    pub survivor: OneId,
    /// The person who currently has its rows: the root of `survivor`.
    pub person: OneId,
    /// Rows and identifiers with these origins go to the loser: its own OneID first, then all that
    /// were merged into it.
    pub origins: Vec<OneId>,
}

/// Plans a manual merge of the people to whom `a` and `b` resolve now. Identifier limits and the
/// maximum size of a merge are not checked.
///
/// # Errors
/// [`Error::UnknownPerson`], [`Error::SamePerson`], [`Error::Separated`].
pub fn merge(map: &IdentityMap, a: OneId, b: OneId) -> Result<Joined, Error> {
    let forest = map.forest();
    let age = |person: OneId| {
        let root = forest.root(person);
        let number = map.creation_order().number_of(root);
        number
            .filter(|_| !map.is_erased(root))
            .map(|number| (number, root))
            .ok_or(Error::UnknownPerson(person))
    };
    let (first, second) = (age(a)?, age(b)?);
    if first == second {
        return Err(Error::SamePerson(a, b));
    }
    if !separations(map, a, b).is_empty() {
        return Err(Error::Separated(a, b));
    }
    let ((_, survivor), (_, loser)) = (first.min(second), first.max(second));
    let mut layer = LayerBuilder::default();
    layer.change(ForestChange::Decided {
        loser,
        survivor,
        evidence: Evidence::default(),
    });
    Ok(Joined {
        layer: layer.finish()?,
        loser,
        survivor,
    })
}

/// Plans to undo the merge of `loser`, and to keep the two people separated until [`lift`].
///
/// Identifiers do not move in the map: those whose origin is in the loser's subtree resolve to the
/// loser again. All OneIDs that were merged into the loser stay with it.
///
/// # Errors
/// [`Error::UnknownPerson`]; [`Error::NotMerged`]; [`Error::Pending`] while rows are still being
/// moved, in which case the caller retries after the merge has landed.
pub fn unmerge(map: &IdentityMap, loser: OneId) -> Result<Parted, Error> {
    let forest = map.forest();
    if map.creation_order().number_of(loser).is_none() || map.is_erased(loser) {
        return Err(Error::UnknownPerson(loser));
    }
    let edge = forest.open_edge(loser).ok_or(Error::NotMerged(loser))?;
    let mut person = loser;
    while let Some(edge) = forest.open_edge(person) {
        if edge.landed.is_none() {
            return Err(Error::Pending {
                loser: edge.loser,
                survivor: edge.survivor,
            });
        }
        person = edge.survivor;
    }
    let survivor = edge.survivor;
    let mut layer = LayerBuilder::default();
    layer.change(ForestChange::Cut { loser });
    layer.change(ForestChange::Separated { loser, survivor });
    Ok(Parted {
        layer: layer.finish()?,
        loser,
        survivor,
        person,
        origins: forest.subtree(loser),
    })
}

/// Removes the separations between the people to whom `a` and `b` resolve, so rules may merge them.
///
/// # Errors
/// [`Error::NotSeparated`].
pub fn lift(map: &IdentityMap, a: OneId, b: OneId) -> Result<Layer, Error> {
    let between = separations(map, a, b);
    if between.is_empty() {
        return Err(Error::NotSeparated(a, b));
    }
    let mut layer = LayerBuilder::default();
    for (loser, survivor) in between {
        layer.change(ForestChange::Lifted { loser, survivor });
    }
    Ok(layer.finish()?)
}

/// The separations between the people to whom `a` and `b` resolve now.
fn separations(map: &IdentityMap, a: OneId, b: OneId) -> Vec<(OneId, OneId)> {
    let forest = map.forest();
    let (a, b) = (forest.root(a), forest.root(b));
    let between = |(loser, survivor): &(OneId, OneId)| {
        let pair = (forest.root(*loser), forest.root(*survivor));
        a != b && (pair == (a, b) || pair == (b, a))
    };
    forest.separations().filter(between).collect()
}
