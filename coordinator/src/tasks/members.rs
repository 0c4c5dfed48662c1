//! Reconciles Raft's membership with the catalog. The leader adds, promotes and removes
//! coordinators one step at a time, and raises the feature level once all nodes support a newer
//! one. It also removes the coordinators and drained workers that are outside the declared size.
//!
//! Makes no decisions itself: `core::catalog::Membership` determines the next step.

use std::time::Duration;

use tagma_core::catalog::{
    Catalog, Command, MIN_SERVING_LEVEL, MemberStep, Membership, is_level_of_earlier_release,
};
use tokio::time::sleep;
use tracing::info;

use super::runner::Job;
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    raft::MemberState,
    service::{ClusterService, Context, hand_over},
};

/// Interval between checks for the next step.
const TICK: Duration = Duration::from_millis(200);

/// Time that a new leader gives the other coordinators to report their state.
const GRACE: Duration = Duration::from_secs(1);

/// Time for which a removed surplus coordinator still gets the log and the workers' heartbeats, so
/// that it learns of its removal and finishes its requests.
const REMOVAL_DELAY: Duration = Duration::from_secs(1);

#[tagma_macros::boxed]
pub(super) async fn run(job: &Job) {
    if job.context.raft.members().len() > 1 {
        sleep(GRACE).await;
    }
    loop {
        job.pass(TICK, Box::pin(step(&job.context))).await;
    }
}

/// Performs the next step, if there is one.
async fn step(context: &Context) -> Result<()> {
    let (catalog, members) = (context.catalog(), context.raft.members());
    let level_max = if context.raft.is_level_held() {
        catalog.level
    } else {
        next_level_max(&catalog).min(context.served.worker_level(&catalog))
    };
    match next_entry(&catalog, &members, level_max) {
        Some(Command::RaiseLevel { level }) => {
            return ClusterService::new(context.clone())
                .raise_level(level)
                .await;
        }
        Some(command) => return take(context, command).await,
        None => {}
    }
    // A removed leader keeps leading until there is another voter, and then hands over to it.
    let own = catalog.coordinators.get(&context.node);
    if own.is_some_and(|own| own.removed) && context.raft.successor().is_some() {
        hand_over(context).await;
        return Ok(());
    }
    let membership = context.raft.membership();
    let Some(step) = membership.next_step(&catalog.coordinators) else {
        return remove_surplus(context, &catalog, &membership).await;
    };
    let told = format!("{step:?}");
    let changed = match step {
        MemberStep::Add { node, address } => context.raft.add_learner(node, address).await,
        MemberStep::Vote(voters) => context.raft.set_voters(voters).await,
        MemberStep::Forget(nodes) => context.raft.forget_learners(nodes).await,
        MemberStep::Retire(node) => {
            return take(context, Command::RemoveCoordinator { node }).await;
        }
    };
    changed.map_err(|error| Error::wrap(error.kind(), &error))?;
    info!(step = told, "coordinator membership changed");
    Ok(())
}

/// Removes one worker or coordinator beyond the cluster's declared size, if one can go now.
async fn remove_surplus(
    context: &Context,
    catalog: &Catalog,
    membership: &Membership,
) -> Result<()> {
    if let Some(worker) = catalog.next_surplus_worker() {
        propose_accepted(&context.raft, Command::RemoveWorker { worker }, None).await?;
        info!(%worker, "removed a surplus worker");
        return Ok(());
    }
    match catalog.next_surplus_coordinator(membership, context.node) {
        // The next leader removes this node.
        Some(node) if node == context.node => hand_over(context).await,
        Some(node) => {
            take(context, Command::RemoveCoordinator { node }).await?;
            sleep(REMOVAL_DELAY).await;
        }
        None => {}
    }
    Ok(())
}

async fn take(context: &Context, command: Command) -> Result<()> {
    let told = format!("{command:?}");
    propose_accepted(&context.raft, command, None).await?;
    info!(
        entry = told,
        "committed a coordinator update to the catalog"
    );
    Ok(())
}

/// The highest level to which the log may rise in one step. The log of an earlier release stops at
/// [`MIN_SERVING_LEVEL`], where an operator can hold it, and where the jobs that review the upgrade
/// start. A new cluster skips that level.
fn next_level_max(catalog: &Catalog) -> u32 {
    let is_new = catalog.tables.is_empty() && !is_level_of_earlier_release(catalog.level);
    if is_new || catalog.level >= MIN_SERVING_LEVEL {
        u32::MAX
    } else {
        MIN_SERVING_LEVEL
    }
}

/// The next command that records what members have reported: first the feature level that all of
/// them support, up to `level_max`, and then the incarnation of each one's data directory.
fn next_entry(catalog: &Catalog, members: &[MemberState], level_max: u32) -> Option<Command> {
    let levels = members.iter().map(|member| {
        // A member that has not reported may run an older version.
        member.introduction.map_or(0, |told| told.feature_level)
    });
    let level = levels.min().map(|level| level.min(level_max));
    if let Some(level) = level.filter(|level| *level > catalog.level) {
        return Some(Command::RaiseLevel { level });
    }
    let told = members.iter().filter_map(|member| {
        let incarnation = member.introduction?.incarnation;
        let is_new = incarnation > 0 && !catalog.coordinators.contains_key(&member.node);
        is_new.then_some((member, incarnation))
    });
    let mut told = told.filter(|_| catalog.level > 0);
    let (member, incarnation) = told.next()?;
    Some(Command::SeatCoordinator {
        node: member.node,
        address: member.address.clone(),
        incarnation,
    })
}

#[cfg(test)]
mod tests {
    use tagma_core::catalog::Coordinator;

    use super::*;
    use crate::{raft::Introduction, testing::Alone};

    /// Members with their reported (feature level, incarnation); `None`: not reported.
    fn members(told: &[Option<(u32, u64)>]) -> Vec<MemberState> {
        let members = (1..).zip(told).map(|(node, told)| MemberState {
            node,
            address: format!("http://{node}"),
            votes: true,
            last: None,
            silence: None,
            introduction: told.map(|(feature_level, incarnation)| Introduction {
                feature_level,
                incarnation,
                ..Introduction::default()
            }),
        });
        members.collect()
    }

    #[test]
    fn the_level_is_raised_once_all_know_a_newer_one() {
        let mut catalog = Catalog::default();
        let raise = |level| Some(Command::RaiseLevel { level });
        let older = members(&[Some((1, 0)), Some((0, 0))]);
        assert_eq!(next_entry(&catalog, &older, 3), None);
        let silent = members(&[Some((1, 0)), None]);
        assert_eq!(
            next_entry(&catalog, &silent, 3),
            None,
            "it may be an old one"
        );
        let all = members(&[Some((1, 0)), Some((1, 0))]);
        assert_eq!(next_entry(&catalog, &all, 3), raise(1));
        catalog.level = 1;
        let newer = members(&[Some((3, 0)), Some((2, 0))]);
        assert_eq!(next_entry(&catalog, &newer, 3), raise(2));
        let newest = members(&[Some((4, 0)), Some((4, 0))]);
        assert_eq!(
            next_entry(&catalog, &newest, 3),
            raise(3),
            "a worker is older"
        );
        assert_eq!(next_entry(&catalog, &newest, 4), raise(4));
    }

    #[test]
    fn only_the_log_of_an_earlier_release_stops_at_the_serving_level() {
        let stops = |level, has_table| {
            let mut catalog = Catalog {
                level,
                ..Catalog::default()
            };
            if has_table {
                let name = Alone::name("orders");
                catalog.tables.insert(name, Default::default());
            }
            next_level_max(&catalog) == MIN_SERVING_LEVEL
        };
        assert!(!stops(0, false) && !stops(3, false), "a new cluster");
        assert!(stops(0, true) && stops(3, true) && stops(7, false));
        assert!(!stops(MIN_SERVING_LEVEL, true));
    }

    #[test]
    fn each_folder_is_written_down_once() {
        let mut catalog = Catalog {
            level: 1,
            ..Catalog::default()
        };
        let told = members(&[Some((1, 11)), Some((1, 12))]);
        for (node, incarnation) in [(1, 11), (2, 12)] {
            let seat = Command::SeatCoordinator {
                node,
                address: format!("http://{node}"),
                incarnation,
            };
            assert_eq!(next_entry(&catalog, &told, 3), Some(seat));
            catalog.coordinators.insert(node, Coordinator::default());
        }
        assert_eq!(next_entry(&catalog, &told, 3), None);
    }
}
