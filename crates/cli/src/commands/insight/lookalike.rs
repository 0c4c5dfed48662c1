//! `tagma lookalike`.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tagma_client::{Connection, Failure, request_id, thousands};
use tagma_core::document::Node;
use tagma_proto::pb::insight::v1::{
    Audience, LookalikeFeature, LookalikeRequest, LookalikeResponse, LookalikeSpec,
    SaveLookalikeRequest, lookalike_spec::Source,
};

use super::sheet::{label, moment};
use crate::{
    args::{ReadAtArgs, parse_person, read_of},
    console::Console,
    output::{Grid, Instant, quantity},
};

/// The table shows about this many points of the size curve.
const CURVE_ROWS: usize = 8;

/// Find the people who resemble an audience
///
///     tagma lookalike "segment('loyal')"
///     tagma lookalike "segment('loyal')" --size 5000 --save like_loyal
///     tagma lookalike "segment('loyal')" --person phone:13800138000
///     tagma lookalike "segment('loyal')" --model boosted --yaml loyal_score > score.yaml
///
/// Prints the strongest features, the size curve, and the AUC on held-out people (0.5 is chance).
/// Warns if the AUC is so high that a tag probably gives the answer away.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
#[command(group = clap::ArgGroup::new("source").required(true))]
pub(crate) struct LookalikeArgs {
    /// Segment expression of the source audience
    #[arg(value_name = "EXPR", group = "source")]
    audience: Option<String>,
    /// Partner audience to use as the source
    #[arg(long, value_name = "NAME", group = "source")]
    partner: Option<String>,
    /// Lookalike tag whose source and options to use
    #[arg(long, value_name = "TAG", group = "source")]
    #[arg(conflicts_with_all = ["tags", "exclude", "model", "include_source"])]
    score_tag: Option<String>,
    /// Tags to use [default: all published tags except text tags and lookalike scores]
    #[arg(long, value_name = "TAG,…", value_delimiter = ',')]
    tags: Vec<String>,
    /// Tags not to use
    #[arg(long, value_name = "TAG,…", value_delimiter = ',')]
    exclude: Vec<String>,
    /// How the weights are fitted; `boosted` is slower, and better if tags are correlated
    #[arg(long, default_value = "naive_bayes", value_parser = ["naive_bayes", "boosted"])]
    model: String,
    /// Allow the people of the source audience to be chosen too
    #[arg(long)]
    include_source: bool,
    /// Number of features to show
    #[arg(long, value_name = "N", default_value_t = 20)]
    features: u32,
    /// Person whose score to explain: TYPE:VALUE or oneid:N
    #[arg(long, value_parser = parse_person, conflicts_with_all = ["save", "yaml"])]
    person: Option<String>,
    /// Static list in which to save the people with the highest scores
    #[arg(long, value_name = "LIST", requires = "size")]
    save: Option<String>,
    /// Number of people to save
    #[arg(long, value_name = "N", requires = "save")]
    size: Option<u64>,
    /// Print the document of a score tag with this name, which is trained again every day
    #[arg(long, value_name = "TAG", conflicts_with_all = ["partner", "score_tag", "save"])]
    yaml: Option<String>,
    #[command(flatten)]
    at: ReadAtArgs,
}

impl LookalikeArgs {
    fn spec(&self) -> LookalikeSpec {
        let source = match (&self.partner, &self.score_tag) {
            (Some(name), _) => Source::Partner(name.clone()),
            (_, Some(name)) => Source::ScoreTag(name.clone()),
            _ => Source::Audience(Audience {
                expression: self.audience.clone().map(Into::into),
            }),
        };
        LookalikeSpec {
            source: Some(source),
            tags: self.tags.clone(),
            exclude: self.exclude.clone(),
            model: self.model.clone(),
            include_source: self.include_source,
        }
    }

    fn document(&self, name: &str, found: &LookalikeResponse) -> Node {
        let text = |key: &str, value: &str| (key.to_owned(), Node::Text(value.to_owned()));
        let tags = found.tags.iter().map(|tag| Node::Text(tag.name.clone()));
        let form = vec![
            text("source", self.audience.as_deref().unwrap_or_default()),
            ("tags".to_owned(), Node::List(tags.collect())),
            text("model", &self.model),
            ("include_source".to_owned(), Node::Flag(self.include_source)),
        ];
        let form = ("lookalike".to_owned(), Node::Map(form));
        Node::Map(vec![text("tag", name), form, text("schedule", "0 5 * * *")])
    }
}

pub(crate) async fn run(
    args: &LookalikeArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let mut read = read_of(&args.audience, &args.tags);
    read.all_tags = args.tags.is_empty();
    let (spec, at) = (
        Some(args.spec()),
        Some(args.at.after_refresh(read, connection, console).await?),
    );
    if let (Some(name), Some(size)) = (&args.save, args.size) {
        let name = name.to_lowercase();
        let request = SaveLookalikeRequest {
            spec,
            size,
            name: name.clone(),
            at,
            request_id: request_id(),
        };
        let saved = connection.save_lookalike(request).await?;
        connection.wait_served(saved.log_index).await?;
        let result = json!({"list": name, "count": saved.count, "index": saved.log_index});
        if !console.json(&with_warnings(result, &saved.warnings))? {
            console.note(&format!(
                "list('{name}') has {}",
                quantity(saved.count, "person", "people")
            ));
        }
        warn(&saved.warnings, console);
        return Ok(());
    }
    let request = LookalikeRequest {
        spec,
        features: args.features,
        person: args.person.clone().unwrap_or_default(),
        at,
    };
    let found = connection.lookalike(request).await?;
    if let Some(name) = &args.yaml {
        let document = args.document(name, &found);
        if !console.json(&document)? {
            console.line(document.to_yaml().trim_end())?;
        }
    } else if !console.json(&with_warnings(answer(&found), &found.warnings))? {
        print(&found, console)?;
    }
    warn(&found.warnings, console);
    Ok(())
}

fn with_warnings(mut result: Value, warnings: &[String]) -> Value {
    if !warnings.is_empty() {
        result["warnings"] = json!(warnings);
    }
    result
}

fn warn(warnings: &[String], console: &mut Console) {
    for warning in warnings {
        console.note(&format!("warning: {warning}"));
    }
}

fn answer(found: &LookalikeResponse) -> Value {
    let features = |features: &[LookalikeFeature]| -> Value {
        let each = features.iter().map(|one| {
            json!({
                "tag": one.tag, "value": one.value, "above": one.above, "at_most": one.at_most,
                "weight": one.weight,
                "source_share": one.source_share, "rest_share": one.rest_share,
            })
        });
        each.collect()
    };
    let curve = found.curve.iter();
    let curve = curve.map(|at| json!({"size": at.size, "score": at.score, "recall": at.recall}));
    let person = found.explanation.as_ref().map(
        |one| json!({"oneid": one.oneid, "score": one.score, "features": features(&one.features)}),
    );
    json!({
        "source": found.source,
        "held_out": found.held_out,
        "candidates": found.candidates,
        "includes_source": found.includes_source,
        "auc": found.auc,
        "tags": Vec::from_iter(found.tags.iter().map(|tag| &tag.name)),
        "left_out": BTreeMap::from_iter(&found.left_out),
        "features": features(&found.features),
        "curve": Value::from_iter(curve),
        "person": person,
        "index": found.log_index,
        "as_of": Instant::new(found.as_of_unix_us),
        "elapsed_ms": found.elapsed_us as f64 / 1_000.0,
    })
}

fn print(found: &LookalikeResponse, console: &mut Console) -> Result<(), Failure> {
    if let Some(person) = &found.explanation {
        console.grid(&feature_grid(found, &person.features))?;
        return console.line(&format!("oneid:{} scores {}", person.oneid, person.score));
    }
    console.grid(&feature_grid(found, &found.features))?;
    let mut curve = Grid::new(&["size", "minimum score", "held-out source found"]);
    let step = found.curve.len().div_ceil(CURVE_ROWS).max(1);
    for point in found.curve.iter().rev().step_by(step).rev() {
        let recall = point.recall.map_or(String::new(), percent);
        curve.row([point.size.to_string(), point.score.to_string(), recall]);
    }
    console.line("")?;
    console.grid(&curve)?;
    let auc = found
        .auc
        .map_or("unknown".to_owned(), |auc| format!("{auc:.3}"));
    console.line(&format!("\nAUC {auc}"))?;
    for (tag, reason) in BTreeMap::from_iter(&found.left_out) {
        console.note(&format!("not used: {tag} ({})", reason.replace('_', " ")));
    }
    console.note(&format!(
        "{} people in the source, {} of them held out; {} candidates {} the source, {}",
        thousands(found.source),
        thousands(found.held_out),
        thousands(found.candidates),
        if found.includes_source {
            "including"
        } else {
            "outside"
        },
        moment(found.log_index, found.as_of_unix_us, found.elapsed_us),
    ));
    Ok(())
}

fn feature_grid(found: &LookalikeResponse, features: &[LookalikeFeature]) -> Grid {
    let mut grid = Grid::new(&["tag", "value", "weight", "source", "rest"]);
    for feature in features {
        let value = match (&feature.above, &feature.at_most) {
            (Some(low), Some(high)) => format!("({low}, {high}]"),
            (Some(low), None) => format!("> {low}"),
            (None, Some(high)) => format!("<= {high}"),
            (None, None) => feature.value.clone().unwrap_or_default(),
        };
        grid.row([
            label(found.tags.iter().find(|tag| tag.name == feature.tag)),
            value,
            feature.weight.to_string(),
            percent(feature.source_share),
            percent(feature.rest_share),
        ]);
    }
    grid
}

fn percent(share: f64) -> String {
    format!("{:.1}%", share * 100.0)
}
