//! Writes the Parquet files of one snapshot, one dataset after the other.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use arrow::{
    array::{ArrayRef, AsArray, BooleanArray, Int64Array, RecordBatch, StringArray},
    compute::filter_record_batch,
    datatypes::{DataType, Field, Int64Type, Schema},
};
use futures::{StreamExt, TryStreamExt};
use tagma_core::{
    ErrorKind, OneId, ToMessage,
    document::{ExportDefinition, ExportedNames},
    id::PeopleList,
    message,
    time::print_timestamp,
};

use crate::{
    Batches, Error, Files, Result, Source,
    dataset::{Dataset, internal},
    manifest::{ALIASES, IDENTIFIERS, Manifest, PEOPLE, SEGMENTS},
};

/// What a snapshot is written from and to.
pub(crate) struct SnapshotWriter<'a> {
    pub(crate) definition: &'a ExportDefinition,
    pub(crate) source: &'a dyn Source,
    pub(crate) files: &'a dyn Files,
    /// The key of the snapshot's directory.
    pub(crate) directory: &'a str,
    /// The people who are in no dataset.
    pub(crate) omitted: PeopleList,
    /// Fails once the snapshot is no longer wanted. It is called before each batch.
    pub(crate) check: &'a (dyn Fn() -> Result<()> + Sync),
}

impl SnapshotWriter<'_> {
    /// Writes all Parquet files, and returns their manifest.
    pub(crate) async fn write(&self) -> Result<Manifest> {
        let (definition, contents) = (self.definition, self.source.contents());
        let mut manifest = Manifest {
            version: 1,
            export: definition.name.clone(),
            log_index: contents.index,
            as_of: print_timestamp(contents.as_of.0),
            identifiers_masked: contents.masks_identifiers && !definition.identifiers.is_empty(),
            row_scope: contents.has_row_scope,
            third_party: definition.third_party,
            purpose: definition.purpose,
            omitted_people: 0,
            tags: contents.tags.clone(),
            segments: BTreeMap::new(),
            skipped_segments: BTreeMap::new(),
            datasets: BTreeMap::new(),
        };
        self.write_people(&mut manifest).await?;
        if definition.segments != ExportedNames::Listed(Vec::new()) {
            self.write_segments(&mut manifest).await?;
        }
        if !definition.identifiers.is_empty() {
            self.write_identifiers(&mut manifest).await?;
        }
        (self.check)()?;
        Ok(manifest)
    }

    /// The aliases are written with the people, so that only those of exported people are listed.
    async fn write_people(&self, manifest: &mut Manifest) -> Result<()> {
        let mut aliases = Vec::new();
        if self.definition.aliases {
            aliases = self.source.aliases().await?;
        }
        let columns = [("alias", DataType::Int64), ("oneid", DataType::Int64)];
        let mut mapping = self.dataset(ALIASES, &columns);
        let read = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&read);
        let count = move |batch: &RecordBatch| {
            counter.fetch_add(batch.num_rows() as u64, Relaxed);
        };
        let mut batches = self.source.people().await?.inspect_ok(count).boxed();
        let mut next = self.next(&mut batches).await?;
        let first = next.as_ref().ok_or_else(|| malformed("no batch"))?;
        let mut people = Dataset::new(PEOPLE, self.files, self.directory, first.schema());
        while let Some(batch) = next {
            let columns = alias_columns(&aliases, oneids(&batch)?);
            append(&mut mapping, columns).await?;
            people.write(batch).await?;
            next = self.next(&mut batches).await?;
        }
        manifest.datasets.extend([people.finish().await?]);
        manifest.omitted_people = read.load(Relaxed) - manifest.people();
        if self.definition.aliases {
            manifest.datasets.extend([mapping.finish().await?]);
        }
        Ok(())
    }

    async fn write_segments(&self, manifest: &mut Manifest) -> Result<()> {
        let columns = [("segment", DataType::Utf8), ("oneid", DataType::Int64)];
        let mut dataset = self.dataset(SEGMENTS, &columns);
        // Anybody can save a segment that cannot be evaluated, and that must not stop the export.
        let may_skip = |error: &Error| {
            self.definition.segments == ExportedNames::All
                && matches!(error.kind(), ErrorKind::Invalid | ErrorKind::NotFound)
        };
        for name in self.source.segments() {
            let mut batches = match self.source.members(name).await {
                Ok(batches) => batches,
                Err(error) if may_skip(&error) => {
                    let reason = error.to_string();
                    manifest.skipped_segments.insert(name.clone(), reason);
                    continue;
                }
                Err(error) => {
                    let (kind, error) = (error.kind(), error.to_message());
                    let message =
                        message!("export_segment", "segment `{name}`: {error}", name, error);
                    return Err(Error::new(kind, message));
                }
            };
            let mut members = 0;
            while let Some(batch) = self.next(&mut batches).await? {
                let names = std::iter::repeat_n(name.as_str(), batch.num_rows());
                let names: ArrayRef = Arc::new(StringArray::from_iter_values(names));
                append(&mut dataset, vec![names, batch.column(0).clone()]).await?;
                members += batch.num_rows() as u64;
            }
            manifest.segments.insert(name.clone(), members);
        }
        manifest.datasets.extend([dataset.finish().await?]);
        Ok(())
    }

    async fn write_identifiers(&self, manifest: &mut Manifest) -> Result<()> {
        let columns = [
            ("oneid", DataType::Int64),
            ("type", DataType::Utf8),
            ("value", DataType::Utf8),
        ];
        let mut dataset = self.dataset(IDENTIFIERS, &columns);
        let types = &self.definition.identifiers;
        let mut batches = self.source.identifiers(types).await?;
        while let Some(batch) = self.next(&mut batches).await? {
            append(&mut dataset, identifier_columns(&batch)?).await?;
        }
        manifest.datasets.extend([dataset.finish().await?]);
        Ok(())
    }

    fn dataset(&self, name: &'static str, columns: &[(&str, DataType)]) -> Dataset<'_> {
        let fields = columns.iter();
        let fields = fields.map(|(name, kind)| Field::new(*name, kind.clone(), false));
        let schema = Arc::new(Schema::new(Vec::from_iter(fields)));
        Dataset::new(name, self.files, self.directory, schema)
    }

    /// The next batch, without the omitted people.
    async fn next(&self, batches: &mut Batches) -> Result<Option<RecordBatch>> {
        (self.check)()?;
        let batch = match batches.try_next().await? {
            Some(batch) if !self.omitted.is_empty() => batch,
            other => return Ok(other),
        };
        let is_kept =
            |raw: &i64| OneId::from_i64(*raw).is_some_and(|one| !self.omitted.contains(one));
        let kept = BooleanArray::from(Vec::from_iter(oneids(&batch)?.iter().map(is_kept)));
        let filtered = filter_record_batch(&batch, &kept);
        filtered.map(Some).map_err(internal)
    }
}

async fn append(dataset: &mut Dataset<'_>, columns: Vec<ArrayRef>) -> Result<()> {
    let batch = RecordBatch::try_new(dataset.schema(), columns).map_err(internal)?;
    dataset.write(batch).await
}

fn oneids(batch: &RecordBatch) -> Result<&[i64]> {
    let first = batch.columns().first();
    let column = first.and_then(|column| column.as_primitive_opt::<Int64Type>());
    Ok(&column.ok_or_else(|| malformed("no OneIDs"))?.values()[..])
}

/// `alias` and `oneid` for the aliases of `people`. Both arguments are ascending.
fn alias_columns(aliases: &[(OneId, OneId)], people: &[i64]) -> Vec<ArrayRef> {
    let (first, last) = (people.first(), people.last());
    let start = aliases.partition_point(|(person, _)| Some(&person.get()) < first);
    let (mut merged, mut survivors) = (Vec::new(), Vec::new());
    for (person, alias) in &aliases[start..] {
        if Some(&person.get()) > last {
            break;
        }
        if people.binary_search(&person.get()).is_ok() {
            merged.push(alias.get());
            survivors.push(person.get());
        }
    }
    vec![
        Arc::new(Int64Array::from(merged)),
        Arc::new(Int64Array::from(survivors)),
    ]
}

/// `oneid`, `type` and `value`, from a batch with a list of values for each type.
fn identifier_columns(batch: &RecordBatch) -> Result<Vec<ArrayRef>> {
    let mut lists = Vec::new();
    let fields = batch.schema_ref().fields().iter();
    for (field, column) in fields.zip(batch.columns()).skip(1) {
        let list = column.as_list_opt::<i32>();
        let values = list.and_then(|list| list.values().as_string_opt::<i32>());
        let (list, values) = list.zip(values).ok_or_else(|| malformed("no lists"))?;
        lists.push((field.name().as_str(), list.value_offsets(), values));
    }
    let (mut people, mut types, mut texts) = (Vec::new(), Vec::new(), Vec::new());
    for (row, oneid) in oneids(batch)?.iter().enumerate() {
        for (kind, offsets, values) in &lists {
            for position in offsets[row]..offsets[row + 1] {
                people.push(*oneid);
                types.push(*kind);
                texts.push(values.value(position as usize));
            }
        }
    }
    Ok(vec![
        Arc::new(Int64Array::from(people)),
        Arc::new(StringArray::from(types)),
        Arc::new(StringArray::from(texts)),
    ])
}

fn malformed(what: &str) -> Error {
    Error::new(ErrorKind::Internal, format!("the members have {what}"))
}
