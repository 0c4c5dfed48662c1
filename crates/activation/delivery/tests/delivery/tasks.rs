//! Staff tasks: who sees them, their order, and completing them.

use std::time::Duration;

use serde_json::json;
use tagma_core::ErrorKind;
use tagma_delivery::task::{Task, TaskQuery, TaskViewer};
use tokio::time::sleep;

use crate::{
    campaigns::{cluster_of, rows, start},
    host::{Cluster, Faults},
};

fn viewer(name: &str) -> TaskViewer {
    TaskViewer {
        author: name.to_owned(),
        name: name.to_owned(),
        sees_all: name == "ann",
        has_scope: name == "bo",
        users: ["amy", "ann", "bo"].map(str::to_owned).into(),
        ..TaskViewer::default()
    }
}

async fn list(cluster: &Cluster, name: &str, query: TaskQuery) -> Vec<Task> {
    cluster
        .engine()
        .list_tasks(&viewer(name), &query)
        .await
        .expect("a list")
        .tasks
}

fn people(tasks: &[Task]) -> Vec<u32> {
    tasks.iter().map(|task| task.oneid.ordinal()).collect()
}

/// Five people with one task each. That of person 2 is due first.
async fn cluster_with_tasks() -> Cluster {
    let cluster = cluster_of(0, 5).await;
    let assigned = [
        ("amy", "north"),
        ("bo", "north"),
        ("north", "north"),
        ("south", "south"),
        ("bo", "south"),
    ];
    for (number, (assignee, store)) in (0..).zip(assigned) {
        cluster.people().set_text(number, "owner", assignee);
        cluster.people().set_text(number, "store", store);
    }
    cluster.people().set_text(2, "name", "Li");
    cluster
        .people()
        .scopes
        .insert("bo".to_owned(), "store = 'north'".to_owned());
    let task = |due: &str| {
        let (reason, text) = ("At {{ store }}", "Hi {{ name }}");
        json!({"assignee": "owner", "reason": reason, "text": text, "due": due})
    };
    let steps = json!([
        {"if": "NOT name = 'Li'", "task": task("2d")},
        {"if": "name = 'Li'", "task": task("1d")},
    ]);
    start(&cluster, json!({"steps": steps})).await;
    cluster
}

#[tokio::test(start_paused = true)]
async fn staff_see_their_own_and_their_stores_tasks_by_due_time() {
    let cluster = cluster_with_tasks().await;
    let all = list(&cluster, "ann", TaskQuery::default()).await;
    assert_eq!(people(&all), [2, 0, 1, 3, 4]);
    assert_eq!(
        (&*all[0].reason, &*all[0].text, &*all[1].text),
        ("At north", "Hi Li", "")
    );
    assert_eq!(
        people(&list(&cluster, "amy", TaskQuery::default()).await),
        [0]
    );
    assert_eq!(
        people(&list(&cluster, "bo", TaskQuery::default()).await),
        [2, 1]
    );
    let about_last = TaskQuery {
        oneid: all.last().map(|task| task.oneid),
        limit: 1,
        ..TaskQuery::default()
    };
    assert_eq!(
        list(&cluster, "ann", about_last).await,
        all[all.len() - 1..]
    );
    let query = TaskQuery {
        assignee: "bo".to_owned(),
        limit: 1,
        completed: false,
        oneid: None,
    };
    let engine = cluster.engine();
    let first = engine.list_tasks(&viewer("ann"), &query).await.unwrap();
    assert_eq!((people(&first.tasks), first.total), (vec![1], 2));

    for id in [&all[1].id, &all[3].id, &all[4].id, "nothing", "nothing-1"] {
        let error = engine
            .complete_task(&viewer("bo"), id, "reached", "")
            .await
            .unwrap_err();
        assert_eq!(error.kind(), ErrorKind::NotFound, "{id}");
    }
    let (bo, id) = (viewer("bo"), &all[0].id);
    let done = engine
        .complete_task(&bo, id, "booked", "Friday")
        .await
        .unwrap();
    assert_eq!((&*done.completed_by, &*done.note), ("bo", "Friday"));
    for (outcome, kind) in [
        ("declined", ErrorKind::Conflict),
        ("maybe", ErrorKind::Invalid),
    ] {
        assert_eq!(
            engine
                .complete_task(&bo, id, outcome, "")
                .await
                .unwrap_err()
                .kind(),
            kind
        );
    }
    assert_eq!(
        people(&list(&cluster, "bo", TaskQuery::default()).await),
        [1]
    );
    let completed = TaskQuery {
        completed: true,
        ..TaskQuery::default()
    };
    assert_eq!(list(&cluster, "bo", completed).await, [done]);
}

#[tokio::test(start_paused = true)]
async fn open_tasks_follow_the_owner_and_completed_ones_stay() {
    let cluster = cluster_with_tasks().await;
    let listed = async |name| list(&cluster, name, TaskQuery::default()).await;
    let engine = cluster.engine();
    let bo = viewer("bo");
    let id = listed("amy").await.remove(0).id;
    for number in [0, 3] {
        cluster.people().set_text(number, "owner", "bo");
    }
    assert_eq!(listed("amy").await, []);
    assert!(engine.task(&viewer("amy"), &id).await.is_err());
    assert_eq!(people(&listed("bo").await), [2, 0, 1]);
    engine.complete_task(&bo, &id, "reached", "").await.unwrap();
    for number in [0, 1] {
        cluster.people().set_text(number, "owner", "amy");
    }
    assert_eq!(engine.task(&bo, &id).await.unwrap().assignee, "bo");
    assert_eq!(people(&listed("bo").await), [2]);

    cluster.people().disabled.insert("amy".to_owned());
    assert_eq!(people(&listed("bo").await), [2, 1], "amy has left");
    cluster.people().disabled.clear();
    let transferred = "store = 'south'".to_owned();
    cluster.people().scopes.insert("amy".into(), transferred);
    let tasks = listed("bo").await;
    let done = engine.complete_task(&bo, &tasks[1].id, "reached", "").await;
    assert_eq!(done.unwrap().assignee, "bo");
}

#[tokio::test(start_paused = true)]
async fn a_completion_becomes_one_row_despite_repeats_and_crashes() {
    let cluster = cluster_of(1, 80).await;
    start(
        &cluster,
        json!({"steps": [{"task": {"assignee": "owner", "reason": "Call"}}]}),
    )
    .await;
    let (ann, tasks) = (
        viewer("ann"),
        list(&cluster, "ann", TaskQuery::default()).await,
    );
    cluster.state().faults = Faults {
        crashes: 0.005,
        host_errors: 0.02,
        ..Faults::default()
    };
    for task in tasks.iter().flat_map(|task| [task, task]) {
        cluster
            .retry(async |engine| engine.complete_task(&ann, &task.id, "reached", "").await)
            .await;
    }
    cluster.state().faults = Faults::default();
    sleep(Duration::from_secs(60)).await;
    assert_eq!(
        rows(&cluster, "task_completed", "reached"),
        Vec::from_iter(0..80)
    );
    assert_eq!(list(&cluster, "ann", TaskQuery::default()).await, []);
}

#[tokio::test(start_paused = true)]
async fn a_task_for_a_store_is_not_that_of_a_user_with_its_name() {
    let cluster = cluster_of(0, 1).await;
    cluster.people().set_text(0, "owner", "amy");
    let task = json!({"assignee": "owner", "for_store": true, "reason": "Call"});
    start(&cluster, json!({"steps": [{"task": task}]})).await;
    let of_store = TaskQuery {
        assignee: "amy".to_owned(),
        ..TaskQuery::default()
    };
    let tasks = list(&cluster, "bo", of_store.clone()).await;
    assert_eq!(tasks[0].assignee_name(), "amy");
    let uncleared = TaskViewer {
        hidden_campaigns: ["c".to_owned()].into(),
        ..viewer("amy")
    };
    let hidden = cluster.engine().list_tasks(&uncleared, &of_store).await;
    assert_eq!(hidden.unwrap().total, 0);
}

#[tokio::test(start_paused = true)]
async fn neither_a_missing_permission_nor_a_row_scope_shows_more_tasks() {
    let cluster = cluster_with_tasks().await;
    let engine = cluster.engine();
    let hidden = TaskViewer {
        sees_all: true,
        hidden_campaigns: ["c".to_owned()].into(),
        ..viewer("bo")
    };
    let own = engine
        .list_tasks(&hidden, &TaskQuery::default())
        .await
        .unwrap();
    assert_eq!(people(&own.tasks), [1]);
    let narrower = TaskViewer {
        sees_all: false,
        ..hidden
    };
    let own = engine.list_tasks(&narrower, &TaskQuery::default()).await;
    assert_eq!(people(&own.unwrap().tasks), [1], "not those of the store");
    for (assignee, expected) in [("north", vec![2]), ("bo", Vec::new())] {
        let query = TaskQuery {
            assignee: assignee.to_owned(),
            ..TaskQuery::default()
        };
        assert_eq!(people(&list(&cluster, "amy", query).await), expected);
    }
}
