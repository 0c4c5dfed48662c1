//! Changes of who is who, as the log carries them.
//!
//! Replicated and stored, as all of a [`super::Command`]: fields are added with a default, never
//! renamed or re-used.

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

/// Rows move between people, or become nobody's; none is new but those that tell of it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangePeople {
    /// Next number of the chain.
    pub chain: u64,
    /// The journal object.
    pub object: ObjectRef,
    /// Nonce in the object's header.
    pub nonce: [u8; 16],
    /// Where each shard's part lies, ascending by shard.
    pub sections: Vec<(ShardId, SectionRef)>,
    /// Where the identity layer lies.
    pub identity: Option<SectionRef>,
    /// People whose merge is decided here and lands later.
    pub decided: PeopleList,
    /// People whose rows move to their survivors here; their merges must be pending.
    pub landed: PeopleList,
    /// People some of whose rows move here, since all together are too many for one entry: their
    /// merges stay pending.
    #[serde(default)]
    pub portions: PeopleList,
    /// Index at which the rows were read: not before a portion of them moved.
    #[serde(default)]
    pub read_at: LogIndex,
    /// People whose earlier rows all come back to them here; their unmerges must be pending.
    #[serde(default)]
    pub returned: PeopleList,
    /// People some of whose earlier rows come back here: their unmerges stay pending.
    #[serde(default)]
    pub returned_in_part: PeopleList,
    /// What an operator asked for; `None`: rows move, and nothing is decided.
    #[serde(default)]
    pub operation: Option<PeopleOperation>,
    /// People created, ascending by shard.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub created: Vec<CreatedPeople>,
}

impl ChangePeople {
    /// The entry of an object without parts, as number `chain` of the chain; about nobody yet.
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

    /// Whether rows go from one person to another.
    pub fn moves_rows(&self) -> bool {
        let moving = [
            &self.landed,
            &self.portions,
            &self.returned,
            &self.returned_in_part,
        ];
        moving.into_iter().any(|people| !people.is_empty())
    }

    /// Whether rows come back of an unmerge.
    pub fn returns_rows(&self) -> bool {
        let returning = [&self.returned, &self.returned_in_part];
        returning.into_iter().any(|people| !people.is_empty())
    }
}

/// What an operator changes about people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeopleOperation {
    /// Two people become one; who is merged away stands in [`ChangePeople::decided`] too.
    Merge {
        /// Who is merged away.
        loser: OneId,
        /// Who stays.
        survivor: OneId,
    },
    /// A merge is undone: the loser is alive again, and its rows are to come back.
    Unmerge {
        /// Who is a person of its own again.
        loser: OneId,
        /// Who has its rows.
        holder: OneId,
        /// Rows that came in under these are the loser's.
        origins: PeopleList,
    },
    /// Two people may be joined again.
    Lift {
        /// One of them.
        first: OneId,
        /// The other one.
        second: OneId,
    },
    /// An identifier is nobody's.
    Unbind {
        /// Whose it was.
        person: OneId,
    },
    /// An identifier is no longer in quarantine.
    Release,
    /// A load is undone: its rows are nobody's from here on.
    Retract {
        /// The load.
        load: ProducerId,
    },
    /// A table is deleted: its rows no longer count.
    DeleteTable(Box<DeleteTable>),
    /// Identities are repaired after a table was deleted, and its rows are removed.
    DropTable(DropTable),
    /// A table moves to the trash.
    TrashTable(Box<DeleteTable>),
    /// The table with this stored name leaves the trash.
    RestoreTable(crate::schema::Name),
    /// The contents of a table are replaced.
    Replace(Box<Replacement>),
    /// Some people are as if an undone load had never been.
    Settle {
        /// The load; its undoing must be pending.
        load: ProducerId,
        /// What that changes.
        people: SettledPeople,
    },
    /// Some people are as if the rules of now had always held.
    #[serde(rename = "Replay")]
    Reresolve {
        /// Index of the entry that began it; it must not be finished.
        begun: LogIndex,
        /// What that changes.
        people: ReresolvedPeople,
    },
    /// People are erased. Their OneIDs and identifiers are in the entry's identity layer.
    Erase(Erase),
    /// The suppression of some identifiers ends.
    LiftSuppression,
}
