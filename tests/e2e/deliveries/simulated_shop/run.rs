//! Feeds a history to a server, with undone loads, wrong merges and kills in between.
//!
//! A payment's deadline is a row, not a timer, so that no verdict depends on the machine's speed.

use anyhow::{Context, Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_core::time::print_timestamp;
use tagma_tests::findings::test_seed;
use tagma_tests::harness::{Server, has_crash_points, wait_until};

use super::{
    capture,
    history::{Feed, History, Order, PEOPLE, csv},
    judge::{Judge, Message},
};
use crate::deliveries::shop::{Shop, phone, text};
use crate::streams::kafka_double::KafkaDouble;

const ROUNDS: usize = 16;
const DOCUMENTS: &str = "
table: sales
kind: keyed
key: [id]
key_scope: table
version: version
timezone: UTC
time: at
identifiers: {member_no: member_no}
columns: {id: int, at: timestamp, status: text, version: int}
---
table: deadlines
kind: events
time: at
identifiers: {member_no: member_no}
columns: {id: int, at: timestamp}
---
table: preferences
kind: attributes
identifiers: {member_no: member_no}
columns: {marketing: text}
---
campaign: remind
start: {event: {table: sales, where: status = 'Placed', key: id, cancel: status <> 'Placed'}}
steps:
  - wait_for: {table: deadlines, key: id, timeout: 1d, then: '2'}
    next: end
  - send: {channel: hook, content: {text: 'remind {{ event.id }}'}}
---
campaign: thanks
start: {event: {table: sales, where: status = 'Paid', key: id, cancel: status = 'Cancelled'}}
steps:
  - send: {channel: hook, content: {text: 'thanks {{ event.id }}'}}
";

#[test]
fn change_capture_sends_the_right_messages() -> Result<()> {
    simulate(Feed::Changes, test_seed(), None)
}

#[test]
fn overlapping_exports_send_the_right_messages() -> Result<()> {
    simulate(Feed::Exports, test_seed(), None)
}

#[test]
fn full_dumps_send_the_right_messages() -> Result<()> {
    simulate(Feed::Dumps, test_seed(), None)
}

#[test]
fn a_reminder_for_a_cancelled_order_is_found() -> Result<()> {
    ensure!(
        has_crash_points()?,
        "the binary must be built with `failpoints`"
    );
    let outcome = simulate(
        Feed::Exports,
        1,
        Some("bug.entries_ignore_their_rows=return"),
    );
    let error = format!("{:#}", outcome.err().context("the bug went unnoticed")?);
    ensure!(error.contains("forbidden: "), "{error}");
    Ok(())
}

fn simulate(feed: Feed, seed: u64, bug: Option<&'static str>) -> Result<()> {
    let (server, shop) = Shop::on_server(PEOPLE)?;
    let mut simulation = Simulation {
        server,
        shop,
        feed,
        broker: KafkaDouble::start("sales", 2)?,
        bug,
        random: StdRng::seed_from_u64(seed),
        history: History::default(),
        judge: Judge::default(),
    };
    let outcome = simulation.run();
    outcome.map_err(|error| {
        simulation
            .server
            .process()
            .failure(&format!("TAGMA_SEED={seed}: {error:#}"))
    })
}

fn now() -> Result<i64> {
    Ok(std::time::UNIX_EPOCH.elapsed()?.as_micros().try_into()?)
}

struct Simulation {
    server: Server,
    shop: Shop,
    broker: KafkaDouble,
    feed: Feed,
    bug: Option<&'static str>,
    random: StdRng,
    history: History,
    judge: Judge,
}

impl Simulation {
    fn run(&mut self) -> Result<()> {
        self.kill()?;
        self.shop.channel("hook", "webhook", "")?;
        let captured = DOCUMENTS
            .replace("version: version", "version: _version")
            .replace("version: int", "_version: text");
        self.shop.apply(if self.feed == Feed::Changes {
            &captured
        } else {
            DOCUMENTS
        })?;
        self.load_preferences()?;
        self.shop.run(
            "consent bind preferences.marketing --agrees yes --blank refuses",
            &[],
        )?;
        self.shop.run("campaign start remind", &[])?;
        self.shop.run("campaign start thanks", &[])?;
        let mut unreported = 0;
        for round in 0..ROUNDS {
            self.history.advance(round, now()?, &mut self.random);
            // Sometimes a file is late, and the server acts on what it knows.
            if self.feed == Feed::Changes || self.random.random_bool(0.8) {
                self.report(unreported)
                    .with_context(|| format!("round {round}"))?;
                unreported = round + 1;
            }
            self.announce_deadlines(0.3)?;
        }
        self.announce_deadlines(1.0)?;
        self.wait_until_idle()?;
        self.settle()?;
        ensure!(
            self.judge.received.len() >= 10,
            "too few messages to show anything"
        );
        Ok(())
    }

    fn report(&mut self, from: usize) -> Result<()> {
        self.load_preferences()?;
        let rows = self.history.report(self.feed, from, &mut self.random);
        self.load_orders(&rows)?;
        self.judge.reveal(&rows);
        self.settle()?;
        match self.random.random_range(0..3) {
            0 if self.feed != Feed::Changes => {
                let id = self.shop.run("load list", &[])?["loads"][0]["id"].to_string();
                self.shop.run("load undo", &[&id])?;
                // Long enough for the campaigns to see the earlier state.
                #[allow(clippy::disallowed_methods, reason = "the duration of a fault")]
                std::thread::sleep(std::time::Duration::from_millis(1_500));
                self.load_orders(&rows)?;
            }
            1 => {
                // Each round has its own pair, because an unmerge separates two people for good.
                let [one, other] = [from, PEOPLE - 1 - from].map(|n| format!("member_no:M{n}"));
                self.shop.run("identity merge", &[&one, &other])?;
                self.shop.run("identity unmerge", &[&other])?;
            }
            _ => {}
        }
        Ok(())
    }

    fn load_orders(&self, rows: &[Order]) -> Result<()> {
        let command = match self.feed {
            Feed::Dumps => "load --table sales --replace",
            Feed::Changes => return capture::stream(&self.broker, &self.shop.client, rows),
            Feed::Exports => "load --table sales",
        };
        self.shop
            .run(command, &[&self.shop.file("sales.csv", &csv(rows))?])
            .map(drop)
    }

    fn load_preferences(&mut self) -> Result<()> {
        let refusing = &self.history.refusing;
        let answer = |n| if refusing.contains(&n) { "no" } else { "yes" };
        let rows = String::from_iter((0..PEOPLE).map(|n| format!("M{n},{}\n", answer(n))));
        self.shop
            .load("preferences", &format!("member_no,marketing\n{rows}"))?;
        self.judge.refusing.clone_from(refusing);
        Ok(())
    }

    fn announce_deadlines(&mut self, share: f64) -> Result<()> {
        let at = print_timestamp(now()?);
        let mut rows = Vec::new();
        for order in self.judge.not_yet_due() {
            if self.random.random_bool(share) {
                self.judge.announce_deadline(&order);
                rows.push(format!("M{},{},{at}\n", order.person, order.id));
            }
        }
        if !rows.is_empty() {
            self.shop
                .load("deadlines", &format!("member_no,id,at\n{}", rows.concat()))?;
        }
        self.settle()
    }

    fn kill(&mut self) -> Result<()> {
        self.server.relaunch(self.bug)?;
        self.server.wait_ready()
    }

    /// Sometimes kills the server, and waits until each required message is there or `unknown`.
    fn settle(&mut self) -> Result<()> {
        if self.random.random_bool(0.15) {
            self.kill()?;
        }
        wait_until("the required messages arrive", || {
            self.receive()?;
            for ((person, campaign), count) in self.judge.missing() {
                let excused = format!(
                    "n = {person} AND (SELECT count(*) FROM delivery_outcomes \
                     WHERE campaign = '{campaign}' AND outcome = 'unknown') >= {count}"
                );
                if self.shop.run("count", &[&excused])?["count"] != 1 {
                    return Ok(Err(format!("M{person} lacks {count} of `{campaign}`")));
                }
            }
            Ok(Ok(()))
        })
    }

    fn receive(&mut self) -> Result<()> {
        let received = std::mem::take(&mut self.shop.hook.state().received);
        for one in received {
            let (campaign, order) = text(&one.content["text"])?
                .split_once(' ')
                .context("a text")?;
            let person = (0..PEOPLE).find(|&n| phone(n) == one.address);
            self.judge.receive(&Message {
                person: person.context("a customer's number")?,
                campaign: campaign.to_owned(),
                order: order.parse()?,
            })?;
        }
        Ok(())
    }

    fn wait_until_idle(&self) -> Result<()> {
        wait_until("every entry has ended", || {
            let campaign = self.shop.run("campaign show remind", &[])?;
            Ok((campaign["active"] == 0)
                .then_some(())
                .ok_or(campaign.to_string()))
        })
    }
}
