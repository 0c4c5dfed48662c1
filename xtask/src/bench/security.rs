//! What TLS and a token add to the latency of a count.
//!
//! Two servers hold the same people: one is open, and the other requires TLS and an API token. They
//! are measured in alternation, so that a change in the machine's load affects both.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::report::{Figure, Report, Target};
use super::subject::Subject;
use super::{Scale, customers, segment};
use crate::demo::client::{Client, decimal, number};
use crate::demo::server::Server;

/// What TLS and a token may add to the median, in milliseconds.
const ADDED_MS_MAX: f64 = 0.2;

/// The overhead does not depend on the data, and a short count shows it best.
const PEOPLE_MAX: u64 = 100_000;

/// `openssl` commands that create a CA, and a certificate for 127.0.0.1 that it signs.
const OPENSSL: [&str; 3] = [
    "req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -keyout ca.key -out ca.crt",
    "req -newkey rsa:2048 -nodes -subj /CN=tagma -keyout tls.key -out tls.csr",
    "x509 -req -in tls.csr -CA ca.crt -CAkey ca.key -set_serial 1 -extfile tls.ext -out tls.crt",
];

/// A server and its client.
struct Side {
    server: Server,
    client: Client,
}

/// Starts both servers and compares their median latencies.
pub(crate) fn measure(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    let people = scale.people.min(PEOPLE_MAX);
    println!("\n==> security: counts over {people} people, with and without TLS and a token");
    let file = subject.file("customers.csv");
    customers::write(&file, people, scale.seed)?;
    let mut sides = [Side::open(subject)?, Side::secure(subject)?];
    for Side { client, .. } in &sides {
        client.load(&file, customers::LOAD)?;
        client.apply(&customers::tag_documents())?;
        client.ask_quietly(&["tag", "run"])?;
    }
    let expected = segment::count_bools(people, scale.seed);
    let mut medians = [Vec::new(), Vec::new()];
    for _ in 0..scale.runs {
        for side in [0, 1, 1, 0] {
            medians[side].push(sides[side].median_ms(scale.calls, expected)?);
        }
    }
    let [open, secure] = medians.map(median);
    let unit = format!("ms, median of {} runs each", 2 * scale.runs);
    report.add(
        Figure::new("added to a count by TLS and a token", secure - open, unit)
            .target(Target::AtMost(ADDED_MS_MAX))
            .beside("p50 ms without", open)
            .beside("p50 ms with", secure),
    );
    sides.iter_mut().try_for_each(|side| side.server.stop())
}

impl Side {
    fn open(subject: &Subject) -> Result<Self> {
        let server = Server::start(subject.program(), &subject.file("open"))?;
        let client = Client::new(subject.program(), server.endpoint(), subject.folder());
        Self::when_ready(server, client)
    }

    fn secure(subject: &Subject) -> Result<Self> {
        create_secrets(subject.folder())?;
        let path = |name: &str| subject.file(name).to_string_lossy().into_owned();
        let flags = [
            "--auth",
            &format!("--admin-token-file={}", path("admin.token")),
            &format!("--tls-cert={}", path("tls.crt")),
            &format!("--tls-key={}", path("tls.key")),
        ];
        let server = Server::start_with(subject.program(), &subject.file("secure"), &flags)?;
        let endpoint = server.endpoint().replace("http://", "https://");
        let client = Client::new(subject.program(), &endpoint, subject.folder());
        let client = client.with_flags(&["--ca-cert=ca.crt", "--token-file=admin.token"]);
        let mut side = Self::when_ready(server, client)?;
        // A stored token, as applications use, takes another path than the admin's secret.
        let create = ["token", "create", "bench", "--role", "engineer"];
        let created = side.client.ask_quietly(&create)?;
        let token = created["secret"]
            .as_str()
            .context("no token was returned")?;
        fs::write(subject.file("api.token"), token)?;
        let flags = &["--ca-cert=ca.crt", "--token-file=api.token"];
        side.client = side.client.with_flags(flags);
        Ok(side)
    }

    fn when_ready(mut server: Server, client: Client) -> Result<Self> {
        server.wait_until(|_| client.is_ready())?;
        Ok(Self { server, client })
    }

    /// The median latency of one run, whose count must be `expected`.
    fn median_ms(&self, calls: u32, expected: u64) -> Result<f64> {
        let calls = calls.to_string();
        let command = ["bench", "count", segment::bools(), "--calls", &calls];
        let result = self.client.ask_quietly(&command)?;
        let count = number(&result, &["count"])?;
        ensure!(
            count == expected,
            "found {count} people, expected {expected}"
        );
        decimal(&result, "p50_ms")
    }
}

/// Writes a CA, a server certificate and an admin token into `directory`.
fn create_secrets(directory: &Path) -> Result<()> {
    fs::write(directory.join("tls.ext"), "subjectAltName=IP:127.0.0.1")?;
    for arguments in OPENSSL.into_iter().chain(["rand -hex -out admin.token 32"]) {
        let mut command = Command::new("openssl");
        command.args(arguments.split(' ')).current_dir(directory);
        let output = command.output().context("cannot run `openssl`")?;
        let message = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "openssl {arguments}: {message}");
    }
    Ok(())
}

/// The median of an even, non-zero number of values.
fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    let middle = values.len() / 2;
    values[middle - 1].midpoint(values[middle])
}
