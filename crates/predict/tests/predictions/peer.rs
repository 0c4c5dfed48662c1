//! The Python process that runs a server and the reference libraries.

use std::{
    env,
    io::{BufRead, BufReader, Lines, Write},
    process::{Child, ChildStdout, Command, Stdio},
};

use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tagma_core::{
    document::{Document, parse_documents},
    schema::TableSchema,
};

const SCRIPT: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../xtask/peers/prediction_peer.py"
);

/// The script's exit code on a machine that cannot create a Python environment.
const NO_VENV: i32 = 3;

pub(crate) struct Peer {
    child: Child,
    results: Lines<BufReader<ChildStdout>>,
}

impl Peer {
    /// `None`, after a `skipped` line, without Python or the `tagma` binary.
    pub(crate) fn start() -> Option<Self> {
        let peer = Self::spawn();
        if peer.is_none() {
            println!("skipped: needs python3 with venv and pip, and the binary in TAGMA_BIN");
        }
        peer
    }

    fn spawn() -> Option<Self> {
        let mut command = Command::new("python3");
        command.arg(SCRIPT).arg(env::var_os("TAGMA_BIN")?);
        command.env("OMP_NUM_THREADS", "1");
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .ok()?;
        let results = BufReader::new(child.stdout.take().expect("a pipe")).lines();
        let mut peer = Self { child, results };
        if peer.results.next().is_some() {
            return Some(peer);
        }
        let status = peer.child.wait().expect("an exit status");
        assert_eq!(status.code(), Some(NO_VENV), "{SCRIPT} failed");
        None
    }

    /// Calls a method of `Peer` in `prediction_methods.py`: an array of its name and arguments.
    pub(crate) fn call<T: DeserializeOwned>(&mut self, request: Value) -> T {
        let input = self.child.stdin.as_mut().expect("a pipe");
        input
            .write_all(format!("{request}\n").as_bytes())
            .expect("a running peer");
        let Some(Ok(line)) = self.results.next() else {
            panic!("the peer failed on {:.5000}", request.to_string());
        };
        serde_json::from_str(&line).expect("a result of the expected type")
    }

    /// Starts a new server with these table documents, and returns their schemas.
    pub(crate) fn serve(&mut self, shards: u32, zone: &str, tables: &str) -> Vec<TableSchema> {
        self.call::<()>(json!(["start", shards, zone, tables]));
        let documents = parse_documents(tables, "tables.yaml").expect("valid documents");
        let schemas = documents.into_iter().filter_map(|document| match document {
            Document::Table(table) => Some(table),
            _ => None,
        });
        schemas.collect()
    }

    /// The rows of a query, as text. NULL is empty.
    pub(crate) fn sql(&mut self, query: &str, as_of: &str) -> Vec<Vec<String>> {
        self.call(json!(["sql", query, as_of]))
    }
}

impl Drop for Peer {
    /// The end of its input makes the script stop its server.
    fn drop(&mut self) {
        drop(self.child.stdin.take());
        let _status = self.child.wait();
    }
}
