//! Exports and PostgreSQL sessions in a cluster with authentication whose leader is killed.

use std::{
    fs,
    net::SocketAddr,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    thread,
};

use anyhow::{Context, Result, anyhow, ensure};
use tagma_tests::harness::{
    Authority, Client, Gates, Process, Program, free_address, wait_until, write_file,
};
use tokio::runtime::Runtime;
use tokio_postgres::Client as Session;

use super::files::{Snapshot, directories};
use crate::postgres::client::{connect, rows, sqlstate};

const SECRET: &str = "0123456789abcdef0123456789abcdef";
const PASSWORD: &str = "correct horse battery";
const COORDINATORS: usize = 3;
const PEOPLE: usize = 300;

const AFTER_PART: &str = "export.after_part";
const BEFORE_MANIFEST: &str = "export.before_manifest";

/// The SQLSTATE of a cluster that has no leader.
const UNAVAILABLE: &str = "57P03";

const COUNT: &str = "SELECT count(*) FROM members";

/// Three coordinators, each with a PostgreSQL port, and then a worker.
struct Nodes {
    programs: Vec<Program>,
    processes: Vec<Process>,
    ports: Vec<SocketAddr>,
    admin: Client,
    gates: Gates,
    directory: PathBuf,
    runtime: Runtime,
}

#[test]
fn exports_and_sessions_outlive_the_leader() -> Result<()> {
    skip_without_crash_points!();
    let directory = tempfile::tempdir()?;
    let mut nodes = Nodes::start(directory.path())?;
    check(&mut nodes).map_err(|error| {
        let logs = nodes.processes.iter();
        let logs = logs.map(|process| process.failure("its state").to_string());
        anyhow!("{error:#}\n{}", Vec::from_iter(logs).join("\n"))
    })
}

fn check(nodes: &mut Nodes) -> Result<()> {
    nodes.define()?;
    let mut sessions = Vec::new();
    for node in 0..COORDINATORS {
        let session = nodes.log_in(node)?;
        let open = "BEGIN ISOLATION LEVEL REPEATABLE READ; \
                    DECLARE c CURSOR FOR SELECT n FROM members ORDER BY n; FETCH c";
        assert_eq!(nodes.values(&session, open)?, ["0"]);
        sessions.push(session);
    }

    let (killed, partial) = nodes.kill_leader_at(AFTER_PART)?;
    wait_until("the abandoned snapshot is deleted", || {
        Ok((!partial.exists()).then_some(()).ok_or(String::new()))
    })?;
    nodes.load(PEOPLE..PEOPLE + 1)?;
    let lost = sessions.remove(killed);
    ensure!(nodes.values(&lost, COUNT).is_err());
    let rest = Vec::from_iter((1..PEOPLE).map(|n| n.to_string()));
    for session in &sessions {
        assert_eq!(nodes.values(session, "FETCH ALL c")?, rest);
        assert_eq!(nodes.values(session, COUNT)?, [PEOPLE.to_string()]);
        nodes.values(session, "COMMIT")?;
        nodes.wait_for_count(session, PEOPLE + 1)?;
    }
    nodes.restart(killed)?;
    nodes.wait_for_count(&nodes.log_in(killed)?, PEOPLE + 1)?;

    // The catalog has the manifest, so the next leader completes this very snapshot.
    let (killed, partial) = nodes.kill_leader_at(BEFORE_MANIFEST)?;
    let completed = Snapshot::open(&partial)?;
    assert_eq!(completed.column("people", "oneid")?.len(), PEOPLE + 1);

    // A pool's test of a connection fails without a quorum, and the connection then recovers.
    let (second, last) = ((killed + 1) % COORDINATORS, (killed + 2) % COORDINATORS);
    let session = nodes.log_in(last)?;
    nodes.processes[second].kill()?;
    let failed = wait_until("the empty query fails", || {
        let failed = nodes.values(&session, "").err();
        Ok(failed.ok_or(String::new()))
    })?;
    assert_eq!(sqlstate(Err::<(), _>(failed))?, UNAVAILABLE);
    nodes.restart(killed)?;
    nodes.restart(second)?;
    nodes.wait_for_count(&session, PEOPLE + 1)?;
    check_purge(nodes)
}

/// A purge deletes what earlier leaders wrote.
fn check_purge(nodes: &Nodes) -> Result<()> {
    nodes
        .admin
        .until_done(&["count", "TRUE", "--linearizable"])?;
    let before = directories(&nodes.lake());
    ensure!(before.len() >= 2, "{before:?}");
    let erase = ["privacy", "erase", "--yes", "--purge", "member:M5"];
    nodes.admin.ask(&erase)?;
    ensure!(before.iter().all(|old| !old.exists()), "{before:?}");
    let snapshot = Snapshot::reported(&nodes.admin.ask(&["export", "run", "lake"])?)?;
    assert_eq!(snapshot.column("people", "oneid")?.len(), PEOPLE);
    assert_eq!(snapshot.count("identifiers", "value", "M5")?, 0);
    Ok(())
}

impl Nodes {
    fn start(directory: &Path) -> Result<Self> {
        for (name, content) in [("secret", SECRET), ("password", PASSWORD)] {
            fs::write(directory.join(name), content)?;
            fs::set_permissions(directory.join(name), fs::Permissions::from_mode(0o600))?;
        }
        let authority = Authority::new(directory, "ca")?;
        let tls = authority.issue("node")?.internal_flags(&authority);
        let (gates, path) = (Gates::new()?, directory.display());
        let program = |name: String, line: String| {
            let line = format!("{line} --data {path}/{name} --store {path}/store");
            let points = gates.setting(&[AFTER_PART, BEFORE_MANIFEST]);
            Program {
                arguments: Vec::from_iter(line.split(' ').map(str::to_owned).chain(tls.clone())),
                variables: vec![("TAGMA_FAILPOINTS".to_owned(), points)],
                log: directory.join(format!("{name}.log")),
                name,
            }
        };
        let internal = [free_address()?, free_address()?, free_address()?];
        let [one, two, three] = internal.map(|address| format!("https://{address}"));
        let (mut programs, mut ports, mut endpoints) = (Vec::new(), Vec::new(), Vec::new());
        for (id, own) in (1..).zip(internal) {
            let (listen, port) = (free_address()?, free_address()?);
            let line = format!(
                "coordinator --id {id} --peers 1={one},2={two},3={three} --listen {listen} \
                 --internal-listen {own} --advertise https://{own} --postgres {port} --shards 2 \
                 --auth --key {path}/secret --admin-token-file {path}/secret \
                 --admin-password-file {path}/password --channel-file-roots {path}/out"
            );
            programs.push(program(format!("c{id}"), line));
            ports.push(port);
            endpoints.push(format!("http://{listen}"));
        }
        let own = free_address()?;
        let line = format!(
            "worker --name w1 --listen {own} --advertise https://{own} \
             --coordinators {one},{two},{three}"
        );
        programs.push(program("w1".to_owned(), line));
        let processes = programs.iter().map(|one| Process::start(one, None));
        Ok(Self {
            processes: processes.collect::<Result<_>>()?,
            programs,
            ports,
            admin: Client::new(&endpoints.join(",")).with_token(Some(SECRET)),
            gates,
            directory: directory.to_owned(),
            runtime: Runtime::new()?,
        })
    }

    fn restart(&mut self, node: usize) -> Result<()> {
        self.processes[node].kill()?;
        self.processes[node] = Process::start(&self.programs[node], None)?;
        Ok(())
    }

    fn lake(&self) -> PathBuf {
        self.directory.join("out/lake")
    }

    fn define(&self) -> Result<()> {
        wait_until("the cluster serves, and has its first admin", || {
            let counted = self.admin.ask(&["count", "TRUE", "--linearizable"]);
            let users = counted.and_then(|_| self.admin.ask(&["user", "list"]));
            let users = users.map_or_else(|error| error.to_string(), |users| users.to_string());
            Ok(users.contains("\"admin\"").then_some(()).ok_or(users))
        })?;
        let documents = format!(
            "{{identifier: member, priority: 1}}\n---\n\
             table: members\nkind: attributes\nidentifiers: {{member: member}}\n\
             columns: {{n: int}}\n---\n\
             export: lake\ndestination: {{location: {}/out}}\nidentifiers: [member]\nkeep: 10\n",
            self.directory.display()
        );
        let file = write_file(&self.directory, "all.yaml", &documents)?;
        let apply = ["apply", "-f", &file];
        self.admin.until_done(&apply)?;
        self.load(0..PEOPLE)?;
        (0..COORDINATORS).try_for_each(|node| self.wait_for_count(&self.log_in(node)?, PEOPLE))
    }

    fn load(&self, numbers: std::ops::Range<usize>) -> Result<()> {
        let name = format!("rows-{}.csv", numbers.start);
        let lines = String::from_iter(numbers.map(|n| format!("M{n},{n}\n")));
        let file = write_file(&self.directory, &name, &format!("member,n\n{lines}"))?;
        let load = ["load", &file, "--table", "members"];
        self.admin.until_done(&load).map(drop)
    }

    /// Kills the leader when `tagma export run` reaches `point`, and checks that the command still
    /// gets a whole snapshot. Returns the killed node and the directory that it left unfinished.
    fn kill_leader_at(&mut self, point: &'static str) -> Result<(usize, PathBuf)> {
        let coordinators = self.processes[..COORDINATORS].iter();
        let gates = coordinators.map(|process| self.gates.shut(process.id(), point));
        let gates = gates.collect::<Result<Vec<_>>>()?;
        let admin = self.admin.clone();
        let running = thread::spawn(move || admin.ask(&["export", "run", "lake"]));
        let leader = wait_until("the run reaches the gate", || {
            let leader = gates.iter().position(|gate| gate.standing() > 0);
            Ok(leader.ok_or(String::new()))
        })?;
        let mut partial = directories(&self.lake());
        partial.retain(|path| !path.join("manifest.json").exists());
        ensure!(partial.len() == 1, "{partial:?}");
        self.processes[leader].kill()?;
        drop(gates);
        let reported = running.join().ok().context("the command panicked")??;
        let snapshot = Snapshot::reported(&reported)?;
        let index = snapshot.manifest["log_index"].to_string();
        let counted = self.admin.until_done(&["count", "TRUE", "--at", &index])?;
        assert_eq!(counted["count"], snapshot.column("people", "oneid")?.len());
        Ok((leader, partial.remove(0)))
    }

    /// A session with a password, which the leader checks. The node may still be starting.
    fn log_in(&self, node: usize) -> Result<Session> {
        wait_until("the login succeeds", || {
            let session = connect(self.ports[node], "admin", PASSWORD);
            let session = self.runtime.block_on(session);
            Ok(session.map_err(|error| format!("{error:#}")))
        })
    }

    /// The first column of a result.
    fn values(&self, session: &Session, sql: &str) -> Result<Vec<String>> {
        let rows = self.runtime.block_on(rows(session, sql))?;
        let values = rows.iter().filter_map(|row| row.get(0));
        Ok(values.map(str::to_owned).collect())
    }

    /// Fails at an error that waiting cannot end, such as a closed connection.
    fn wait_for_count(&self, session: &Session, expected: usize) -> Result<()> {
        wait_until("the session counts all rows", || {
            Ok(match self.values(session, COUNT) {
                Ok(found) if found == [expected.to_string()] => Ok(()),
                Ok(found) => Err(found.concat()),
                failed => {
                    // A follower may not have applied the table's definition yet.
                    let code = sqlstate(failed)?;
                    ensure!([UNAVAILABLE, "42P01"].contains(&code.as_str()), "{code}");
                    Err(code)
                }
            })
        })
    }
}
