//! The declared size: which nodes are surplus, in which order they are removed, and how pods
//! rejoin.

use super::{arrival_times::entry_at, *};

fn declare(coordinators: Option<u32>, workers: Option<u32>) -> Command {
    Command::Scale(ScalingChange::DeclareSize(ClusterSize {
        coordinators,
        workers,
    }))
}

fn admit(node: u64, ordinal: u32, predecessors: &[u64]) -> Command {
    Command::Scale(ScalingChange::AdmitCoordinator(AdmitCoordinator {
        node,
        ordinal,
        address: format!("pod-{ordinal}"),
        incarnation: 100 + node,
        predecessors: predecessors.to_vec(),
    }))
}

fn readmit(name: &str) -> Command {
    Command::Scale(ScalingChange::ReadmitWorker(Worker {
        name: name.to_owned(),
        address: "x".to_owned(),
        zone: String::new(),
        capacity: 1,
        state: WorkerState::Member,
    }))
}

/// A log with the coordinators 1 to `count`, whose pod ordinals start at 0.
fn with_coordinators(count: u32) -> Log {
    let mut log = Log::new();
    for ordinal in 0..count {
        let node = u64::from(ordinal) + 1;
        let admitted = log.apply(admit(node, ordinal, &[]));
        assert_eq!(admitted, Outcome::Coordinator(node));
    }
    log
}

fn voters(nodes: &[u64], unreachable: &[u64]) -> Membership {
    let members = nodes.iter().map(|node| Member {
        node: *node,
        votes: true,
        alive: !unreachable.contains(node),
        caught_up: true,
    });
    Membership {
        members: members.collect(),
        is_joint: false,
    }
}

#[test]
fn only_pod_names_have_an_ordinal() {
    assert_eq!(pod_ordinal("tagma-worker-12"), Some(12));
    assert_eq!(pod_ordinal("w-0"), Some(0));
    for name in ["", "w1", "7", "-7", "w-", "w-+7", "w-x", "w-99999999999"] {
        assert_eq!(pod_ordinal(name), None, "{name}");
    }
}

#[test]
fn a_declaration_keeps_the_number_that_it_omits() {
    let mut log = Log::new();
    log.apply(declare(Some(3), Some(2)));
    log.apply(declare(None, Some(4)));
    let size = log.catalog.size;
    assert_eq!((size.coordinators, size.workers), (Some(3), Some(4)));
    let zero = log.apply(declare(Some(0), None));
    assert_eq!(refusal(zero), ErrorKind::Invalid);
    assert_eq!(log.catalog.size, size);
    assert!(log.catalog.restored("other").size.is_undeclared());
}

#[test]
fn surplus_workers_drain_until_the_size_is_raised_again() {
    let mut log = Log::new();
    for name in ["w-0", "w-1", "w-2", "other"] {
        log.apply(register(name, "", 1));
    }
    let drain = |worker, draining| Command::DrainWorker {
        worker: NodeId(worker),
        draining,
    };
    let draining = |log: &Log| -> Vec<String> {
        let workers = log.catalog.workers.values();
        let draining = workers.filter(|worker| worker.state == WorkerState::Draining);
        draining.map(|worker| worker.name.clone()).collect()
    };
    log.apply(drain(1, true));
    log.apply(declare(None, Some(1)));
    assert_eq!(draining(&log), ["w-0", "w-1", "w-2"]);
    assert_eq!(refusal(log.apply(drain(2, false))), ErrorKind::Conflict);
    let restarted = log.apply(register("w-2", "", 1));
    assert_eq!(restarted, Outcome::Worker(NodeId(3)));
    log.apply(declare(None, Some(2)));
    assert_eq!(draining(&log), ["w-0", "w-2"]);
}

#[test]
fn a_removed_worker_name_gets_a_new_id_only_within_the_size() {
    let mut log = Log::new();
    log.apply(register("w-0", "", 1));
    log.apply(register("w-1", "", 1));
    let place = |log: &mut Log, owner| {
        let placement = ShardPlacement {
            shard: shard(1),
            owner: NodeId(owner),
            replicas: Vec::new(),
            seen: log.catalog.shards[&shard(1)].since,
        };
        let placements = vec![placement];
        log.apply(Command::PlaceShards { placements });
    };
    place(&mut log, 2);
    log.apply(declare(None, Some(1)));
    assert_eq!(log.catalog.next_surplus_worker(), None, "it holds a shard");
    place(&mut log, 1);
    assert_eq!(log.catalog.next_surplus_worker(), Some(NodeId(2)));
    log.apply(Command::RemoveWorker { worker: NodeId(2) });
    assert_eq!(log.catalog.next_surplus_worker(), None);
    for surplus in [readmit("w-1"), register("w-5", "", 1)] {
        assert_eq!(refusal(log.apply(surplus)), ErrorKind::Invalid);
    }

    log.apply(declare(None, Some(2)));
    let without_auto_join = log.apply(register("w-1", "", 1));
    assert_eq!(refusal(without_auto_join), ErrorKind::Invalid);
    for command in [readmit("w-1"), readmit("w-1"), register("w-1", "", 1)] {
        assert_eq!(log.apply(command), Outcome::Worker(NodeId(3)));
    }
    place(&mut log, 2);
    let owner = log.catalog.shards[&shard(1)].owner;
    assert_eq!(owner, Some(NodeId(1)), "the removed ID gets no shard");
}

#[test]
fn a_pod_is_admitted_only_with_a_new_id_and_within_the_size() {
    let mut log = with_coordinators(3);
    log.apply(Command::RemoveCoordinator { node: 3 });
    assert_eq!(refusal(log.apply(admit(3, 2, &[]))), ErrorKind::Conflict);
    log.apply(declare(Some(2), None));
    assert_eq!(refusal(log.apply(admit(4, 2, &[]))), ErrorKind::Conflict);
    log.apply(declare(Some(3), None));
    assert_eq!(log.apply(admit(4, 2, &[])), Outcome::Coordinator(4));
    assert!(log.catalog.coordinators[&3].removed);
}

#[test]
fn a_second_replacement_supersedes_one_that_never_completed() {
    let mut log = with_coordinators(3);
    log.apply(admit(4, 1, &[2]));
    let of_pod = |log: &Log| Vec::from_iter(log.catalog.coordinators_of_pod(1, "pod-1"));
    assert_eq!(of_pod(&log), [2, 4]);
    log.apply(admit(5, 1, &[2, 4]));
    assert_eq!(of_pod(&log), [2, 5]);
    assert_eq!(log.catalog.coordinators[&5].replaces, Some(2));
}

#[test]
fn surplus_coordinators_go_one_at_a_time_and_the_leader_last() {
    let mut log = with_coordinators(5);
    let all = [1, 2, 3, 4, 5];
    let next = |log: &Log, membership: Membership, leader| {
        log.catalog.next_surplus_coordinator(&membership, leader)
    };
    assert_eq!(next(&log, voters(&all, &[]), 1), None);
    log.apply(declare(Some(3), None));
    assert_eq!(next(&log, voters(&all, &[]), 4), Some(5));
    assert_eq!(next(&log, voters(&all, &[]), 5), Some(4));
    assert_eq!(next(&log, voters(&all, &[5]), 1), Some(5));
    assert_eq!(next(&log, voters(&all, &[2, 3]), 1), None, "no quorum");
    log.apply(Command::RemoveCoordinator { node: 5 });
    assert_eq!(next(&log, voters(&all, &[]), 4), None, "5 still votes");
    assert_eq!(next(&log, voters(&[1, 2, 3, 4], &[]), 4), Some(4));
}

#[test]
fn golden_bytes_of_scaling_changes() {
    let set_ordinal = Command::Scale(ScalingChange::SetOrdinal {
        node: 4,
        ordinal: 1,
    });
    let golden: [(Command, &[u8]); 4] = [
        (
            declare(Some(3), None),
            b"\xabDeclareSize\x82\xaccoordinators\x03\xa7workers\xc0",
        ),
        (
            set_ordinal,
            b"\xaaSetOrdinal\x82\xa4node\x04\xa7ordinal\x01",
        ),
        (
            admit(4, 1, &[2]),
            b"\xb0AdmitCoordinator\x85\xa4node\x04\xa7ordinal\x01\xa7address\xa5pod-1\
              \xabincarnation\x68\xacpredecessors\x91\x02",
        ),
        (
            readmit("w-1"),
            b"\xadReadmitWorker\x82\xa4name\xa3w-1\xa7address\xa1x",
        ),
    ];
    for (command, golden) in golden {
        let entry = entry_at(7, command);
        let head = b"\x01\x83\xa5stamp\x07\xa7request\xc0\xa7command\x81\xa5Scale\x81";
        let golden = [&head[..], golden].concat();
        assert_eq!(codec::encode_entry(&entry), golden);
        assert_eq!(codec::decode_entry(&golden).expect("decodes"), entry);
    }
}
