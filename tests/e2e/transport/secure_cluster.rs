//! Two coordinators and a worker, with TLS for clients, mutual TLS between them, and tracing.

use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_proto::channel::{GrpcChannel, was_refused};
use tagma_proto::from_status;
use tagma_proto::pb::segment::v1::segment_service_client::SegmentServiceClient;
use tagma_proto::pb::tag::v1::{DeleteRequest, tag_service_client::TagServiceClient};
use tagma_tests::harness::{
    Authority, Client, Process, Program, count_of, free_address, wait_for_ok, wait_until,
    write_file,
};
use tokio::runtime::Runtime;
use tonic::{Code, Request, Status, body::Body};
use tower::ServiceExt;

use super::collector::{Collector, Span};

const INTERNAL_CALLS: [&str; 3] = [
    "/tagma.raft.v1.RaftService/Vote",
    "/tagma.cluster.v1.RegistryService/Register",
    "/tagma.journal.v1.JournalService/Tail",
];
const HEALTH: &str = "/grpc.health.v1.Health/Check";
const SHARDS: usize = 2;

struct Cluster {
    client_ca: Authority,
    node_ca: Authority,
    client_urls: Vec<String>,
    /// Those of the coordinators, then the worker's.
    internal_urls: Vec<String>,
    programs: Vec<Program>,
    processes: Vec<Process>,
}

#[test]
fn a_cluster_with_mutual_tls_serves_traces_and_rotates_its_ca() -> Result<()> {
    let runtime = Runtime::new()?;
    let _entered = runtime.enter();
    let directory = tempfile::tempdir()?;
    let collector = Collector::start()?;
    let mut cluster = Cluster::start(directory.path(), &collector)?;
    let checked = cluster.load(directory.path()).and_then(|()| {
        runtime.block_on(check_ports(&cluster))?;
        check_traces(&cluster, &collector, &runtime)?;
        check_rotation(&mut cluster, directory.path(), &runtime)
    });
    checked.with_context(|| Vec::from_iter(cluster.processes.iter().map(Process::log)).join("\n"))
}

async fn check_ports(cluster: &Cluster) -> Result<()> {
    let node = cluster.node_ca.issue("test")?;
    let client_port = cluster.client_ca.channel(&cluster.client_urls[0])?;
    let internal_port = node.channel(&cluster.node_ca, &cluster.internal_urls[0])?;
    for path in INTERNAL_CALLS {
        assert_eq!(call(&client_port, path).await?, Code::Unimplemented);
        assert_ne!(call(&internal_port, path).await?, Code::Unimplemented);
    }
    for url in &cluster.internal_urls {
        let without_certificate = cluster.node_ca.channel(url)?;
        let rejected = call(&without_certificate, HEALTH).await.expect_err(url);
        assert!(was_refused(&rejected), "{rejected:?}");
        assert!(rejected.message().contains("requires a client certificate"));
    }
    Ok(())
}

fn check_traces(cluster: &Cluster, collector: &Collector, runtime: &Runtime) -> Result<()> {
    let channel = cluster.client_ca.channel(&cluster.client_urls[0])?;
    let visited = "EXISTS (SELECT 1 FROM visits WHERE city = 'Atlantis')";
    let count = count_of(visited, None);
    let response = runtime.block_on(SegmentServiceClient::new(channel).count(traced(count, 1)?))?;
    let id = response.metadata().get("x-request-id");
    assert_eq!(id.context("no request id")?, "request-1");
    assert_eq!(response.into_inner().count, 1);
    let shard_count = "tagma.shard.v1.ShardService/Count";
    let segment_count = "tagma.segment.v1.SegmentService/Count";
    let path = ["shard.evaluate", shard_count, shard_count, segment_count];
    let found = wait_for_path(collector, 1, &path, SHARDS)?;
    let has_id = |span: &&Span| span.attributes.iter().any(|a| a.ends_with(b"request-1"));
    assert_eq!(found.iter().filter(has_id).count(), 2, "on both nodes");
    assert!(collector.has_seen("tagma-worker") && !collector.has_seen("Atlantis"));

    // One of the two forwards the call. The leader's error arrives as a `google.rpc.Status`.
    for (trace, url) in (2..).zip(&cluster.client_urls) {
        let mut tags = TagServiceClient::new(cluster.client_ca.channel(url)?);
        let delete = DeleteRequest {
            name: "missing".to_owned(),
            ..DeleteRequest::default()
        };
        let status = runtime.block_on(tags.delete(traced(delete, trace)?));
        let status = status.expect_err("no such tag");
        assert_eq!(status.details().first(), Some(&0x08), "{status:?}");
        assert_eq!(from_status(&status).kind.name(), "not_found");
    }
    wait_until("the leader's span inside the follower's", || {
        let spans = collector.spans()?;
        let deletes = || spans.iter().filter(|span| span.name.ends_with("/Delete"));
        let is_nested = deletes().any(|inner| deletes().any(|outer| inner.parent == outer.id));
        Ok(is_nested.then_some(()).ok_or(format!("{spans:?}")))
    })?;
    let spans = collector.spans()?;
    let is_requested = |span: &Span| (1..=3).any(|trace| span.trace == [trace; 16]);
    assert!(spans.iter().all(is_requested), "--trace-sample is 0");
    Ok(())
}

/// Waits for `leaves` spans whose ancestors have the names in `path`; returns the whole trace.
fn wait_for_path(
    collector: &Collector,
    trace: u8,
    path: &[&str],
    leaves: usize,
) -> Result<Vec<Span>> {
    wait_until("the trace is complete", || {
        let mut spans = collector.spans()?;
        spans.retain(|span| span.trace == [trace; 16]);
        let by_id = |id: &[u8]| spans.iter().find(|span| span.id == id);
        let has_path = |leaf: &&Span| {
            let ancestors = std::iter::successors(by_id(&leaf.id), |span| by_id(&span.parent));
            ancestors.map(|span| &*span.name).eq(path.iter().copied())
        };
        if spans.iter().filter(has_path).count() != leaves {
            return Ok(Err(format!("{spans:?}")));
        }
        Ok(Ok(spans))
    })
}

/// Replaces the internal CA and all node certificates while the nodes run.
fn check_rotation(cluster: &mut Cluster, directory: &Path, runtime: &Runtime) -> Result<()> {
    let old = fs::read(cluster.node_ca.path())?;
    cluster.node_ca = Authority::new(directory, "node-ca")?;
    assert_ne!(fs::read(cluster.node_ca.path())?, old);
    let node = cluster.node_ca.issue("node")?;
    for url in &cluster.internal_urls {
        let channel = node.channel(&cluster.node_ca, url)?;
        wait_for_ok("the new CA is in use", || {
            runtime.block_on(call(&channel, HEALTH))
        })?;
    }
    // The coordinators must now accept, and open, connections with their reloaded files.
    cluster.processes[2].kill()?;
    cluster.processes[2] = Process::start(&cluster.programs[2], None)?;
    assert_eq!(cluster.ask(&["count", "TRUE"])?["count"], 3);
    Ok(())
}

/// A request with the id `request-N`, in the sampled trace whose bytes are all N.
fn traced<T>(message: T, number: u8) -> Result<Request<T>> {
    let mut request = Request::new(message);
    let trace = format!("{number:02x}").repeat(16);
    let headers = request.metadata_mut();
    headers.insert(
        "traceparent",
        format!("00-{trace}-00000000000000aa-01").parse()?,
    );
    headers.insert("x-request-id", format!("request-{number}").parse()?);
    Ok(request)
}

/// Calls a method without a message. The error is a failure to get any response.
async fn call(channel: &GrpcChannel, path: &str) -> Result<Code, Status> {
    let request = http::Request::post(path).header("content-type", "application/grpc");
    let request = request.body(Body::empty()).expect("a request");
    let response = channel.clone().oneshot(request).await;
    let response = response.map_err(|error| Status::from_error(Box::new(error)))?;
    Ok(Status::from_header_map(response.headers()).map_or(Code::Ok, |status| status.code()))
}

impl Cluster {
    fn start(directory: &Path, collector: &Collector) -> Result<Self> {
        let client_ca = Authority::new(directory, "client-ca")?;
        let node_ca = Authority::new(directory, "node-ca")?;
        let client_flags = client_ca.issue("server")?.client_port_flags();
        let node_flags = node_ca.issue("node")?.internal_flags(&node_ca);
        let key = directory.join("identity.key");
        fs::write(&key, [7; 32])?;
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600))?;
        let public = [free_address()?, free_address()?];
        let internal = [free_address()?, free_address()?, free_address()?];
        let url = |address: SocketAddr| format!("https://localhost:{}", address.port());
        let urls = internal.map(url);
        let program = |name: &str, words: String, flags: &[String]| {
            let mut arguments: Vec<String> = words.split_whitespace().map(str::to_owned).collect();
            arguments.extend([
                format!("--data={}", directory.join(name).display()),
                format!("--store={}", directory.join("store").display()),
                format!("--otlp-endpoint={}", collector.url),
                "--trace-sample=0".to_owned(),
            ]);
            arguments.extend([flags, &node_flags].concat());
            Program::new(name, arguments, directory.join(format!("{name}.log")))
        };
        let [first, second, worker] = &urls;
        let flags = [client_flags, vec![format!("--key={}", key.display())]].concat();
        let mut programs = Vec::new();
        for (index, listen) in public.iter().enumerate() {
            let (id, own, advertised) = (index + 1, internal[index], &urls[index]);
            let words = format!(
                "coordinator --id {id} --listen {listen} --internal-listen {own} --advertise \
                 {advertised} --peers 1={first},2={second} --shards {SHARDS}"
            );
            programs.push(program(&format!("c{id}"), words, &flags));
        }
        let words = format!(
            "worker --name w1 --listen {} --advertise {worker} --coordinators {first},{second}",
            internal[2]
        );
        programs.push(program("w1", words, &[]));
        let processes = programs.iter().map(|program| Process::start(program, None));
        Ok(Self {
            processes: processes.collect::<Result<_>>()?,
            client_ca,
            node_ca,
            client_urls: public.map(url).to_vec(),
            internal_urls: urls.to_vec(),
            programs,
        })
    }

    fn load(&self, directory: &Path) -> Result<()> {
        let rows = "member,day,city\n1,2026-01-01,Atlantis\n2,2026-01-02,Rome\n3,2026-01-03,Oslo\n";
        let file = write_file(directory, "visits.csv", rows)?;
        self.ask(&["count", "TRUE"])?;
        let flags = ["--table=visits", "--id=member", "--time=day", "--create"];
        self.ask(&[&["load", &file], &flags[..]].concat())?;
        // Every coordinator serves the rows before the checks begin.
        for url in &self.client_urls {
            let count = ["count", "TRUE", "--linearizable", &self.trust()];
            assert_eq!(Client::new(url).until_done(&count)?["count"], 3);
        }
        Ok(())
    }

    fn trust(&self) -> String {
        format!("--ca-cert={}", self.client_ca.path().display())
    }

    fn ask(&self, command: &[&str]) -> Result<Value> {
        let client = Client::new(&self.client_urls.join(","));
        client.until_done(&[command, &[&self.trust()]].concat())
    }
}
