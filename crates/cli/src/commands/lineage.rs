//! `tagma lineage`.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure};
use tagma_proto::pb::tag::v1::{
    ExportLineageRequest, GetLineageRequest, LineageConversion, LineageNode, LineagePeople,
};

use crate::{
    console::Console,
    output::{Grid, quantity},
};

/// Show where data comes from and what it affects, with people and conversions
///
///     tagma lineage recency                # a tag
///     tagma lineage orders.amount          # a column
///     tagma lineage campaign:win_back
///     tagma lineage --openlineage > events.ndjson
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct LineageArgs {
    /// A tag, TABLE.COLUMN, or KIND:NAME for a table, list, segment, template, channel, campaign or
    /// delivery
    #[arg(required_unless_present = "openlineage")]
    node: Option<String>,
    /// Maximum number of steps in each direction [default: no limit]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    depth: Option<u32>,
    /// Show only the structure, without counting people
    #[arg(long)]
    no_counts: bool,
    /// Print the whole lineage as OpenLineage events, one JSON object per line
    #[arg(long, conflicts_with_all = ["node", "depth", "no_counts"])]
    openlineage: bool,
    /// OpenLineage namespace of the jobs and datasets [default: tagma://CLUSTER]
    #[arg(long, conflicts_with = "node")]
    namespace: Option<String>,
}

pub(crate) async fn run(
    args: &LineageArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let Some(node) = &args.node else {
        return export(
            args.namespace.clone().unwrap_or_default(),
            connection,
            console,
        )
        .await;
    };
    let request = GetLineageRequest {
        node: node.clone(),
        depth: args.depth.unwrap_or(0),
        with_impact: !args.no_counts,
    };
    let lineage = connection.get_lineage(request).await?;
    let answer = json!({
        "nodes": Vec::from_iter(lineage.nodes.iter().map(node_json)),
        "tagged": lineage.tagged.as_ref().map(people_json),
        "in_segments": lineage.in_segments.as_ref().map(people_json),
    });
    if console.json(&answer)? {
        return Ok(());
    }
    let mut grid = Grid::new(&["step", "node", "people", "conversion", "reads"]);
    for node in &lineage.nodes {
        grid.row([
            node.distance.to_string(),
            node.id.clone(),
            node.people
                .as_ref()
                .map(|people| people.count.to_string())
                .unwrap_or_default(),
            node.conversion.as_ref().map(conversion).unwrap_or_default(),
            node.inputs.join(", "),
        ]);
    }
    console.grid(&grid)?;
    if let Some(people) = &lineage.tagged {
        console.note(&format!(
            "{} an affected tag",
            quantity(people.count, "person has", "people have")
        ));
    }
    if let Some(people) = &lineage.in_segments {
        console.note(&format!(
            "{} in an affected segment",
            quantity(people.count, "person is", "people are")
        ));
    }
    Ok(())
}

async fn export(
    namespace: String,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let events = connection
        .export_lineage(ExportLineageRequest { namespace })
        .await?
        .events;
    if console.is_json() {
        return console.line(&format!("{{\"events\":[{}]}}", events.join(",")));
    }
    events.iter().try_for_each(|event| console.line(event))
}

fn conversion(result: &LineageConversion) -> String {
    let mut parts = vec![format!("{:.1}%", result.rate * 100.0)];
    parts.extend(
        result
            .holdout_rate
            .map(|rate| format!("hold-out {:.1}%", rate * 100.0)),
    );
    parts.extend(result.simulated.then(|| "simulated".to_owned()));
    parts.join(", ")
}

fn people_json(people: &LineagePeople) -> Value {
    json!({"count": people.count, "expr": people.expr})
}

fn node_json(node: &LineageNode) -> Value {
    let conversion = node.conversion.as_ref().map(|result| {
        json!({
            "converted": result.converted.as_ref().map(people_json),
            "rate": result.rate,
            "holdout_rate": result.holdout_rate,
            "simulated": result.simulated,
        })
    });
    json!({
        "id": node.id,
        "distance": node.distance,
        "inputs": node.inputs,
        "has_more": node.has_more,
        "people": node.people.as_ref().map(people_json),
        "conversion": conversion,
    })
}
