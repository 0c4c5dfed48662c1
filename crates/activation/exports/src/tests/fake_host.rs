//! A host with a real catalog, a settable clock, numbered people, and files in a map.

use std::{collections::BTreeMap, sync::Arc};

use arrow::{
    array::{ArrayRef, Int64Array, ListBuilder, RecordBatch, StringBuilder},
    util::display::array_value_to_string,
};
use async_trait::async_trait;
use futures::{StreamExt, stream};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;
use serde_json::Value as Json;
use tagma_core::{
    AsOf, ErrorKind, OneId,
    catalog::Command,
    document::{Document, ExportDefinition, ExportDestination, ExportedNames, parse_documents},
    id::PeopleList,
    schema::Name,
};
use tagma_fake_host::FakeNode;
use tokio::sync::Semaphore;

use crate::{
    Action, Author, Batches, Contents, Error, Export, Files, Host, Result, Source, StoredDocument,
    control, job::Job, stage_definition,
};

pub(super) const HOUR: i64 = 3_600_000_000;
pub(super) const DAY: i64 = 24 * HOUR;

/// Enough for several files in each dataset.
pub(super) const PEOPLE: i64 = 3_000;

pub(super) const NAME: &str = "lake";
pub(super) const EVERYTHING: &str =
    "tags: all\nsegments: [even, nobody]\nidentifiers: [phone]\naliases: true";

/// Runs before each write or deletion of a file, with its path, and may make it fail.
type Hook = Box<dyn FnMut(&mut World, &str) -> Result<()> + Send>;

#[derive(Default)]
pub(super) struct World {
    pub(super) node: FakeNode,
    /// By their whole paths.
    pub(super) files: BTreeMap<String, Vec<u8>>,
    /// Each change of a file, such as `write PATH`.
    pub(super) changes: Vec<String>,
    pub(super) hook: Option<Hook>,
    pub(super) is_unreachable: bool,
    pub(super) is_denied: bool,
    pub(super) audited: Vec<std::result::Result<u64, ErrorKind>>,
}

#[derive(Clone)]
pub(super) struct FakeHost(pub(super) Arc<Mutex<World>>);

impl World {
    pub(super) fn apply(&mut self, command: Command) -> Result<()> {
        self.node.commit(self.node.term, command).map(drop)
    }

    pub(super) fn export(&self) -> Option<Export> {
        Export::find(&self.node.catalog, NAME).unwrap()
    }

    /// Defines the export with these keys, in `/out` unless they have a destination.
    pub(super) fn define(&mut self, keys: &str) {
        let document = StoredDocument {
            definition: definition(keys),
            author: Author::default(),
        };
        let FakeNode { catalog, now, .. } = &self.node;
        let changes = stage_definition(catalog, self.export().as_ref(), &document, *now);
        self.apply(Command::ChangeRecords(changes.into())).unwrap();
    }

    fn change(&mut self, verb: &str, path: &str) -> Result<()> {
        self.node.step()?;
        if let Some(mut hook) = self.hook.take() {
            let result = hook(self, path);
            self.hook = Some(hook);
            result?;
        }
        self.changes.push(format!("{verb} {path}"));
        Ok(())
    }

    fn check_access(&self) -> Result<()> {
        if self.is_denied {
            return Err(Error::new(ErrorKind::PermissionDenied, "no access"));
        }
        Ok(())
    }
}

pub(super) fn unavailable(message: &str) -> Error {
    Error::new(ErrorKind::Unavailable, message)
}

pub(super) fn definition(keys: &str) -> ExportDefinition {
    let mut text = format!("export: {NAME}\n{keys}\n");
    if !keys.contains("destination") {
        text += "destination: {location: /out}\n";
    }
    match parse_documents(&text, "a.yaml").unwrap().remove(0) {
        Document::Export(definition) => *definition,
        other => panic!("{other:?}"),
    }
}

pub(super) fn oneid(number: i64) -> OneId {
    OneId::from_i64((1 << 32) + number).unwrap()
}

impl FakeHost {
    /// A cluster at a midnight, with one export.
    pub(super) fn new(keys: &str) -> Self {
        let mut world = World {
            node: FakeNode::new(20_000 * DAY, "UTC"),
            ..World::default()
        };
        world.apply(Command::Barrier).unwrap();
        world.define(keys);
        Self(Arc::new(Mutex::new(world)))
    }

    pub(super) fn node(&self) -> MappedMutexGuard<'_, FakeNode> {
        MutexGuard::map(self.0.lock(), |world| &mut world.node)
    }

    /// The job of a new leader.
    pub(super) fn job(&self) -> Job {
        Job::new(Arc::new(self.clone()), NAME, Arc::new(Semaphore::new(1)))
    }

    pub(super) fn export(&self) -> Export {
        self.0.lock().export().unwrap()
    }

    pub(super) fn advance(&self, micros: i64) {
        self.node().now += micros;
    }

    pub(super) async fn act(&self, action: Action) {
        control(self, &self.export(), action).await.unwrap();
    }

    /// Requests a run a second later, and lets `job` do it.
    pub(super) async fn run(&self, job: &mut Job) {
        self.advance(1_000_000);
        self.act(Action::Run).await;
        job.poll().await.unwrap();
    }

    /// The directories that have a manifest, oldest first. Each must have all of its files.
    pub(super) fn manifests(&self) -> Vec<(String, Json)> {
        let (world, mut found) = (self.0.lock(), Vec::new());
        for (path, content) in &world.files {
            let Some(directory) = path.strip_suffix("/manifest.json") else {
                continue;
            };
            let manifest: Json = serde_json::from_slice(content).unwrap();
            for file in listed_files(&manifest) {
                let path = format!("{directory}/{}", file["path"].as_str().unwrap());
                let bytes = world.files.get(&path).map(|content| content.len() as u64);
                assert_eq!(bytes, file["bytes"].as_u64(), "{path}");
            }
            found.push((directory.to_owned(), manifest));
        }
        found
    }

    /// Checks that the files are exactly those of `count` snapshots, which the catalog lists.
    #[track_caller]
    pub(super) fn assert_snapshots(&self, count: usize) {
        let (manifests, export) = (self.manifests(), self.export());
        let counts = (manifests.len(), export.state.complete().count());
        assert_eq!(counts, (count, count));
        assert_eq!(export.state.snapshots.len(), count);
        let files = manifests.iter().map(|(_, one)| listed_files(one).len() + 1);
        let world = self.0.lock();
        assert_eq!(
            world.files.len(),
            files.sum::<usize>(),
            "{:?}",
            world.files.keys()
        );
        assert!(world.node.catalog.pins.is_empty());
    }

    /// The rows of a dataset of the newest snapshot, with spaces between their cells.
    pub(super) fn rows(&self, dataset: &str) -> Vec<String> {
        let ((directory, manifest), mut rows) = (self.manifests().pop().unwrap(), Vec::new());
        for file in manifest["datasets"][dataset]["files"].as_array().unwrap() {
            let path = format!("{directory}/{}", file["path"].as_str().unwrap());
            let content = bytes::Bytes::from(self.0.lock().files[&path].clone());
            let reader = ParquetRecordBatchReaderBuilder::try_new(content).unwrap();
            let batches = reader.build().unwrap();
            let read = Vec::from_iter(batches.flat_map(|batch| texts(&batch.unwrap())));
            assert_eq!(file["rows"], read.len());
            rows.extend(read);
        }
        assert_eq!(manifest["datasets"][dataset]["rows"], rows.len());
        rows
    }
}

fn listed_files(manifest: &Json) -> Vec<&Json> {
    let datasets = manifest["datasets"].as_object().unwrap().values();
    Vec::from_iter(datasets.flat_map(|dataset| dataset["files"].as_array().unwrap()))
}

fn texts(batch: &RecordBatch) -> Vec<String> {
    let text = |row| {
        let columns = batch.columns().iter();
        Vec::from_iter(columns.map(|column| array_value_to_string(column, row).unwrap())).join(" ")
    };
    (0..batch.num_rows()).map(text).collect()
}

tagma_fake_host::impl_node!(FakeHost);

#[async_trait]
impl Host for FakeHost {
    fn open(&self, destination: &ExportDestination) -> Result<Box<dyn Files>> {
        if self.0.lock().is_unreachable {
            return Err(unavailable("the destination is unreachable"));
        }
        let root = format!("{}/", destination.location);
        Ok(Box::new(FakeFiles(self.clone(), root)))
    }

    async fn awaits_refresh(&self, _: &ExportDefinition, _: i64) -> bool {
        false
    }

    async fn read(&self, document: &StoredDocument) -> Result<Box<dyn Source>> {
        let world = self.0.lock();
        world.check_access()?;
        let segments = match &document.definition.segments {
            ExportedNames::All => ["broken", "even"]
                .map(|name| Name::new(name).unwrap())
                .into(),
            ExportedNames::Listed(names) => names.clone(),
        };
        let contents = Contents {
            index: world.node.catalog.applied,
            as_of: AsOf(world.node.now),
            tags: Vec::new(),
            masks_identifiers: false,
            has_row_scope: false,
        };
        Ok(Box::new(FakeSource(self.clone(), contents, segments)))
    }
}

struct FakeFiles(FakeHost, String);

#[async_trait]
impl Files for FakeFiles {
    async fn write(&self, key: &str, content: Vec<u8>) -> Result<()> {
        let (mut world, path) = (self.0.0.lock(), format!("{}{key}", self.1));
        world.change("write", &path)?;
        world.files.insert(path, content);
        Ok(())
    }

    async fn list(&self, directory: &str) -> Result<Vec<(String, u64)>> {
        let (world, prefix) = (self.0.0.lock(), format!("{}{directory}/", self.1));
        let under = world
            .files
            .iter()
            .filter(|(path, _)| path.starts_with(&prefix));
        let sized = under.map(|(path, all)| (path[self.1.len()..].to_owned(), all.len() as u64));
        Ok(sized.collect())
    }

    async fn children(&self, directory: &str) -> Result<Vec<String>> {
        let listed = self.list(directory).await?;
        let names = listed.iter().filter_map(|(key, _)| key.split('/').nth(1));
        let mut names = Vec::from_iter(names.map(str::to_owned));
        names.dedup();
        Ok(names)
    }

    async fn delete(&self, key: &str) -> Result<()> {
        let (mut world, path) = (self.0.0.lock(), format!("{}{key}", self.1));
        world.change("delete", &path)?;
        world.files.remove(&path);
        Ok(())
    }

    async fn remove_empty(&self, _directory: &str) -> Result<()> {
        Ok(())
    }
}

/// Person `n` has the tag `n`, and `n % 3` phone numbers. Every 1,000th person has two aliases, and
/// so has one who is not visible. Every 2,000th refuses sharing.
struct FakeSource(FakeHost, Contents, Vec<Name>);

/// Batches of `numbers`, after an empty one, with one more column.
fn batches(numbers: &[i64], name: &str, column: fn(&[i64]) -> ArrayRef) -> Batches {
    let chunks = [&[][..]].into_iter().chain(numbers.chunks(500));
    let batches = Vec::from_iter(chunks.map(|chunk| {
        let oneids = Int64Array::from_iter_values(chunk.iter().map(|n| oneid(*n).get()));
        let columns = [
            ("oneid", Arc::new(oneids) as ArrayRef),
            (name, column(chunk)),
        ];
        Ok(RecordBatch::try_from_iter(columns).unwrap())
    }));
    stream::iter(batches).boxed()
}

fn numbers(chunk: &[i64]) -> ArrayRef {
    Arc::new(Int64Array::from(chunk.to_vec()))
}

fn phones(chunk: &[i64]) -> ArrayRef {
    let mut lists = ListBuilder::new(StringBuilder::new());
    for n in chunk {
        lists.append_value((0..n % 3).map(|which| Some(format!("{n}-{which}"))));
    }
    Arc::new(lists.finish())
}

#[async_trait]
impl Source for FakeSource {
    fn contents(&self) -> &Contents {
        &self.1
    }

    fn segments(&self) -> &[Name] {
        &self.2
    }

    async fn people(&self) -> Result<Batches> {
        let pins = self.0.node().catalog.pins.clone();
        assert!(pins.values().any(|pin| pin.index == self.1.index));
        Ok(batches(&Vec::from_iter(0..PEOPLE), "n", numbers))
    }

    async fn members(&self, segment: &Name) -> Result<Batches> {
        let members = match segment.as_str() {
            "even" => Vec::from_iter((0..PEOPLE).step_by(2)),
            "nobody" => Vec::new(),
            _ => return Err(Error::new(ErrorKind::Invalid, "division by zero")),
        };
        Ok(batches(&members, "n", numbers))
    }

    async fn identifiers(&self, _types: &[Name]) -> Result<Batches> {
        Ok(batches(&Vec::from_iter(0..PEOPLE), "phone", phones))
    }

    async fn aliases(&self) -> Result<Vec<(OneId, OneId)>> {
        let merged = |n: i64| [10_000, 20_000].map(|offset| (oneid(n), oneid(n + offset)));
        Ok((0..=PEOPLE).step_by(1_000).flat_map(merged).collect())
    }

    async fn omitted(&self) -> Result<PeopleList> {
        let export = self.0.export();
        let definition = export.definition();
        if !definition.is_some_and(|one| one.third_party || one.purpose.is_some()) {
            return Ok(PeopleList::default());
        }
        Ok(PeopleList::new((0..PEOPLE).step_by(2_000).map(oneid)))
    }

    fn check_access(&self) -> Result<()> {
        self.0.0.lock().check_access()
    }

    async fn finish(&self, outcome: std::result::Result<u64, ErrorKind>) -> Result<()> {
        self.0.0.lock().audited.push(outcome);
        Ok(())
    }
}
