//! The results of each offer, and its effect against the hold-out.
//!
//! The unit is the person, however many impressions they had. An offer can change which offer a
//! person gets next, so the comparison groups people by their first one, and opens the goal's
//! window there. As in a campaign, a merged person is held out only if all of their draws are.
//!
//! The hold-out is the lowest parts of a draw, so a change of its size shows as parts that were
//! both treated and held out. The comparison omits everyone in those parts, whenever they visited,
//! which leaves two random samples of the same people.

use std::collections::BTreeMap;

use futures::TryStreamExt;
use tagma_core::{OneId, sql_text::quoted, time::print_timestamp};
use tagma_delivery::{
    GoalRow,
    report::{Estimate, Metric, Unit, added_per_person},
    spec::Goal,
    visibility::slot_source,
};

use crate::{
    Host, Result, SlotDocument, SlotRow,
    decision::part,
    host::{CLICKED, SHOWN, WITHHELD},
    slot::{PARTS, holdout_seed},
};

/// Below these, an interval is too wide to say anything.
const GROUP_PEOPLE_MIN: usize = 30;
const CONVERSIONS_MIN: usize = 10;

/// The report of a slot.
#[derive(Debug, Clone, PartialEq)]
pub struct SlotReport {
    /// The offers of the document, and then removed ones that have rows.
    pub offers: Vec<OfferReport>,
    /// All offers together.
    pub total: OfferReport,
    /// Whether the slot has a goal.
    pub has_goal: bool,
    /// Whether the goal has amounts.
    pub has_revenue: bool,
}

/// The results of an offer. `OfferReport` in the API describes the fields.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct OfferReport {
    /// Empty for the total.
    pub name: String,
    /// Its title.
    pub title: String,
    /// The people who saw it.
    pub reach: u64,
    /// Their segment expression.
    pub reach_expr: String,
    /// Number of impressions.
    pub impressions: u64,
    /// The people who clicked it.
    pub clicked: u64,
    /// Their segment expression.
    pub clicked_expr: String,
    /// Number of clicks.
    pub clicks: u64,
    /// Those of `reach` who converted.
    pub converted: u64,
    /// Their revenue.
    pub revenue: f64,
    /// The treated people who had it first.
    pub compared: u64,
    /// The held-out people who would have had it first.
    pub held_out: u64,
    /// The conclusion, or why there is none.
    pub verdict: &'static str,
    /// The difference of the conversion rates.
    pub added_conversion_rate: Option<Estimate>,
    /// The revenue that it added among `compared`.
    pub added_revenue: Option<Estimate>,
}

/// A person's rows of one offer.
struct Exposure {
    /// The position in [`History::offers`].
    offer: usize,
    /// The first impression, including withheld ones.
    first: i64,
    first_shown: i64,
    impressions: u64,
    clicks: u64,
}

#[derive(Default)]
struct PersonHistory {
    exposures: Vec<Exposure>,
    /// The OneIDs under which the person had impressions.
    draws: Vec<OneId>,
    /// Sorted by time.
    goal_rows: Vec<GoalRow>,
}

/// The rows of a slot, by person.
struct History {
    offers: Vec<String>,
    people: BTreeMap<OneId, PersonHistory>,
    holdout_seed: u32,
    /// The lowest part of the hold-out's draw that saw an offer.
    treated_from: u32,
    /// The part after the highest one from which an offer was withheld.
    withheld_until: u32,
    /// Whether the goal's rows have amounts.
    has_revenue: bool,
}

impl History {
    fn add(&mut self, row: SlotRow) {
        if ![SHOWN, WITHHELD, CLICKED].contains(&row.event.as_str()) {
            return;
        }
        let known = self.offers.iter().position(|name| *name == row.offer);
        let offer = known.unwrap_or(self.offers.len());
        if known.is_none() {
            self.offers.push(row.offer);
        }
        let person = self.people.entry(row.oneid).or_default();
        let draw: Option<OneId> = row
            .decision
            .split('-')
            .next()
            .and_then(|id| id.parse().ok());
        let draw = draw.unwrap_or(row.oneid);
        if !person.draws.contains(&draw) {
            person.draws.push(draw);
        }
        let exposure = person.exposure(offer);
        if row.event == CLICKED {
            exposure.clicks += 1;
            return;
        }
        exposure.first = exposure.first.min(row.time);
        let drawn = part(self.holdout_seed, draw);
        if row.event == SHOWN {
            exposure.first_shown = exposure.first_shown.min(row.time);
            exposure.impressions += 1;
            self.treated_from = self.treated_from.min(drawn);
        } else {
            self.withheld_until = self.withheld_until.max(drawn + 1);
        }
    }

    /// Whether a change of the hold-out has moved one of the person's draws to the other group.
    fn has_changed_group(&self, person: &PersonHistory) -> bool {
        let moved = self.treated_from..self.withheld_until;
        let mut draws = person.draws.iter();
        draws.any(|&draw| moved.contains(&part(self.holdout_seed, draw)))
    }

    async fn add_goal_rows(&mut self, host: &dyn Host, goal: &Goal) -> Result<()> {
        let until = host.now() + 1;
        let exposures = self.people.values().flat_map(|person| &person.exposures);
        let from = exposures.fold(until, |from, exposure| from.min(exposure.first));
        let mut pages = host.goal_rows(goal, from, until).await?;
        while let Some(page) = pages.try_next().await? {
            for row in page {
                if let Some(person) = self.people.get_mut(&row.oneid) {
                    person.goal_rows.push(row);
                }
            }
        }
        for person in self.people.values_mut() {
            person
                .goal_rows
                .sort_by_key(|row| (row.time, row.is_refund));
        }
        Ok(())
    }

    /// The numbers of one offer, or of all, and its treated and held-out people.
    fn results(&self, offer: Option<usize>, within: i64) -> (OfferReport, [Vec<Unit>; 2]) {
        let is_included = |exposure: &&Exposure| offer.is_none_or(|one| one == exposure.offer);
        let mut report = OfferReport::default();
        let mut groups = [Vec::new(), Vec::new()];
        for (&oneid, person) in &self.people {
            let own = person.exposures.iter().filter(is_included);
            let clicks: u64 = own.clone().map(|one| one.clicks).sum();
            report.clicks += clicks;
            report.clicked += u64::from(clicks > 0);
            report.impressions += own.clone().map(|one| one.impressions).sum::<u64>();
            let shown = own.filter(|one| one.impressions > 0);
            if let Some(start) = shown.map(|one| one.first_shown).min() {
                let revenue = person.revenue(start, within);
                report.reach += 1;
                report.converted += u64::from(revenue.is_some());
                report.revenue += revenue.unwrap_or(0.0);
            }
            if self.has_changed_group(person) {
                continue;
            }
            let impressions = person.exposures.iter().filter(|one| one.first < i64::MAX);
            let first = impressions.min_by_key(|one| (one.first, one.offer));
            if let Some(first) = first.filter(is_included) {
                let revenue = person.revenue(first.first, within);
                let is_held_out = person.exposures.iter().all(|one| one.impressions == 0);
                groups[usize::from(is_held_out)].push(Unit {
                    draws: person.draws.len() as u32,
                    cluster: oneid,
                    converted: revenue.is_some(),
                    clicked: clicks > 0,
                    revenue: revenue.unwrap_or(0.0),
                });
            }
        }
        (report, groups)
    }
}

impl PersonHistory {
    fn exposure(&mut self, offer: usize) -> &mut Exposure {
        let known = self.exposures.iter().position(|one| one.offer == offer);
        let position = known.unwrap_or(self.exposures.len());
        if known.is_none() {
            self.exposures.push(Exposure {
                offer,
                first: i64::MAX,
                first_shown: i64::MAX,
                impressions: 0,
                clicks: 0,
            });
        }
        &mut self.exposures[position]
    }

    /// The revenue in the window that opens at `start`, by a campaign's rules. `None`: the person
    /// did not convert.
    fn revenue(&self, start: i64, within: i64) -> Option<f64> {
        let rows = self.goal_rows.iter().filter(|row| row.time >= start);
        let rows = rows.filter(|row| row.time < start + within || row.earliest <= start);
        // A refund that precedes the conversion belongs to an earlier purchase.
        let values = rows.skip_while(|row| row.is_refund).map(|row| row.value);
        let values = values.map(|value| if value.is_finite() { value } else { 0.0 });
        values.reduce(|sum, value| sum + value)
    }
}

impl OfferReport {
    fn compare(&mut self, groups: [Vec<Unit>; 2], slot: &SlotDocument, history: &History) {
        let conversions = groups.iter().flatten().filter(|one| one.converted).count();
        let [treated, held_out] = groups;
        self.compared = treated.len() as u64;
        self.held_out = held_out.len() as u64;
        let is_small = treated.len().min(held_out.len()) < GROUP_PEOPLE_MIN;
        self.verdict = if slot.goal.is_none() {
            "no_goal"
        } else if is_small && history.treated_from < history.withheld_until {
            "holdout_changed"
        } else if slot.holdout_thousandths() == 0 && held_out.is_empty() {
            "no_holdout"
        } else if is_small || conversions < CONVERSIONS_MIN {
            "too_little_data"
        } else {
            self.added_conversion_rate = added_per_person(&treated, &held_out, Metric::Conversion);
            let revenue = added_per_person(&treated, &held_out, Metric::Revenue);
            let revenue = revenue.filter(|_| history.has_revenue);
            self.added_revenue = revenue.map(|one| one.times(treated.len() as f64));
            match self.added_revenue.or(self.added_conversion_rate) {
                Some(effect) if effect.low > 0.0 => "positive",
                Some(effect) if effect.high < 0.0 => "negative",
                _ => "unclear",
            }
        };
    }
}

/// Reports on the impressions and clicks since a time, or on all.
///
/// # Errors
/// Those of the host.
pub async fn report(
    host: &dyn Host,
    slot: &SlotDocument,
    since: Option<i64>,
) -> Result<SlotReport> {
    let source = slot_source(slot.name.as_str());
    let since = since.map(|time| time.clamp(0, host.now() + 1));
    let mut history = History {
        offers: slot.offers.iter().map(|one| one.name.to_string()).collect(),
        people: BTreeMap::new(),
        holdout_seed: holdout_seed(&slot.name),
        treated_from: PARTS,
        withheld_until: 0,
        has_revenue: false,
    };
    let mut pages = host.rows_of_slot(&source, since.unwrap_or(0)).await?;
    while let Some(page) = pages.try_next().await? {
        page.into_iter().for_each(|row| history.add(row));
    }
    if let Some(goal) = &slot.goal {
        history.add_goal_rows(host, goal).await?;
        history.has_revenue = host.has_revenue(goal).await?;
    }
    let within = slot.goal.as_ref().map_or(0, |goal| goal.within.micros());
    let table = host.outcomes_table();
    let mut rows = format!("{} WHERE campaign = '{source}'", quoted(&table));
    rows.extend(since.map(|time| format!(" AND ts >= TIMESTAMP '{}'", print_timestamp(time))));
    let of_offer = |offer: Option<usize>| {
        let (mut report, groups) = history.results(offer, within);
        report.compare(groups, slot, &history);
        let mut rows = rows.clone();
        if let Some(position) = offer {
            report.name.clone_from(&history.offers[position]);
            let titles = slot.offers.get(position).map(|one| one.title.clone());
            report.title = titles.unwrap_or_default();
            rows.push_str(&format!(" AND variant = '{}'", report.name));
        }
        report.reach_expr = format!("EXISTS (SELECT 1 FROM {rows} AND event = '{SHOWN}')");
        report.clicked_expr = format!("EXISTS (SELECT 1 FROM {rows} AND event = '{CLICKED}')");
        report
    };
    Ok(SlotReport {
        offers: Vec::from_iter((0..history.offers.len()).map(Some).map(of_offer)),
        total: of_offer(None),
        has_goal: slot.goal.is_some(),
        has_revenue: history.has_revenue,
    })
}
