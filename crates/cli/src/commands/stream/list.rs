//! `tagma stream list`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::ingest::v1::{ListProducersRequest, Producer};

use crate::{console::Console, output::Grid};

/// List stream producers with their row counts and source positions
#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {}

#[derive(Debug, Serialize)]
struct Answer {
    producers: Vec<Listed>,
}

#[derive(Debug, Serialize)]
struct Listed {
    name: String,
    epoch: u64,
    sequence: u64,
    position: Option<String>,
    rows: u64,
    rejected: u64,
    /// Rows of erased people that were dropped; absent: none.
    #[serde(skip_serializing_if = "tagma_load::is_zero")]
    suppressed: u64,
    unparsed_values: u64,
    created: u64,
    index: u64,
}

pub(crate) async fn run(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let listed = connection.list_producers(ListProducersRequest {}).await?;
    let producers = listed.producers.into_iter().map(Listed::from);
    let answer = Answer {
        producers: producers.collect(),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    let mut grid = Grid::new(&[
        "producer", "position", "rows", "rejected", "people", "index", "unparsed",
    ]);
    for producer in answer.producers {
        grid.row([
            producer.name,
            producer.position.unwrap_or_else(|| "-".to_owned()),
            producer.rows.to_string(),
            producer.rejected.to_string(),
            producer.created.to_string(),
            producer.index.to_string(),
            producer.unparsed_values.to_string(),
        ]);
    }
    console.grid(&grid)
}

impl From<Producer> for Listed {
    fn from(producer: Producer) -> Self {
        Self {
            name: producer.name,
            epoch: producer.epoch,
            sequence: producer.last_sequence,
            position: Some(producer.position).filter(|position| !position.is_empty()),
            rows: producer.rows,
            rejected: producer.rejected,
            suppressed: producer.suppressed,
            unparsed_values: producer.unparsed_values,
            created: producer.created,
            index: producer.last_log_index,
        }
    }
}
