//! Point reads of random people over HTTP, compared with PostgreSQL's reads by primary key.
//!
//! Two Tagma servers, one of them with `--auth`, and PostgreSQL hold the same people. One client
//! drives them in alternation, so that a change in the machine's load affects all of them.

mod driver;
mod http;
mod offers;
mod people;
mod postgres;
pub(crate) mod transfer;

use std::fs;
use std::net::SocketAddr;

use anyhow::{Context, Result};

use self::driver::{Connection, Driver, Read};
use self::http::{Call, HttpConnection};
use self::postgres::{Postgres, Statements};
use super::report::{Figure, Report, Target, median};
use super::{Scale, Subject};
use crate::cargo::Workspace;
use crate::demo::client::Client;
use crate::demo::server::{Server, free_address};

/// The share of the rate that must remain with `--auth`.
const AUTH_SHARE_MIN: f64 = 0.7;

/// The share of the rate of `Lookup` that `Decide` must reach.
const DECIDE_SHARE_MIN: f64 = 0.5;

/// The 99th percentile at half of the maximum rate, in milliseconds.
const P99_MS_MAX: f64 = 10.0;

/// A round of profiles has this many times fewer calls, because they take longer.
const PROFILE_DIVISOR: u32 = 10;

/// A loaded server.
struct Tagma {
    server: Server,
    http: SocketAddr,
    /// An API token of the role `service`, if the server requires one.
    token: Option<String>,
}

/// What all measurements use.
struct Comparison {
    driver: Driver,
    open: Tagma,
    with_auth: Tagma,
    postgres: Postgres,
    runs: u32,
}

/// Loads the three servers, and measures them.
pub(crate) fn measure(
    workspace: &Workspace,
    subject: &Subject,
    scale: &Scale,
    report: &mut Report,
) -> Result<()> {
    println!("\n==> lookup: point reads among {} people", scale.people);
    let file = subject.file(people::FILE);
    people::write(&file, scale.people, scale.seed)?;
    let mut comparison = Comparison {
        postgres: Postgres::start(workspace, &file)?,
        open: Tagma::start(subject, false)?,
        with_auth: Tagma::start(subject, true)?,
        driver: Driver::new(scale),
        runs: scale.runs,
    };
    comparison.measure("is a person in an audience", Call::Contains, report)?;
    comparison.measure("20 tags of a person", Call::Lookup, report)?;
    comparison.measure_decisions(report)?;
    let driver = comparison.driver.with_fewer_calls(PROFILE_DIVISOR);
    let connect = || comparison.open.connect(Call::Profile);
    let rates = (0..scale.runs).map(|_| driver.rate(&connect, Read::Tags));
    let rate = median(rates.collect::<Result<_>>()?);
    report.add(Figure::new("profile without rows", rate, "calls/s"));
    comparison.open.server.stop()?;
    comparison.with_auth.server.stop()
}

impl Comparison {
    fn measure(&self, what: &str, call: Call, report: &mut Report) -> Result<()> {
        let read = call.read();
        let sides: [&dyn Fn() -> Result<Box<dyn Connection>>; 4] = [
            &|| self.open.connect(call),
            &|| self.with_auth.connect(call),
            &|| self.postgres.connect(read, Statements::Text),
            &|| self.postgres.connect(read, Statements::Prepared),
        ];
        let mut rates: [Vec<f64>; 4] = Default::default();
        for _ in 0..self.runs {
            for (connect, rates) in sides.iter().zip(&mut rates) {
                rates.push(self.driver.rate(*connect, read)?);
            }
        }
        let [open, with_auth, text, prepared] = rates.map(median);
        report.add(
            Figure::new(what, open / prepared, "times PostgreSQL's rate")
                .target(Target::AtLeast(1.0))
                .beside("Tagma, calls/s", open)
                .beside("PostgreSQL, queries/s", text)
                .beside("PostgreSQL with prepared statements, queries/s", prepared)
                .beside("ratio to unprepared statements", open / text),
        );
        report.add(self.latency(what, call, open)?);
        let share = with_auth / open;
        report.add(
            Figure::new(format!("{what}, with --auth"), share, "of the rate")
                .target(Target::AtLeast(AUTH_SHARE_MIN))
                .beside("calls/s", with_auth),
        );
        Ok(())
    }

    /// Measures `Decide` in alternation with `Lookup`.
    fn measure_decisions(&self, report: &mut Report) -> Result<()> {
        let what = "a decision among 20 offers";
        let mut rates: [Vec<f64>; 2] = Default::default();
        for _ in 0..self.runs {
            for (call, rates) in [Call::Decide, Call::Lookup].into_iter().zip(&mut rates) {
                rates.push(self.driver.rate(&|| self.open.connect(call), call.read())?);
            }
        }
        let [decide, lookup] = rates.map(median);
        report.add(
            Figure::new(what, decide / lookup, "of the rate of Lookup")
                .target(Target::AtLeast(DECIDE_SHARE_MIN))
                .beside("Decide, calls/s", decide)
                .beside("Lookup of 20 tags, calls/s", lookup),
        );
        report.add(self.latency(what, Call::Decide, decide)?);
        Ok(())
    }

    /// The 99th percentile at half of `rate`.
    fn latency(&self, what: &str, call: Call, rate: f64) -> Result<Figure> {
        let connect = || self.open.connect(call);
        let p99s = (0..self.runs).map(|_| self.driver.p99_ms(&connect, call.read(), rate / 2.0));
        let p99 = median(p99s.collect::<Result<_>>()?);
        let latency = Figure::new(format!("{what}, at half the rate"), p99, "ms, p99");
        Ok(latency.target(Target::AtMost(P99_MS_MAX)))
    }
}

impl Tagma {
    fn start(subject: &Subject, has_auth: bool) -> Result<Self> {
        let http = free_address()?;
        let token_file = subject.file("lookup-admin.token");
        let listen = format!("--http={http}");
        let admin = format!("--admin-token-file={}", token_file.display());
        let (name, flags) = if has_auth {
            fs::write(&token_file, driver::secret())?;
            ("lookup-auth", vec![&*listen, "--auth", &admin])
        } else {
            ("lookup-open", vec![&*listen])
        };
        let mut server = Server::start_with(subject.program(), &subject.file(name), &flags)?;
        let mut client = Client::new(subject.program(), server.endpoint(), subject.folder());
        if has_auth {
            client = client.with_flags(&["--token-file=lookup-admin.token"]);
        }
        server.wait_until(|_| client.is_ready())?;
        people::load(&client)?;
        client.apply(&offers::document())?;
        let mut token = None;
        if has_auth {
            let created = client.ask_quietly(&["token", "create", "bench", "--role", "service"])?;
            let secret = created["secret"].as_str();
            token = Some(secret.context("no token was returned")?.to_owned());
        }
        Ok(Self {
            server,
            http,
            token,
        })
    }

    fn connect(&self, call: Call) -> Result<Box<dyn Connection>> {
        let connection = HttpConnection::open(self.http, call, self.token.as_deref())?;
        Ok(Box::new(connection))
    }
}
