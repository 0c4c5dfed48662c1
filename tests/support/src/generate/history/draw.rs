//! Generates a history from a seed.

use chrono_tz::Tz;
use rand::{
    RngExt, SeedableRng,
    rngs::StdRng,
    seq::{IndexedRandom, SliceRandom},
};
use tagma_core::{
    AsOf, LogIndex,
    schema::{Name, TableKind, TagKind},
    segment::{Expr, parse},
};

use super::{
    super::{Coverage, Generator, values::Source, world::random_zone},
    aggregate::Aggregate,
    definitions,
    global::Everybody,
    ledger::Ledger,
    list::Listed,
    named,
    rows::Crowd,
    step::{Change, Step, Way},
    table::{Column, Table},
    tag::{From, TagPlan},
};
use crate::oracle::{SegmentDefinition, World};

/// The size of a history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HistoryShape {
    /// The approximate number of people to create.
    pub people: u32,
    /// The number of stages. Between stages, a test may restart processes.
    pub stages: u32,
    /// The maximum number of rows in one write, apart from those that create people.
    pub rows: u32,
}

/// The steps to perform, and the expected state after each.
#[derive(Debug, Clone)]
pub struct History {
    /// The cluster's time zone.
    pub zone: Tz,
    /// The tables.
    pub tables: Vec<Table>,
    /// The steps of each stage. The very first step defines the tables and tags.
    pub stages: Vec<Vec<Step>>,
    /// The expected state of people, tags, tables, segments and lists after every change.
    pub world: World,
}

impl History {
    /// Generates a history. The same seed and shape always give the same one.
    pub fn draw(seed: u64, shape: HistoryShape) -> Self {
        let mut rng = StdRng::seed_from_u64(seed);
        let zone = random_zone(&mut rng);
        let (tables, plans) = tables_and_tags(&mut rng);
        let ledger = Ledger::new(zone, &tables);
        let mut draw = Draw {
            rng,
            shape,
            tables,
            plans,
            ledger,
            crowd: Crowd::default(),
        };
        let stages = (0..shape.stages).map(|stage| draw.stage(stage)).collect();
        Self {
            zone,
            tables: draw.tables,
            stages,
            world: draw.ledger.world,
        }
    }
}

/// Where a tag's values come from.
#[derive(Clone, Copy)]
enum Origin {
    Facts(Aggregate),
    Traits,
}

/// The tags that are computed from rows: name, kind, whether values include outliers, and source.
/// Each kind occurs at least twice.
fn listed(scale: u8) -> [(&'static str, TagKind, bool, Origin); 20] {
    use Origin::{Facts, Traits};
    let decimal = |precision, scale| TagKind::Decimal { precision, scale };
    let recent = Aggregate::MaxSince(9_000);
    [
        ("is_vip", TagKind::Bool, false, Traits),
        ("有效", TagKind::Bool, false, Facts(Aggregate::Any)),
        ("city", TagKind::Category, false, Traits),
        ("order", TagKind::Category, false, Facts(Aggregate::Max)),
        ("channel", TagKind::Category, true, Facts(Aggregate::Min)),
        ("age", TagKind::Int, false, Traits),
        ("count", TagKind::Int, false, Facts(Aggregate::Count)),
        ("total", TagKind::Int, false, Facts(Aggregate::Sum)),
        ("wide_int", TagKind::Int, true, Facts(recent)),
        ("ltv", decimal(18, 2), false, Facts(Aggregate::Sum)),
        ("金额", decimal(12, scale), false, Traits),
        ("wide_decimal", decimal(18, 6), true, Facts(Aggregate::Max)),
        ("birthday", TagKind::Date, false, Traits),
        ("date", TagKind::Date, true, Facts(Aggregate::Min)),
        (
            "last_order",
            TagKind::Timestamp,
            false,
            Facts(Aggregate::Max),
        ),
        ("timestamp", TagKind::Timestamp, true, Traits),
        ("interests", TagKind::Set, false, Facts(Aggregate::All)),
        ("标签", TagKind::Set, true, Facts(Aggregate::All)),
        ("nickname", TagKind::Text, false, Traits),
        ("address", TagKind::Text, true, Facts(Aggregate::Max)),
    ]
}

/// A live tag of each supported form: its name, the tag whose column it reads, and its aggregate.
const LIVE: [(&str, &str, Aggregate); 6] = [
    ("count_live", "count", Aggregate::Count),
    ("total_live", "ltv", Aggregate::Sum),
    ("least_live", "last_order", Aggregate::Min),
    ("greatest_live", "date", Aggregate::Max),
    ("first_live", "order", Aggregate::First),
    ("last_live", "wide_int", Aggregate::Last),
];

fn live(name: &str, of: &str, aggregate: Aggregate, plans: &[TagPlan]) -> Option<TagPlan> {
    let other = plans.iter().find(|plan| plan.name.as_str() == of)?;
    let From::Rows { table, column, .. } = other.from else {
        return None;
    };
    let from = From::Rows {
        table,
        column,
        aggregate,
    };
    Some(TagPlan {
        is_live: true,
        ..TagPlan::new(named(name), other.kind, from)
    })
}

fn tables_and_tags(rng: &mut StdRng) -> (Vec<Table>, Vec<TagPlan>) {
    let table = |name, kind| Table {
        name,
        kind,
        columns: Vec::new(),
    };
    let mut tables = vec![
        table("facts", TableKind::Events),
        table("traits", TableKind::Attributes),
    ];
    let mut plans = Vec::new();
    for (name, kind, extreme, origin) in listed(rng.random_range(0..=6)) {
        let (table, aggregate) = match origin {
            Origin::Facts(aggregate) => (0, aggregate),
            Origin::Traits => (1, Aggregate::Latest),
        };
        let column = tables[table].columns.len();
        tables[table].columns.push(Column {
            name: format!("c{column}"),
            source: Source::new(column_kind(kind), extreme, rng),
            presence: *[0.2, 0.6, 0.9, 1.0].choose(rng).unwrap_or(&1.0),
        });
        let from = From::Rows {
            table,
            column,
            aggregate,
        };
        plans.push(TagPlan::new(named(name), kind, from));
    }
    let live = LIVE.map(|(name, of, aggregate)| live(name, of, aggregate, &plans));
    plans.extend(live.into_iter().flatten());
    add_keyed(&mut tables, rng);
    for (name, kind, of) in [
        ("age_before", TagKind::Int, "age"),
        ("interests_before", TagKind::Set, "interests"),
        ("never_run", TagKind::Category, "city"),
    ] {
        plans.push(TagPlan::new(named(name), kind, From::Tag(named(of))));
    }
    for (name, how) in [
        ("place", Everybody::Place),
        ("above_mean", Everybody::AboveMean),
        ("oldest", Everybody::Oldest),
        ("older", Everybody::Older),
    ] {
        plans.push(TagPlan::new(
            named(name),
            TagKind::Int,
            From::Everybody(how),
        ));
    }
    let rules = From::Rules(rules().to_vec());
    plans.push(TagPlan::new(named("stage"), TagKind::Category, rules));
    (tables, plans)
}

/// Adds the keyed table `orders`, the reference table `products`, and a `sku` column to events.
fn add_keyed(tables: &mut Vec<Table>, rng: &mut StdRng) {
    let mut column = |name: &str, kind, presence| Column {
        name: name.to_owned(),
        source: Source::new(kind, false, rng),
        presence,
    };
    let amount = TagKind::Decimal {
        precision: 12,
        scale: 2,
    };
    tables[0].columns.push(column("sku", TagKind::Int, 0.9));
    let orders = vec![
        column("id", TagKind::Int, 1.0),
        column("changed", TagKind::Int, 0.9),
        column("total", amount, 0.9),
        column("status", TagKind::Category, 0.9),
        column("paid", TagKind::Bool, 0.8),
        column("day", TagKind::Date, 0.9),
    ];
    let products = vec![
        column("sku", TagKind::Int, 1.0),
        column("changed", TagKind::Int, 0.9),
        column("price", amount, 0.9),
        column("brand", TagKind::Category, 0.9),
    ];
    let named = [
        ("orders", TableKind::Keyed, orders),
        ("products", TableKind::Reference, products),
    ];
    tables.extend(named.map(|(name, kind, columns)| Table {
        name,
        kind,
        columns,
    }));
}

/// The rules of a rule-based tag. No condition can fail, and some people match several.
fn rules() -> [(Expr, String); 5] {
    let rules = [
        ("is_vip AND ltv >= 100", "vip"),
        (
            "has_any(interests, '上海', 'Shanghai') OR city = '杭州'",
            "near",
        ),
        (
            "(SELECT count(*) FROM orders WHERE paid) >= 2 AND NOT is_vip",
            "buyer",
        ),
        ("age > 20 AND last_order IS NOT NULL", "active"),
        ("NOT age_before > 60", "it's the rest"),
    ];
    rules.map(|(condition, value)| {
        let condition = parse(condition).expect("a condition");
        (condition, value.to_owned())
    })
}

/// The type of a tag's source column. For a set tag, each row holds one string.
fn column_kind(kind: TagKind) -> TagKind {
    match kind {
        TagKind::Set => TagKind::Category,
        other => other,
    }
}

struct Draw {
    rng: StdRng,
    shape: HistoryShape,
    tables: Vec<Table>,
    plans: Vec<TagPlan>,
    ledger: Ledger,
    crowd: Crowd,
}

impl Draw {
    fn stage(&mut self, stage: u32) -> Vec<Step> {
        // The first stage creates half of the people, unless it is the only one.
        let people = match stage {
            0 if self.shape.stages > 1 => self.shape.people / 2,
            0 => self.shape.people,
            _ => self.shape.people / 2 / (self.shape.stages - 1),
        };
        let (mut steps, mut passing) = (Vec::new(), None);
        if stage == 0 {
            steps.push(self.define_all());
            steps.push(self.go_live());
        }
        for table in 0..self.tables.len() {
            // Only the events and attributes tables create new people.
            let new = if table < 2 { people * 2 / 5 } else { 0 };
            steps.push(self.load(table, new));
        }
        if stage == 0 {
            steps.push(self.run(true));
            steps.extend((0..2).map(|number| self.keep(number)));
            steps.extend((0..4).map(|number| self.save(number)));
        } else {
            steps.extend(self.merge());
            steps.push(self.redefine());
            steps.push(self.keep(stage % 2));
            steps.push(self.run(false));
            let number = self.rng.random_range(0..6);
            steps.push(self.save(number));
            steps.extend(self.merge());
            let step = self.load_in_passing();
            passing = Some(step.first);
            steps.push(step);
        }
        let table = self.rng.random_range(0..2);
        steps.push(self.load(table, people / 5));
        steps.push(self.run(false));
        if stage > 0 {
            steps.extend(passing.map(|load| self.undo(load)));
            steps.extend(self.unmerge());
            steps.extend(self.roll_back());
            steps.extend(self.delete());
        }
        steps
    }

    fn define_all(&mut self) -> Step {
        let first = self.ledger.next();
        let tables = definitions::of_tables(&self.tables);
        let tags = definitions::of_tags(&self.plans, &self.tables);
        self.ledger.define(self.plans.clone());
        let change = Change::Define(format!("{tables}---\n{tags}"));
        Step { first, change }
    }

    fn go_live(&mut self) -> Step {
        let first = self.ledger.next();
        let change = Change::GoLive(self.ledger.go_live());
        Step { first, change }
    }

    /// Redefines a random subset of tags, for example from minimum to maximum.
    fn redefine(&mut self) -> Step {
        let first = self.ledger.next();
        let mut changed = Vec::new();
        // Skip live tags: they would be rerun automatically, at an unpredictable time.
        for plan in self.plans.iter_mut().filter(|plan| !plan.is_live) {
            let From::Rows { aggregate, .. } = &mut plan.from else {
                continue;
            };
            let other = match aggregate {
                Aggregate::Max => Aggregate::Min,
                Aggregate::Min => Aggregate::Max,
                Aggregate::MaxSince(hours) => Aggregate::MaxSince(*hours / 2),
                _ => continue,
            };
            if self.rng.random_bool(0.3) {
                *aggregate = other;
                changed.push(plan.clone());
            }
        }
        if changed.is_empty() {
            changed.extend(self.plans.first().cloned());
        }
        let text = definitions::of_tags(&changed, &self.tables);
        self.ledger.define(changed);
        let change = Change::Define(text);
        Step { first, change }
    }

    fn load(&mut self, table: usize, new: u32) -> Step {
        let first = self.ledger.next();
        let ways = [Way::OneByOne, Way::AtOnce, Way::Parquet, Way::Csv];
        let way = *ways.choose(&mut self.rng).unwrap_or(&Way::AtOnce);
        let count = match way {
            Way::OneByOne => self.rng.random_range(1..=4),
            Way::AtOnce => self.rng.random_range(2..=8),
            Way::Parquet | Way::Csv => 1,
        };
        let mut writes = Vec::new();
        for write in 0..count {
            let new = new / count + u32::from(write < new % count);
            let rows = new + self.rng.random_range(1..=self.shape.rows);
            let rows = self
                .crowd
                .rows(&self.tables[table], rows, new, &mut self.rng);
            self.ledger.load(table, &rows);
            writes.push(rows);
        }
        let change = Change::Load { table, way, writes };
        Step { first, change }
    }

    /// Loads a CSV file that can be undone without changing any identity.
    fn load_in_passing(&mut self) -> Step {
        let first = self.ledger.next();
        let count = self.rng.random_range(1..=self.shape.rows);
        let rows = self
            .crowd
            .passing_rows(&self.tables[0], count, &mut self.rng);
        self.ledger.load(0, &rows);
        let change = Change::Load {
            table: 0,
            way: Way::Csv,
            writes: vec![rows],
        };
        Step { first, change }
    }

    fn undo(&mut self, load: LogIndex) -> Step {
        let first = self.ledger.next();
        self.ledger.undo(load);
        let change = Change::Undo(load);
        Step { first, change }
    }

    /// Merges two random people who may be merged. The one created first survives.
    fn merge(&mut self) -> Option<Step> {
        let first = self.ledger.next();
        let people = self.ledger.joinable();
        let mut draw = || people.choose(&mut self.rng).copied();
        let (one, other) = (draw()?, draw()?);
        if one == other {
            return None;
        }
        let (survivor, loser) = (one.min(other), one.max(other));
        self.ledger.merge(loser, survivor);
        let change = Change::Merge { loser, survivor };
        Some(Step { first, change })
    }

    fn unmerge(&mut self) -> Option<Step> {
        let first = self.ledger.next();
        let loser = self.ledger.merged_away().choose(&mut self.rng).copied()?;
        self.ledger.unmerge(loser);
        let change = Change::Unmerge(loser);
        Some(Step { first, change })
    }

    fn run(&mut self, all: bool) -> Step {
        let first = self.ledger.next();
        let runs = self
            .plans
            .iter()
            .filter(|plan| plan.name.as_str() != "never_run");
        let mut tags: Vec<Name> = runs.map(|plan| plan.name.clone()).collect();
        if !all {
            tags.shuffle(&mut self.rng);
            tags.truncate(self.rng.random_range(1..=10));
        }
        let as_of = AsOf(1_672_531_200_000_000 + self.rng.random_range(0..126_144_000_000_000));
        self.ledger.run(&tags, as_of);
        let change = Change::Run { tags, as_of };
        Step { first, change }
    }

    /// Creates or replaces a static list, some of whose people may not exist yet.
    fn keep(&mut self, number: u32) -> Step {
        let first = self.ledger.next();
        let list = named(&format!("名单_{number}"));
        let entries = Listed::draw(self.shape.people, &mut self.rng);
        let is_new = self.ledger.keep(&list, entries.clone());
        let change = Change::Keep {
            list,
            entries,
            is_new,
        };
        Step { first, change }
    }

    fn save(&mut self, number: u32) -> Step {
        let first = self.ledger.next();
        let name = named(&format!("人群_{number}"));
        let definition = self.definition(&name);
        let text = definitions::of_segment(&name, &definition);
        self.ledger.save(name, Some(definition));
        let change = Change::Define(text);
        Step { first, change }
    }

    /// A random segment definition that does not refer to `name`, directly or indirectly.
    fn definition(&mut self, name: &Name) -> SegmentDefinition {
        let (seed, now) = (self.rng.random(), self.ledger.next());
        let mut generator = Generator::new(&self.ledger.world, seed, Coverage::default());
        loop {
            let question = generator.question_at(now, 3);
            let zone = self.rng.random_bool(0.5).then_some(question.zone);
            let expr = question.expr.normalized();
            let definition = SegmentDefinition { expr, zone };
            let mut saved = self.ledger.world.clone();
            saved.save_segment(name.clone(), now, Some(definition.clone()));
            let named = Expr::Segment(name.clone());
            let whole = saved.audit(&named, now, question.as_of, saved.zone);
            if whole.is_ok() {
                return definition;
            }
        }
    }

    fn delete(&mut self) -> Option<Step> {
        let first = self.ledger.next();
        let name = self
            .ledger
            .unused_segments()
            .choose(&mut self.rng)
            .cloned()?;
        self.ledger.save(name.clone(), None);
        let change = Change::Delete(name);
        Some(Step { first, change })
    }

    fn roll_back(&mut self) -> Option<Step> {
        let first = self.ledger.next();
        let name = self
            .ledger
            .rolled_forward()
            .choose(&mut self.rng)
            .cloned()?;
        self.ledger.roll_back(&name);
        let change = Change::RollBack(name);
        Some(Step { first, change })
    }
}
