//! Standing still: people are looked at while nothing about anybody can change.
//!
//! What an undone load leaves of people, and what other rules make of them, depends on every row
//! that they have, and rows of others arrive all the while. The sequencer brings everything that is
//! under way to its end, gives out the index, and takes nothing else of the chain until it is
//! answered, or [`STILL_MAX`] is over.

use std::time::Duration;

use tagma_core::{ErrorKind, LogIndex};
use tagma_identity::IdentityMap;
use tokio::sync::oneshot;

use super::{
    lead::{Lead, not_committed},
    people_rows::Ground,
    remembered::{Remembered, ReresolveGround},
    reresolving::build_reresolution,
    settling::{Touched, build_settling},
    waiting::{LandingReply, Waiting},
};
use crate::error::{Error, Result};

/// Longest time for which writes wait for somebody who looks at people.
const STILL_MAX: Duration = Duration::from_secs(10);

/// Where the sequencer says that it stands still.
pub(super) type StillReply = oneshot::Sender<Result<Still>>;

/// The sequencer stands still until this is used or dropped.
#[derive(Debug)]
pub(crate) struct Still {
    /// Everything of the chain is applied up to here, and nothing is under way.
    pub(crate) index: LogIndex,
    answer: oneshot::Sender<(Box<Looked>, LandingReply)>,
}

/// People who were looked at, and why.
#[derive(Debug)]
pub(crate) enum Looked {
    /// A load was undone that they had rows of.
    Undone(Touched),
    /// They are resolved anew.
    Anew(Remembered),
}

impl Still {
    /// Puts people right who were looked at; answers with an index at which they are.
    ///
    /// # Errors
    /// Unavailable where the sequencer has gone on; those of the entry.
    pub(crate) async fn settle(self, looked: Looked) -> Result<LogIndex> {
        let (reply, settled) = oneshot::channel();
        let gone_on = || {
            let message = "people were looked at for too long: they are looked at again";
            Error::new(ErrorKind::Unavailable, message)
        };
        let sent = self.answer.send((Box::new(looked), reply));
        sent.map_err(|_| gone_on())?;
        settled.await.map_err(|_| gone_on())?
    }
}

impl Lead<'_> {
    /// Lets somebody look at people, and settles them.
    ///
    /// # Errors
    /// What ends this stretch of leading.
    pub(super) async fn stand_still(&mut self, reply: StillReply) -> Result<()> {
        if let Err(error) = self.drain().await {
            let _ = reply.send(Err(not_committed(&error)));
            return Err(error);
        }
        let (answer, looked) = oneshot::channel();
        let index = self.sequencer.raft.catalog().applied;
        if reply.send(Ok(Still { index, answer })).is_err() {
            return Ok(());
        }
        let (mut leadership, term) = (self.sequencer.raft.leadership(), self.term);
        let looked = tokio::select! {
            looked = looked => looked,
            // Whoever leads next knows nothing of it.
            _ = leadership.wait_for(|now| !now.is_leader || now.term != term) => return Ok(()),
            () = tokio::time::sleep(STILL_MAX) => return Ok(()),
        };
        let Ok((looked, reply)) = looked else {
            return Ok(());
        };
        let catalog = self.sequencer.raft.catalog();
        let directory = self.sequencer.directory.clone();
        let build = move |map: &IdentityMap, place| match *looked {
            Looked::Undone(touched) => {
                build_settling(&touched, &Ground::new(&catalog, &directory), map, place)
            }
            Looked::Anew(remembered) => build_reresolution(
                &remembered,
                &ReresolveGround::new(&catalog, &directory)?,
                map,
                place,
            ),
        };
        self.stage_people(build, Waiting::Landing(reply)).await
    }
}
