//! `tagma delivery policy`: shows or changes the rules for all sends and campaigns.

use std::path::PathBuf;

use serde_json::{Map, Value, json};
use tagma_client::{Connection, Failure};
use tagma_delivery::DeliveryPolicy;
use tagma_proto::pb::delivery::v1::{GetDeliveryPolicyRequest, SetDeliveryPolicyRequest};

use super::spec;
use crate::{console::Console, output::Grid};

/// The value of a flag that removes its rule.
const NONE: &str = "none";

/// Show or change the frequency caps across channels, and the size above which sends need approval
///
///     tagma delivery policy --caps 1/1d,3/7d --exempt receipts
///     tagma delivery policy --approve-above 10000
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct PolicyArgs {
    /// YAML file that replaces the whole policy; flags override its keys
    #[arg(short, long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Maximum messages per person in any period, on all channels together, or `none`
    #[arg(long, value_name = "N/TIME,...", value_parser = parse_caps)]
    caps: Option<Value>,
    /// Channels whose messages the caps neither limit nor count, or `none`
    #[arg(long, value_name = "CHANNEL,...", value_parser = parse_names)]
    exempt: Option<Value>,
    /// Number of people above which a second user must approve a send or campaign, or `none`
    #[arg(long, value_name = "N", value_parser = parse_limit)]
    approve_above: Option<Value>,
    /// Whether the warnings of the launch check are errors
    #[arg(long, value_name = "BOOL")]
    strict: Option<bool>,
}

fn items(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(move |_| text != NONE)
}

fn parse_caps(text: &str) -> Result<Value, String> {
    let cap = |item: &str| {
        let (messages, per) = item.split_once('/')?;
        Some(json!({"messages": messages.parse::<u32>().ok()?, "per": per}))
    };
    let caps: Option<Value> = items(text).map(cap).collect();
    caps.ok_or_else(|| "expected messages and a period, such as 3/7d, or `none`".to_owned())
}

fn parse_names(text: &str) -> Result<Value, String> {
    if items(text).any(str::is_empty) {
        return Err("expected names of channels, or `none`".to_owned());
    }
    Ok(items(text).collect())
}

fn parse_limit(text: &str) -> Result<Value, String> {
    match text.parse::<u64>() {
        Ok(limit) => Ok(limit.into()),
        Err(_) if text == NONE => Ok(Value::Null),
        Err(_) => Err("expected a number of people, or `none`".to_owned()),
    }
}

pub(super) async fn run(
    args: &PolicyArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let current = connection.get_delivery_policy(GetDeliveryPolicyRequest {});
    let mut stored = current.await?.policy.unwrap_or_default();
    let flags = [
        ("caps", &args.caps),
        ("exempt_channels", &args.exempt),
        ("approve_above", &args.approve_above),
        ("strict", &args.strict.map(Value::Bool)),
    ];
    if args.file.is_some() || flags.iter().any(|flag| flag.1.is_some()) {
        let mut keys: Map<String, Value> = match &args.file {
            Some(path) => spec::read(path)?,
            None => serde_json::from_str(&stored.json)
                .map_err(|error| Failure::internal("GetDeliveryPolicy", error))?,
        };
        for (key, value) in flags {
            keys.extend(value.clone().map(|value| (key.to_owned(), value)));
        }
        let request = SetDeliveryPolicyRequest {
            json: Value::Object(keys).to_string(),
            revision: Some(stored.revision),
        };
        let changed = connection.set_delivery_policy(request).await?;
        stored = changed.policy.unwrap_or_default();
    }
    let policy = DeliveryPolicy::from_json(&stored.json);
    let policy = policy.map_err(|error| Failure::internal("GetDeliveryPolicy", error))?;
    let mut answer = json!({
        "caps": policy.caps,
        "exempt_channels": policy.exempt_channels,
        "approve_above": policy.approve_above,
    });
    if policy.strict {
        answer["strict"] = true.into();
    }
    if console.json(&answer)? {
        return Ok(());
    }
    let caps = policy.caps.iter();
    let caps = Vec::from_iter(caps.map(|cap| format!("{}/{}", cap.messages, cap.per)));
    let exempt = Vec::from_iter(policy.exempt_channels.iter().map(ToString::to_string));
    let limit = Vec::from_iter(policy.approve_above.map(|limit| limit.to_string()));
    let mut grid = Grid::new(&["rule", "value"]);
    for (rule, mut values) in [("caps", caps), ("exempt", exempt), ("approve above", limit)] {
        if values.is_empty() {
            values.push(NONE.to_owned());
        }
        grid.row([rule.to_owned(), values.join(",")]);
    }
    grid.row(["strict".to_owned(), policy.strict.to_string()]);
    console.grid(&grid)
}
