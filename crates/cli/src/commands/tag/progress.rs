//! How far the own run of tags is, while somebody looks.

use std::time::Duration;

use tagma_client::Connection;
use tagma_proto::pb::tag::v1::{ListRunsRequest, TagRun};
use tokio::time::sleep;

use crate::{console::Console, output::Bar};

/// Pause between two looks.
const PAUSE: Duration = Duration::from_millis(250);

/// Draws a bar of shards until `work` ends.
pub(super) async fn with_bar<T>(
    work: impl Future<Output = T>,
    connection: &Connection,
    request_id: &str,
) -> T {
    let mut bar = None;
    let done = {
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                done = &mut work => break done,
                run = next_look(connection, request_id) => {
                    if let Some(run) = run {
                        let shards = u64::from(run.shards);
                        let bar = bar.get_or_insert_with(|| Bar::shards(shards, ""));
                        bar.rename(what(&run));
                        bar.reach(run.shards_done.into());
                    }
                }
            }
        }
    };
    if let Some(bar) = bar {
        bar.done();
    }
    done
}

/// Tells how many shards are done, a line for each change, until `work` ends.
pub(super) async fn with_lines<T>(
    work: impl Future<Output = T>,
    connection: &Connection,
    request_id: &str,
    console: &mut Console,
) -> T {
    let mut told = None;
    let mut work = std::pin::pin!(work);
    loop {
        tokio::select! {
            done = &mut work => return done,
            run = next_look(connection, request_id) => {
                let done = run.map(|run| (run.run, run.shards_done, run.shards));
                if let Some((run, shards, all)) = done && told != done {
                    console.note(&format!("run {run}: {shards} of {all} shards"));
                    told = done;
                }
            }
        }
    }
}

async fn next_look(connection: &Connection, request_id: &str) -> Option<TagRun> {
    sleep(PAUSE).await;
    // Who cannot look draws nothing; the run itself says what is wrong.
    let listed = connection.list_tag_runs(ListRunsRequest {}).await.ok()?;
    let mut runs = listed.runs.into_iter();
    runs.find(|run| run.request_id == request_id)
}

fn what(run: &TagRun) -> String {
    match run.tags.as_slice() {
        _ if !run.over_everybody.is_empty() => format!("{} (global SQL)", run.over_everybody),
        [tag] => tag.clone(),
        _ => format!("{} tags", run.tag_count),
    }
}

#[cfg(test)]
mod tests {
    use tagma_fake_cluster::Server;

    use super::*;
    use crate::{console::Format, runner_tests::Sink};

    #[tokio::test(flavor = "multi_thread")]
    async fn a_run_that_is_watched_tells_each_change_once() {
        let server = Server::start().await;
        let connection = Connection::new(&server.endpoint, None).expect("an address");
        let (data, rest) = (Sink::default(), Sink::default());
        let mut console = Console::to(
            Box::new(data.clone()),
            Box::new(rest.clone()),
            Format::Table,
        );
        // The run ends once it has been looked at three times.
        let work = async {
            while server.fake.called("list_runs") < 3 {
                sleep(Duration::from_millis(1)).await;
            }
        };
        with_lines(work, &connection, "", &mut console).await;
        assert_eq!(rest.text(), "run 20: 1 of 4 shards\n");
        assert_eq!(data.text(), "");
    }
}
