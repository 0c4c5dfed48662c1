//! Log entries that change people or remove rows: merges, unmerges, undos, erasures and others.
//!
//! Like every [`super::Command`], they are replicated and stored: fields are added with a default,
//! and never renamed or reused.

use serde::{Deserialize, Serialize};

use super::{
    command::CreatedPeople,
    erasures::Erase,
    objects::{ObjectRef, SectionRef},
    replacement::Replacement,
    state::{ProducerId, ReresolvedPeople, SettledPeople},
    table_deletion::{DeleteTable, DropTable},
};
use crate::id::{LogIndex, OneId, PeopleList, ShardId};

/// An entry that changes identities, or moves or removes rows. It adds no source rows.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangePeople {
    /// The next sequence number of the chain.
    pub chain: u64,
    /// The journal object.
    pub object: ObjectRef,
    /// Nonce in the object's header.
    pub nonce: [u8; 16],
    /// The location of each shard's section in the object, sorted by shard.
    pub sections: Vec<(ShardId, SectionRef)>,
    /// The location of the identity layer in the object.
    pub identity: Option<SectionRef>,
    /// People whose merge this entry decides. A later entry moves their rows.
    pub decided: PeopleList,
    /// People whose rows this entry moves to their survivors. Their merges must be pending.
    pub landed: PeopleList,
    /// People who have too many rows for one entry, and of whose rows this entry moves a part.
    /// Their merges stay pending.
    #[serde(default)]
    pub portions: PeopleList,
    /// The index at which the moved rows were read. It must not precede an earlier move of them.
    #[serde(default)]
    pub read_at: LogIndex,
    /// People whose unmerge this entry completes by moving their rows back. It must be pending.
    #[serde(default)]
    pub returned: PeopleList,
    /// People to whom this entry moves back only some rows. Their unmerges stay pending.
    #[serde(default)]
    pub returned_in_part: PeopleList,
    /// The operation that the entry carries out; `None` if it only moves rows.
    #[serde(default)]
    pub operation: Option<PeopleOperation>,
    /// The people that the entry creates, sorted by shard.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub created: Vec<CreatedPeople>,
}

impl ChangePeople {
    /// An entry with sequence number `chain` that has no sections and affects no people yet.
    pub fn new(chain: u64, object: ObjectRef, nonce: [u8; 16]) -> Self {
        Self {
            chain,
            object,
            nonce,
            sections: Vec::new(),
            identity: None,
            decided: PeopleList::default(),
            landed: PeopleList::default(),
            portions: PeopleList::default(),
            read_at: LogIndex::ZERO,
            returned: PeopleList::default(),
            returned_in_part: PeopleList::default(),
            operation: None,
            created: Vec::new(),
        }
    }

    /// Whether the entry moves rows from one person to another.
    pub fn moves_rows(&self) -> bool {
        let moving = [
            &self.landed,
            &self.portions,
            &self.returned,
            &self.returned_in_part,
        ];
        moving.into_iter().any(|people| !people.is_empty())
    }

    /// Whether the entry moves rows back after an unmerge.
    pub fn returns_rows(&self) -> bool {
        let returning = [&self.returned, &self.returned_in_part];
        returning.into_iter().any(|people| !people.is_empty())
    }
}

/// An operation that changes identities or removes rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeopleOperation {
    /// Merges two people. The loser is also listed in [`ChangePeople::decided`].
    Merge {
        /// The person who is merged away.
        loser: OneId,
        /// The person who remains.
        survivor: OneId,
    },
    /// Undoes a merge: the loser is a separate person again, and its rows will be moved back.
    Unmerge {
        /// The person who is restored.
        loser: OneId,
        /// The person who currently has the loser's rows.
        holder: OneId,
        /// The restored person's OneIDs. Rows that were first written under them move back.
        origins: PeopleList,
    },
    /// Lifts the separation of two people, so that they may be merged again.
    Lift {
        /// One of the two people.
        first: OneId,
        /// The other person.
        second: OneId,
    },
    /// Detaches an identifier from its person.
    Unbind {
        /// The person who had the identifier.
        person: OneId,
    },
    /// Releases an identifier from quarantine.
    Release,
    /// Undoes a load: from this entry on, its rows belong to no person.
    Retract {
        /// The load.
        load: ProducerId,
    },
    /// Starts the deletion of a table: removes its definition and hides its rows.
    DeleteTable(Box<DeleteTable>),
    /// Finishes the deletion of a table after the identity repair, and removes its rows.
    DropTable(DropTable),
    /// A table moves to the trash.
    TrashTable(Box<DeleteTable>),
    /// Restores a table from the trash. The name is the internal one that it has there.
    RestoreTable(crate::schema::Name),
    /// The contents of a table are replaced.
    Replace(Box<Replacement>),
    /// Some loads replace a part of a table.
    Cover {
        /// The table.
        table: crate::schema::Name,
        /// The loads, and what they cover.
        coverage: Box<super::Coverage>,
    },
    /// Repairs the identities of some people as if an undone load had never happened.
    Settle {
        /// The load, whose undo must be pending.
        load: ProducerId,
        /// The effect on people.
        people: SettledPeople,
    },
    /// Re-resolves some people as if the current identity rules had always applied.
    #[serde(rename = "Replay")]
    Reresolve {
        /// The index of the entry that began the re-resolution, which must still be running.
        begun: LogIndex,
        /// The effect on people.
        people: ReresolvedPeople,
    },
    /// People are erased. Their OneIDs and identifiers are in the entry's identity layer.
    Erase(Erase),
    /// Ends the suppression of identifiers of erased people, so that they are accepted again.
    LiftSuppression,
}
