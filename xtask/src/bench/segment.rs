//! Questions about people: asked one after the other over gRPC by a client with an open line.
//!
//! Latency is measured in the client, after warm-up calls that load the tag sections into memory.
//! Each call has its own `as_of`, and equivalent spellings of an expression alternate, so a result
//! cache could not help. `tagma bench count` and `tagma bench contains` take the same measurements
//! on any cluster.

use std::time::Instant;

use anyhow::{Result, ensure};
use serde_json::Value;

use super::Scale;
use super::customers::{self, Customer};
use super::report::{Figure, Report, Target};
use super::subject::{Cluster, Subject};
use crate::demo::client::{decimal, number};

/// Limit of A AND B AND NOT C at two million people.
const BOOLS_MS: f64 = 2.0;
/// People who are asked about one by one.
const ASKED: u64 = 50;

/// A question: spellings that mean the same, and who is in.
struct Question {
    what: &'static str,
    exprs: &'static [&'static str],
    holds: fn(&Customer) -> bool,
    target: Option<Target>,
}

const QUESTIONS: [Question; 3] = [
    Question {
        what: "count A AND B AND NOT C",
        exprs: &[
            "vip AND app AND NOT churned",
            "NOT churned AND app AND vip",
            "app AND NOT (churned OR NOT vip)",
        ],
        holds: |c| c.vip && c.app && !c.churned,
        target: Some(Target::AtMost(BOOLS_MS)),
    },
    Question {
        what: "count city IN (10) AND age range",
        exprs: &[
            "city IN ('city_003', 'city_010', 'city_017', 'city_024', 'city_031', 'city_038', \
             'city_045', 'city_052', 'city_059', 'city_066') AND age BETWEEN 25 AND 35",
            "age BETWEEN 25 AND 35 AND city IN ('city_066', 'city_059', 'city_052', 'city_045', \
             'city_038', 'city_031', 'city_024', 'city_017', 'city_010', 'city_003')",
        ],
        holds: |c| {
            let is_near = |city| (3..=66).contains(&city) && city % 7 == 3;
            c.city.is_some_and(is_near) && c.age.is_some_and(|age| (25..=35).contains(&age))
        },
        target: None,
    },
    Question {
        what: "count numeric range",
        exprs: &[
            "spend BETWEEN 1000 AND 2500",
            "spend >= 1000 AND spend <= 2500",
        ],
        holds: |c| (100_000..=250_000).contains(&c.spend),
        target: None,
    },
];

/// Loads the people, computes their tags, asks.
pub(crate) fn measure(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    println!("\n==> segment: {} people", scale.people);
    let cluster = subject.cluster()?;
    let (rate, seconds) = prepare(subject, &cluster, scale)?;
    let load = Figure::new("load people, 7 columns, CSV", rate, "rows/s, one run");
    report.add(load);
    report.add(Figure::new("compute 6 SQL tags", seconds, "s, one run"));
    for question in &QUESTIONS {
        question.measure(&cluster, scale, report)?;
    }
    contains(&cluster, scale, report)?;
    cluster.stop()
}

/// Loads the people and computes their tags: rows a second of the first, seconds of the second.
pub(super) fn prepare(subject: &Subject, cluster: &Cluster, scale: &Scale) -> Result<(f64, f64)> {
    let people = subject.file("customers.csv");
    customers::write(&people, scale.people, scale.seed)?;
    let started = Instant::now();
    let answer = cluster.client.load(&people, customers::LOAD)?;
    let rate = scale.people as f64 / started.elapsed().as_secs_f64();
    let created = number(&answer, &["loads", "0", "created"])?;
    ensure!(
        created == scale.people,
        "the load created {created} people, expected {}",
        scale.people
    );
    std::fs::remove_file(&people)?;
    cluster.client.apply(&customers::tag_documents())?;
    let started = Instant::now();
    cluster.client.ask_quietly(&["tag", "run"])?;
    Ok((rate, started.elapsed().as_secs_f64()))
}

/// A AND B AND NOT C.
pub(super) fn bools() -> &'static str {
    QUESTIONS[0].exprs[0]
}

/// Whether a customer matches [`bools`].
pub(super) fn is_in_bools(customer: &Customer) -> bool {
    (QUESTIONS[0].holds)(customer)
}

/// How many of the first `people` generated customers match [`bools`].
pub(super) fn count_bools(people: u64, seed: u64) -> u64 {
    let customers = (1..=people).map(|number| Customer::new(seed, number));
    customers.filter(QUESTIONS[0].holds).count() as u64
}

/// Times the question, whose answer is right.
pub(super) fn ask_bools(cluster: &Cluster, scale: &Scale) -> Result<Value> {
    QUESTIONS[0].ask(cluster, scale)
}

impl Question {
    /// What the client tells of its calls, once its answer is the generator's own.
    fn ask(&self, cluster: &Cluster, scale: &Scale) -> Result<Value> {
        let calls = scale.calls.to_string();
        let mut command = vec!["bench", "count", "--calls", &calls];
        command.extend(self.exprs);
        let answer = cluster.client.ask_quietly(&command)?;
        let people = (1..=scale.people).map(|number| Customer::new(scale.seed, number));
        let expected = people.filter(|customer| (self.holds)(customer)).count() as u64;
        let count = number(&answer, &["count"])?;
        ensure!(
            count == expected,
            "{}: found {count} people, expected {expected}",
            self.what
        );
        Ok(answer)
    }

    fn measure(&self, cluster: &Cluster, scale: &Scale, report: &mut Report) -> Result<()> {
        let answer = self.ask(cluster, scale)?;
        let figure = latency(self.what, &answer, scale.calls)?
            .beside("people", number(&answer, &["count"])? as f64)
            .beside(
                "p50 ms inside the server",
                decimal(&answer, "server_p50_ms")?,
            );
        report.add(figure.target(self.target));
        Ok(())
    }
}

fn contains(cluster: &Cluster, scale: &Scale, report: &mut Report) -> Result<()> {
    let calls = scale.calls.to_string();
    let Question { exprs, holds, .. } = &QUESTIONS[0];
    let asked = || (1..=scale.people).step_by((scale.people / ASKED).max(1) as usize);
    let people: Vec<String> = asked()
        .map(|number| format!("crm_id:C{number:09}"))
        .collect();
    let mut command = vec!["bench", "contains", exprs[0], "--calls", &calls];
    for person in &people {
        command.extend(["--person", person]);
    }
    let answer = cluster.client.ask_quietly(&command)?;
    let expected: Vec<bool> = asked()
        .map(|number| holds(&Customer::new(scale.seed, number)))
        .collect();
    ensure!(
        answer["contains"] == Value::from(expected),
        "contains: the membership results differ from the generated data"
    );
    let what = "membership of one person in A AND B AND NOT C";
    report.add(latency(what, &answer, scale.calls)?);
    Ok(())
}

fn latency(what: &str, answer: &Value, calls: u32) -> Result<Figure> {
    let p50 = decimal(answer, "p50_ms")?;
    let figure = Figure::new(what, p50, format!("ms, p50 of {calls}"))
        .beside("p99 ms", decimal(answer, "p99_ms")?)
        .beside("max ms", decimal(answer, "max_ms")?);
    Ok(figure.with_load_average())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_question_splits_the_people() {
        for question in &QUESTIONS {
            let people = (1..=20_000).map(|number| Customer::new(7, number));
            let inside = people.filter(|customer| (question.holds)(customer)).count();
            assert!(
                (100..19_900).contains(&inside),
                "{}: {inside}",
                question.what
            );
        }
    }

    #[test]
    fn the_cities_of_the_expression_are_those_of_the_predicate() {
        let (expr, holds) = (QUESTIONS[1].exprs[0], QUESTIONS[1].holds);
        for city in 0..300 {
            let mut customer = Customer::new(7, 1);
            (customer.city, customer.age) = (Some(city), Some(30));
            let is_named = expr.contains(&customers::city(city));
            assert_eq!(holds(&customer), is_named, "{city}");
        }
    }
}
