//! What a report contains.

use super::{Estimate, Metric, Uplift};
use crate::{OutcomeCount, coupon::CouponResult, spec::Goal};

/// How a report differs from the usual one.
#[derive(Debug, Clone, Default)]
pub struct ReportOptions {
    /// Measured in place of the saved goal. Its conversions get no rows and no expression.
    pub goal: Option<Goal>,
    /// Whether to fill [`Report::branches`].
    pub with_branches: bool,
}

/// The conversions of one local day.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct DayResult {
    /// The day, as `YYYY-MM-DD`.
    pub day: String,
    /// The people who first converted on it.
    pub converted: u64,
    /// The revenue of its rows.
    pub revenue: f64,
}

/// The results of a delivery or a campaign.
#[derive(Debug, Clone, PartialEq)]
pub struct Report {
    /// Everyone who is not held out.
    pub total: ReportRow,
    /// The hold-out group, unless it is empty.
    pub holdout: Option<ReportRow>,
    /// Results by variant. In a campaign, a row is named `STEP/VARIANT`.
    pub variants: Vec<ReportRow>,
    /// Results by the value of the layer tag.
    pub layers: Vec<ReportRow>,
    /// Results by the way out of each step that has several, named `STEP/BRANCH`.
    pub branches: Vec<ReportRow>,
    /// Results of the treated by day, ascending.
    pub days: Vec<DayResult>,
    /// Codes by pool.
    pub coupons: Vec<CouponResult>,
    /// People by the outcome of their messages.
    pub outcomes: Vec<OutcomeCount>,
    /// Messages and cost by channel, sorted by name. Alerts are not included.
    pub channels: Vec<ChannelResult>,
    /// The random tests that have at least two arms with people.
    pub comparisons: Vec<Comparison>,
    /// Whether a goal is defined.
    pub has_goal: bool,
    /// Whether the goal has a value.
    pub has_revenue: bool,
    /// Whether the goal is a business event with an amount, so rows have paid and net revenue.
    pub has_amounts: bool,
    /// The business event or table of the goal.
    pub goal_table: Option<String>,
    /// Whether a message had a tracked link.
    pub has_links: bool,
    /// Whether sending has ended, and so has the goal's window for everyone.
    pub is_final: bool,
    /// Whether a channel that sends nothing to real people was used.
    pub simulated: bool,
    /// Number of people who were several people when the groups were drawn.
    pub merged_people: u64,
    /// Those of them who were held out under one OneID, and are not in the hold-out group.
    pub removed_from_holdout: u64,
    /// Messages to people who no longer exist, or are outside the row scope of the viewer.
    pub omitted_messages: u64,
}

/// The results of one group of people.
#[derive(Debug, Clone, PartialEq)]
pub struct ReportRow {
    /// The variant or the layer. Empty for the total and the hold-out group.
    pub name: String,
    /// The people of the group.
    pub people: PeopleNumber,
    /// Those whose message the service accepted or delivered.
    pub sent: PeopleNumber,
    /// Those whose message is confirmed as delivered.
    pub delivered: PeopleNumber,
    /// Those who clicked a tracked link.
    pub clicked: PeopleNumber,
    /// Those who reached the goal within its window.
    pub converted: PeopleNumber,
    /// Sum of the goal's value within the window. In a campaign, only a message or a task opens
    /// that of a treated person.
    pub revenue: f64,
    /// Number of people whose rows make up `revenue`.
    pub credited_people: u64,
    /// The revenue that comparisons use: in a campaign, that of all people since they entered.
    pub compared_revenue: f64,
    /// The amount paid within the window, if the goal is a business event.
    pub paid_revenue: f64,
    /// `paid_revenue` minus the refunds of those orders.
    pub net_revenue: f64,
    /// `converted` divided by `people`, or 0. For a layer of dormant people it is the wake-up rate,
    /// and for a layer of active people the retention rate.
    pub conversion_rate: f64,
    /// The comparison with held-out people, if there is a goal and both groups have people.
    pub uplift: Option<Uplift>,
    /// Cost of the group's redeemed codes, and of its messages that have or may have arrived.
    pub cost: f64,
    /// `compared_revenue` minus what the group would have brought if it had been held out. `None`:
    /// there is no uplift, or neither group has any revenue.
    pub incremental_revenue: Option<Estimate>,
    /// `incremental_revenue` divided by `cost`, if that is not 0.
    pub return_on_cost: Option<Estimate>,
}

/// What was sent on one channel.
#[derive(Debug, Clone, PartialEq)]
pub struct ChannelResult {
    /// Name of the channel.
    pub channel: String,
    /// Number of messages that have arrived or may have arrived.
    pub messages: u64,
    /// Those of them that were sent while the channel had no price.
    pub unpriced_messages: u64,
    /// Their cost.
    pub cost: f64,
    /// The people who clicked a link in one of them.
    pub clicked: PeopleNumber,
}

/// The arms of one random test: variants of the same layer, or the arms of a split.
#[derive(Debug, Clone, PartialEq)]
pub struct Comparison {
    /// The campaign's step. `None` in a single send.
    pub step: Option<ComparedStep>,
    /// The layer that the variants are for.
    pub layer: Option<String>,
    /// In the order of the document. The first is the baseline.
    pub arms: Vec<ComparisonArm>,
    /// Whether one of them is the best.
    pub verdict: Verdict,
    /// Whether the arms have no uplift, because the held-out people at the step may differ.
    pub holdout_not_comparable: bool,
}

/// The step of a [`Comparison`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ComparedStep {
    /// Its ID.
    pub id: String,
    /// From 1. An edit of its arms begins the next.
    pub generation: u32,
    /// Whether it is a split, and not a message.
    pub is_split: bool,
    /// Whether the variants are those of its fallback.
    pub is_fallback: bool,
}

/// One arm, and its differences from the baseline where they are measured.
#[derive(Debug, Clone, PartialEq)]
pub struct ComparisonArm {
    /// Its results. In a campaign, they include the people whose message was skipped.
    pub row: ReportRow,
    /// In conversion rate.
    pub conversion_difference: Option<Estimate>,
    /// In revenue per person.
    pub revenue_difference: Option<Estimate>,
    /// In the share of people who clicked.
    pub click_difference: Option<Estimate>,
}

/// What a [`Comparison`] shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Verdict {
    /// One arm beats every other.
    Winner {
        /// Its index.
        arm: usize,
        /// What it is best at.
        metric: Metric,
    },
    /// No arm is clearly the best so far.
    Undecided,
    /// No arm is clearly the best, and the results are final.
    NoDifference,
    /// There is neither a goal nor a link.
    NoMetric,
    /// Some variants could be rendered for fewer people, so the arms are not comparable.
    UnequalSkips,
}

impl Verdict {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl Comparison {
    pub(super) fn of(arms: Vec<ComparisonArm>, verdict: Verdict) -> Self {
        Self {
            step: None,
            layer: None,
            arms,
            verdict,
            holdout_not_comparable: false,
        }
    }
}

impl ComparisonArm {
    pub(super) fn alone(row: ReportRow) -> Self {
        Self {
            row,
            conversion_difference: None,
            revenue_difference: None,
            click_difference: None,
        }
    }
}

/// A number of people, and the segment expression that selects them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeopleNumber {
    /// Number of people.
    pub count: u64,
    /// The expression.
    pub expr: String,
}
