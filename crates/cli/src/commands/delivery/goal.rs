//! The flags that describe a goal, for a send and for reports.

use serde_json::{Map, Value};

#[derive(Debug, clap::Args)]
pub(crate) struct GoalArgs {
    /// Business event, or table, whose rows count as conversions
    #[arg(long, value_name = "TABLE")]
    goal: Option<String>,
    /// Condition on the rows of --goal
    #[arg(long, value_name = "CONDITION")]
    goal_where: Option<String>,
    /// Column of --goal whose sum is reported as revenue; for a business event, net_amount unless
    /// another is named
    #[arg(long, value_name = "COLUMN")]
    goal_value: Option<String>,
    /// Time after the message in which a row of --goal counts, such as 7d
    #[arg(long, value_name = "TIME")]
    goal_within: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ReportGoalArgs {
    #[command(flatten)]
    pub(super) flags: GoalArgs,
    /// Keep measuring by the --goal flags in later reports; without them, by the original goal
    #[arg(long)]
    pub(super) save: bool,
}

impl GoalArgs {
    /// The keys of the goal that are set.
    pub(super) fn keys(&self) -> impl Iterator<Item = (&str, &str)> {
        let all = [
            ("table", &self.goal),
            ("where", &self.goal_where),
            ("value", &self.goal_value),
            ("within", &self.goal_within),
        ];
        all.into_iter()
            .filter_map(|(key, value)| Some((key, value.as_deref()?)))
    }

    /// The goal as JSON; empty if no flag is set.
    pub(super) fn to_json(&self) -> String {
        let keys = Map::from_iter(
            self.keys()
                .map(|(key, value)| (key.to_owned(), value.into())),
        );
        if keys.is_empty() {
            String::new()
        } else {
            Value::Object(keys).to_string()
        }
    }
}
