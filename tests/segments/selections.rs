//! People chosen by rank and by lot, against the oracle. Ties and lots go by OneIDs, so the
//! oracle's world has those of the shards here.

use std::collections::{BTreeMap, BTreeSet};

use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_core::{
    LogIndex, OneId,
    schema::{Name, TagKind},
    segment::{Amount, Expr, Predicate, Scalar, conjuncts, leaves, parse, print},
};
use tagma_tests::{
    generate::{Coverage, Generator, Question, WorldShape, random_world},
    oracle::{OracleError, SegmentDefinition, World},
};

use crate::{
    cluster::Cluster,
    scope::{Moment, plan, plans},
    seeds::{Named, Run, command},
};

/// Worlds of a run, and questions about each.
const QUESTIONS: u64 = 12;

/// Draws sets that choose people, out of sets that others draw.
struct Chooser<'r> {
    rng: &'r mut StdRng,
    sets: Vec<Expr>,
    metrics: Vec<Scalar>,
    /// Uses of each form.
    drawn: &'r mut BTreeMap<&'static str, u64>,
}

impl Chooser<'_> {
    fn pick<T: Clone>(rng: &mut StdRng, from: &[T]) -> T {
        from[rng.random_range(0..from.len())].clone()
    }

    fn within(&mut self, depth: u32) -> Box<Expr> {
        Box::new(match self.rng.random_range(0..4) {
            0 => Expr::All,
            1 if depth > 0 => self.choice(depth - 1),
            2 if depth > 0 => self.set(depth - 1),
            _ => Self::pick(self.rng, &self.sets),
        })
    }

    fn amount(&mut self) -> Amount {
        match self.rng.random_range(0..3) {
            0 => Amount::People(self.rng.random_range(1..=20)),
            1 => Amount::People(self.rng.random_range(1..=400)),
            _ => Amount::Percent(self.rng.random_range(1..=Amount::WHOLE)),
        }
    }

    fn choice(&mut self, depth: u32) -> Expr {
        let (form, expr) = match self.rng.random_range(0..3) {
            0 => {
                let metric = Self::pick(self.rng, &self.metrics);
                let (amount, within) = (self.amount(), self.within(depth));
                let top = Expr::Top {
                    metric,
                    amount,
                    within,
                };
                ("top", top)
            }
            1 => {
                let (amount, within) = (self.amount(), self.within(depth));
                let seed = self.rng.random_range(0..4);
                let sample = Expr::Sample {
                    amount,
                    seed,
                    within,
                };
                ("sample", sample)
            }
            _ => {
                let of = self.rng.random_range(1..=5);
                let number = self.rng.random_range(0..of);
                let seed = self.rng.random_range(0..4);
                ("bucket", Expr::Bucket { number, of, seed })
            }
        };
        *self.drawn.entry(form).or_default() += 1;
        expr
    }

    /// A choice among other sets.
    fn set(&mut self, depth: u32) -> Expr {
        let (choice, other) = (self.choice(depth), Self::pick(self.rng, &self.sets));
        match self.rng.random_range(0..5) {
            0 => Expr::And(vec![other, choice]),
            1 => Expr::Or(vec![choice, other]),
            2 => Expr::And(vec![choice, Expr::Not(Box::new(other))]),
            3 => Expr::Not(Box::new(choice)),
            _ => choice,
        }
    }
}

/// What people can be ranked by: tags, and what is computed from them.
fn metrics(world: &World) -> Vec<Scalar> {
    let mut texts = vec![
        String::from("1"),
        String::from("CASE WHEN TRUE THEN 2.5 END"),
        String::from("(SELECT sum(amount) FROM events)"),
        String::from("(SELECT max(ts) FROM events WHERE paid)"),
        String::from("(SELECT avg(total) FROM orders)"),
    ];
    for (name, tag) in &world.tags {
        let name = print(&Expr::Leaf(Scalar::Tag(name.clone())));
        match tag.kind {
            TagKind::Int | TagKind::Decimal { .. } => texts.extend([
                name.clone(),
                name.clone(),
                format!("coalesce({name}, 0) - 7"),
                format!("{name} / 3"),
                format!("{name} - (SELECT count(*) FROM events)"),
            ]),
            TagKind::Date | TagKind::Timestamp => texts.extend([
                name.clone(),
                name.clone(),
                format!("date_trunc('month', {name})"),
                format!("days_between({name}, today())"),
            ]),
            _ => {}
        }
    }
    let metric = |text: &String| match parse(&format!("({text}) IS NULL")) {
        Ok(Expr::Leaf(Scalar::IsNull { value, .. })) => *value,
        other => panic!("{text}: {other:?}"),
    };
    texts.iter().map(metric).collect()
}

/// Whether constant folding removes a failing operand, as in `x AND FALSE`. The oracle evaluates
/// every operand, so it has no answer for such a set; `errors.rs` tests the rule.
fn folds_an_error(moment: Moment<'_>, expr: &Expr) -> bool {
    match expr {
        Expr::And(parts) | Expr::Or(parts) => match plan(moment, expr).expect("binds").root {
            Predicate::All | Predicate::Nothing => {
                let found = moment
                    .world
                    .evaluate(expr, moment.index, moment.as_of, moment.zone);
                found.is_err()
            }
            _ => parts.iter().any(|part| folds_an_error(moment, part)),
        },
        Expr::Not(within) | Expr::Top { within, .. } | Expr::Sample { within, .. } => {
            folds_an_error(moment, within)
        }
        _ => false,
    }
}

/// Asks the shards and the oracle the same question.
fn check(world: &World, cluster: &Cluster, question: &Question, rng: &mut StdRng) {
    let world = world.renamed(cluster.ids());
    let Question {
        ref expr,
        index,
        as_of,
        zone,
        ..
    } = *question;
    let moment = Moment::of(&world, question);
    let mut parts = vec![expr];
    parts.extend(conjuncts(expr));
    let steps = parts.len();
    parts.extend(leaves(expr));
    let bound = plans(moment, &parts).expect("binds");
    let found = cluster.decided(bound, index);
    let expected = match world.evaluate(expr, index, as_of, zone) {
        Ok(people) => people,
        Err(OracleError::Overflow | OracleError::OutOfTime) => {
            let plan = found.map(|bound| bound.plan(0).expect("the whole"));
            let failed = plan.and_then(|plan| cluster.members(&plan, index));
            assert!(failed.is_err(), "{expr}");
            return;
        }
        Err(error) => panic!("{expr}: {error}"),
    };
    let bound = found.expect("evaluates");
    let plan = bound.plan(0).expect("the whole");
    let members = cluster.members(&plan, index).expect("evaluates");
    let members: BTreeSet<OneId> = members.iter().map(|person| cluster.ids()[person]).collect();
    assert_eq!(members, expected, "{} shards: {expr}", cluster.shards());

    let waterfall = world.waterfall(expr, index, as_of, zone).expect("as above");
    let found = cluster.steps(&plan, &bound.predicates[1..steps], index);
    let sizes: Vec<u64> = waterfall.iter().map(|step| step.remaining).collect();
    assert_eq!(found.expect("evaluates")[1..], sizes, "{expr}");

    let people: Vec<OneId> = cluster.people().collect();
    let person = people[rng.random_range(0..people.len())];
    let inside = cluster.contains(&plan, index, person).expect("evaluates");
    assert_eq!(inside, expected.contains(&cluster.ids()[&person]), "{expr}");
    let why = cluster.why(&plan, &bound.predicates[steps..], index, person);
    let why = why.expect("evaluates").unwrap_or_default();
    for (leaf, answer) in parts[steps..].iter().zip(why) {
        let people = world.evaluate(leaf, index, as_of, zone).expect("as above");
        assert_eq!(
            answer.holds,
            people.contains(&cluster.ids()[&person]),
            "{leaf}"
        );
    }
}

#[test]
fn people_chosen_by_rank_and_by_lot_equal_the_oracle() {
    let test = "people_chosen_by_rank_and_by_lot_equal_the_oracle";
    let chosen = Name::new("chosen").expect("a name");
    let run = Run::new(360);
    let _named = Named::new(command(test, run.seed));
    let mut rng = StdRng::seed_from_u64(run.seed);
    let mut drawn = BTreeMap::new();
    for number in 0..run.questions.div_ceil(QUESTIONS) {
        let seed = run.seed.wrapping_add(number);
        let mut world = random_world(seed, WorldShape::SMALL);
        let questions: Vec<Question> = {
            let mut generator = Generator::new(&world, seed, Coverage::default());
            (0..QUESTIONS)
                .map(|_| generator.question_up_to(3))
                .collect()
        };
        let clusters = [1, 3, 8].map(|shards| Cluster::new(&world, shards));
        let metrics = metrics(&world);
        for mut question in questions.iter().cloned() {
            let Question {
                index, as_of, zone, ..
            } = question;
            let saved = rng.random_range(0..4) == 0;
            // A saved segment is evaluated in the default zone.
            let zone = if saved { world.zone } else { zone };
            // The others were drawn for other moments, where they may be errors now.
            let fits = |expr: &Expr| world.audit(expr, index, as_of, zone).is_ok();
            let sets = questions.iter().map(|other| other.expr.clone());
            let mut chooser = Chooser {
                rng: &mut rng,
                sets: sets.filter(fits).collect(),
                metrics: metrics.clone(),
                drawn: &mut drawn,
            };
            let moment = Moment {
                world: &world,
                index,
                as_of,
                zone,
            };
            question.expr = std::iter::repeat_with(|| chooser.set(2).normalize())
                .find(|expr| !folds_an_error(moment, expr))
                .expect("the iterator is endless");
            if saved {
                let expr = std::mem::replace(&mut question.expr, Expr::Segment(chosen.clone()));
                let definition = SegmentDefinition { expr, zone: None };
                world.save_segment(chosen.clone(), LogIndex(0), Some(definition));
            }
            for cluster in &clusters {
                check(&world, cluster, &question, &mut rng);
            }
        }
    }
    assert!(
        drawn.len() == 3 && drawn.values().all(|n| *n >= 100),
        "{drawn:?}"
    );
}
