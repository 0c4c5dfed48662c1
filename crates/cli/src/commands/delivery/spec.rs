//! The flags and the file that describe a delivery, as the JSON object that the API accepts.

use std::path::{Path, PathBuf};

use serde_json::{Map, Value};
use tagma_client::{Connection, Failure};
use tagma_core::{document::yaml_to_json, outbound::DeliveryPurpose};

#[derive(Debug, clap::Args)]
pub(super) struct SpecArgs {
    /// The audience, as a segment expression
    #[arg(value_name = "EXPR", required_unless_present = "file")]
    audience: Option<String>,
    /// YAML file that describes the delivery, needed for variants; flags override its keys
    #[arg(short, long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Channel to deliver to; its kind decides between a send and a sync
    #[arg(long, value_name = "NAME", required_unless_present = "file")]
    channel: Option<String>,
    /// Title that lists and reports show
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// Saved message whose content is copied; --content overrides its fields
    #[arg(long, value_name = "NAME")]
    message: Option<String>,
    /// Template of a content field; can be repeated. `tagma channel kinds` lists the fields
    #[arg(long, value_name = "FIELD=TEMPLATE", value_parser = parse_content)]
    content: Vec<(String, String)>,
    /// Share of the audience that gets no message, to measure the uplift
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u8).range(0..100))]
    holdout: Option<u8>,
    /// Tag by whose values the report is broken down
    #[arg(long, value_name = "TAG")]
    layer: Option<String>,
    #[command(flatten)]
    goal: super::goal::GoalArgs,
    /// Skip people who reach the goal while their message waits, as a marketing send does anyway
    #[arg(long)]
    skip_converted: bool,
    /// Also send to people who reach the goal while their message waits
    #[arg(long, conflicts_with = "skip_converted")]
    no_skip_converted: bool,
    /// What it is for, which decides who is omitted; all but marketing need the send_service
    /// permission [default: as marketing]
    #[arg(long, value_parser = DeliveryPurpose::ALL.map(DeliveryPurpose::name))]
    purpose: Option<String>,
    /// Topic, such as offers, which a customer can leave without leaving the others [default: none,
    /// so people who have left any topic are omitted]
    #[arg(long, value_name = "TEXT")]
    topic: Option<String>,
    /// For a send: short for --purpose service, as for a reminder
    #[arg(long)]
    service: bool,
    /// Time at which the audience is frozen and sending begins, such as "2027-03-08 10:00" in the
    /// cluster's time zone [default: now]
    #[arg(long, value_name = "TIMESTAMP")]
    send_at: Option<String>,
    /// Skip the messages that are still unsent after this time, such as 2h [default: never]
    #[arg(long, value_name = "DURATION")]
    expires: Option<String>,
    /// For a sync: name of the outside set
    #[arg(long, value_name = "NAME")]
    set: Option<String>,
    /// For a sync: interval between runs, such as 15m [default: once, and on request]
    #[arg(long, value_name = "TIME")]
    every: Option<String>,
    /// For a sync: tags whose values are sent with each member, and again when they change; --every
    /// then defaults to 5m
    #[arg(long, value_name = "TAG", value_delimiter = ',')]
    tags: Vec<String>,
}

impl SpecArgs {
    /// The file's keys, overridden by the flags. The coordinator validates them.
    pub(super) async fn to_json(&self, connection: &Connection) -> Result<String, Failure> {
        let mut spec = match &self.file {
            Some(path) => read(path)?,
            None => Map::new(),
        };
        let keys = [
            ("audience", &self.audience),
            ("channel", &self.channel),
            ("title", &self.title),
            ("purpose", &self.purpose),
            ("topic", &self.topic),
            ("layer", &self.layer),
            ("send_at", &self.send_at),
            ("expires", &self.expires),
            ("set", &self.set),
            ("every", &self.every),
        ];
        for (key, value) in keys {
            if let Some(value) = value {
                spec.insert(key.to_owned(), value.as_str().into());
            }
        }
        if let Some(holdout) = self.holdout {
            spec.insert("holdout".to_owned(), holdout.into());
        }
        if let Some(name) = &self.message {
            let content = super::message::content(name, connection).await?;
            spec.insert("content".to_owned(), content.into());
        }
        for (field, template) in &self.content {
            insert_nested(&mut spec, "content", field, template)?;
        }
        for (key, value) in self.goal.keys() {
            insert_nested(&mut spec, "goal", key, value)?;
        }
        if !self.tags.is_empty() {
            spec.insert("tags".to_owned(), self.tags.clone().into());
        }
        if self.service {
            spec.insert("service".to_owned(), true.into());
        }
        if self.skip_converted || self.no_skip_converted {
            spec.insert("skip_converted".to_owned(), self.skip_converted.into());
        }
        Ok(Value::Object(spec).to_string())
    }
}

fn insert_nested(
    spec: &mut Map<String, Value>,
    parent: &str,
    key: &str,
    value: &str,
) -> Result<(), Failure> {
    let entry = spec.entry(parent).or_insert_with(|| Map::new().into());
    let Value::Object(map) = entry else {
        return Err(Failure::invalid(format!("`{parent}` must be a map")));
    };
    map.insert(key.to_owned(), value.into());
    Ok(())
}

pub(super) fn read(path: &Path) -> Result<Map<String, Value>, Failure> {
    let text = std::fs::read_to_string(path);
    let text = text.map_err(|error| Failure::file("cannot read", path, &error))?;
    let json = yaml_to_json(&text, &path.display().to_string());
    let json = json.map_err(|error| Failure::invalid(error.to_string()))?;
    serde_json::from_str(&json)
        .map_err(|_| Failure::invalid(format!("`{}` must hold one YAML map", path.display())))
}

fn parse_content(text: &str) -> Result<(String, String), String> {
    let is_field = |key: &str| !key.is_empty() && !key.contains(char::is_whitespace);
    match text.split_once('=') {
        Some((field, template)) if is_field(field) => Ok((field.to_owned(), template.to_owned())),
        _ => Err("expected FIELD=TEMPLATE, such as 'text=Hello {{ name }}'".to_owned()),
    }
}
