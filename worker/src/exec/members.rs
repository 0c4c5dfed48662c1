//! Members of a segment in OneID order, with tags and identifiers, in batches.
//!
//! Owns the columns of a batch: `oneid` Int64, a column per tag, and a list of strings per
//! identifier type, the current one first. OneIDs without other columns can also be sent in a
//! packed encoding. The next batch is computed while the previous one is sent.

mod oneids;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, Int64Array, ListBuilder, RecordBatch, StringBuilder, new_null_array,
};
use arrow::compute::concat;
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use arrow::ipc::writer::StreamWriter;
use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt};
use tagma_core::schema::TagKind;
use tagma_core::segment::TagSlot;
use tagma_core::{LogIndex, OneId};
use tagma_engine::OrdinalSet;
use tagma_sql::run::BlockReader;
use tagma_sql::tables::{EnginePeople, EngineTag, PeopleSource, TagReader, tag_array};
use tagma_sql::{BrokenOff, SqlThreads};
use tokio_util::task::AbortOnDropHandle;

use self::oneids::{PACKED_BATCH_PEOPLE, oneid_batches};
use super::error::{Error, Result};
use super::few_people::FewPeople;
use super::identities::{Identifier, IdentityReader, people_with_suffix};
use super::member_lists::MemberLists;
use super::pool::Pool;
use super::section_cursor::Wanted;
use super::snapshot::Snapshot;
use super::units::{Target, spread};
use crate::shard::Shard;

/// People in one batch at most, if it has tags or identifiers.
pub const BATCH_PEOPLE: usize = 8_192;

/// People in a batch of OneIDs alone: 256 KiB, which stays in a core's cache while it is copied.
const PLAIN_BATCH_PEOPLE: usize = 32_768;

/// A batch ends once its values of text and set tags have this size.
const BATCH_BYTES: usize = 8 << 20;

/// The number of values of text and set tags that are read between two checks of `BATCH_BYTES`.
const SLICE_VALUES: usize = 256;

/// Up to this many members of a shard, only the pages with their identifiers are read.
const FEW_MEMBERS: u64 = 4_096;

/// Extra bytes to reserve when encoding a batch: enough for the IPC framing and the validity
/// bitmap of a batch of OneIDs.
const FRAMING_BYTES: usize = PACKED_BATCH_PEOPLE / 4;

/// Which members to list, and which columns to include for each.
#[derive(Debug, Clone, Default)]
pub struct MembersOf {
    /// The slots of the plan's tags whose values are included.
    pub slots: Vec<usize>,
    /// The identifier types whose values are included.
    pub identifiers: Vec<String>,
    /// The tables that decide which of a person's values comes first, with their time columns.
    pub member_lists: BTreeMap<String, String>,
    /// If this is not empty, people who have no identifier that ends with it may be omitted.
    pub identifier_suffix: String,
    /// Only people after this one.
    pub after: Option<OneId>,
    /// Whether batches without tags and identifiers may use the packed encoding of OneIDs.
    pub packed: bool,
}

/// Arrow IPC streams of one batch each.
pub type MemberStream = BoxStream<'static, Result<Bytes>>;

/// Per requested tag its reader; `None` if it has no version.
type TagReaders = Arc<[Option<Arc<dyn TagReader>>]>;

/// The state of a member stream: the people who remain to be sent.
struct Sending {
    pool: Arc<Pool>,
    threads: Arc<SqlThreads>,
    schema: SchemaRef,
    /// The current shard, for detecting erasures that happen after the members were found.
    shard: Arc<Shard>,
    /// The index of the last erasure when the members were found.
    last_erasure: LogIndex,
    /// The OneID of ordinal 0.
    base: i64,
    sets: VecDeque<OrdinalSet>,
    /// The lowest ordinal that was not sent.
    next: u32,
    /// The people below `next` who did not fit into the previous batch.
    deferred: Vec<u32>,
    /// The number of people whose tags are read at a time.
    slice_people: usize,
    tags: TagReaders,
    identifier_types: Arc<[String]>,
    identities: Option<(IdentityReader, Arc<MemberLists>)>,
}

/// Evaluates the plan's one predicate over one shard, then sends its members, at least one batch.
///
/// # Errors
/// See [`Error`]. Errors of the evaluation are returned before the first batch.
pub async fn members(
    pool: Arc<Pool>,
    threads: Arc<SqlThreads>,
    shard: Arc<Shard>,
    target: Arc<Target>,
    of: MembersOf,
) -> Result<MemberStream> {
    if target.plan().predicates.len() != 1 {
        return Err(Error::Request(
            "listing members requires exactly one predicate",
        ));
    }
    let schema = schema(&target.plan().tags, &of)?;
    if of.packed && schema.fields().len() == 1 {
        return oneid_batches(&pool, shard, target, schema, of.after).await;
    }
    let targets = [Arc::clone(&target)];
    let mut sets = spread(&pool, &targets, |evaluator, chunks| {
        evaluator.members(chunks)
    })
    .await?;
    let count: u64 = sets.iter().map(OrdinalSet::len).sum();
    if count > FEW_MEMBERS && !of.identifier_suffix.is_empty() {
        let (target, suffix) = (Arc::clone(&target), of.identifier_suffix);
        let blocks = threads.sql().reader().clone();
        let scan = async move { people_with_suffix(target.snapshot(), &blocks, &suffix).await };
        let candidates = threads.run(scan).await??;
        for set in &mut sets {
            set.and(&candidates);
        }
    }
    let next = of
        .after
        .map_or(Some(0), |after| after.ordinal().checked_add(1));
    let kinds = of.slots.iter().map(|slot| target.plan().tags[*slot].kind);
    let long_tags = kinds
        .filter(|kind| matches!(kind, TagKind::Text | TagKind::Set))
        .count();
    let mut sending = Sending {
        pool,
        threads,
        schema,
        shard,
        last_erasure: target.snapshot().state.erased.last(),
        base: OneId::new(target.snapshot().shard, 0).get(),
        sets: next.map(|_| sets.into()).unwrap_or_default(),
        next: next.unwrap_or(0),
        deferred: Vec::new(),
        slice_people: SLICE_VALUES
            .checked_div(long_tags)
            .map_or(BATCH_PEOPLE, |people| people.max(1)),
        tags: tag_readers(&target, &of.slots)?,
        identifier_types: of.identifiers.into(),
        identities: None,
    };
    if !sending.identifier_types.is_empty() {
        let (snapshot, blocks) = (target.snapshot(), sending.threads.sql().reader());
        let reader = open_identities(snapshot, blocks, &sending.sets, sending.next).await?;
        let lists = MemberLists {
            tables: of.member_lists,
            snapshot: snapshot.clone(),
            blocks: blocks.clone(),
        };
        sending.identities = Some((reader, Arc::new(lists)));
    }
    let ordinals = sending.next_ordinals();
    let batches = stream::try_unfold(Some(sending.spawn(ordinals)), |task| async move {
        let Some(task) = task else {
            return Ok::<_, Error>(None);
        };
        let (batch, mut sending) = task.await.map_err(|_| BrokenOff)??;
        let ordinals = sending.next_ordinals();
        let next = (!ordinals.is_empty()).then(|| sending.spawn(ordinals));
        Ok(Some((batch, next)))
    });
    Ok(batches.boxed())
}

fn schema(tags: &[TagSlot], of: &MembersOf) -> Result<SchemaRef> {
    let mut fields = vec![Field::new("oneid", DataType::Int64, false)];
    for slot in &of.slots {
        let tag = tags
            .get(*slot)
            .ok_or(Error::Request("a requested tag is not in the plan"))?;
        let data_type = tag_array(tag.kind, &[])?.data_type().clone();
        fields.push(Field::new(tag.name.as_str(), data_type, true));
    }
    for identifier in &of.identifiers {
        let item = Arc::new(Field::new_list_field(DataType::Utf8, true));
        fields.push(Field::new(identifier, DataType::List(item), false));
    }
    Ok(Arc::new(Schema::new(fields)))
}

/// A reader for each of `slots`, which must be valid slots of the plan.
fn tag_readers(target: &Target, slots: &[usize]) -> Result<TagReaders> {
    let (snapshot, tags) = (target.snapshot(), &target.plan().tags);
    let sections = slots.iter().map(|slot| EngineTag {
        name: tags[*slot].name.clone(),
        kind: tags[*slot].kind,
        section: target.sections().get(*slot).cloned().flatten(),
    });
    let alive = snapshot.state.people.at(snapshot.index)?;
    let people = EnginePeople::new(alive, sections.collect());
    let reader = |slot: &usize| Ok(people.tag(tags[*slot].name.as_str())?);
    slots.iter().map(reader).collect()
}

/// Opens a reader of identifiers for the people of `sets` from ordinal `first` on.
async fn open_identities(
    snapshot: &Snapshot,
    blocks: &BlockReader,
    sets: &VecDeque<OrdinalSet>,
    first: u32,
) -> Result<IdentityReader> {
    let oneid = |ordinal: u32| OneId::new(snapshot.shard, ordinal).get();
    let range = oneid(first)..oneid(u32::MAX).saturating_add(1);
    let is_few = sets.iter().map(OrdinalSet::len).sum::<u64>() <= FEW_MEMBERS;
    let few = is_few.then(|| {
        let people = sets.iter().flat_map(|set| set.iter_from(first));
        Arc::new(FewPeople::new(people.map(oneid).collect()))
    });
    let wanted = few.as_ref().map_or(Wanted::Range(&range), Wanted::These);
    Ok(IdentityReader::open(snapshot, blocks, wanted).await?)
}

impl Sending {
    /// The next people who have not been erased meanwhile, ascending; none at the end.
    fn next_ordinals(&mut self) -> Vec<u32> {
        let erased = Arc::clone(&self.shard.state().erased);
        loop {
            let mut ordinals = self.next_members();
            if erased.last() > self.last_erasure {
                ordinals.retain(|ordinal| !erased.contains(OneId::new(self.shard.id(), *ordinal)));
            }
            if !ordinals.is_empty() || self.sets.is_empty() {
                return ordinals;
            }
        }
    }

    fn next_members(&mut self) -> Vec<u32> {
        if !self.deferred.is_empty() {
            return std::mem::take(&mut self.deferred);
        }
        let is_plain = self.schema.fields().len() == 1;
        let size = if is_plain {
            PLAIN_BATCH_PEOPLE
        } else {
            BATCH_PEOPLE
        };
        let (mut ordinals, mut len) = (vec![0; size], 0);
        while let Some(set) = self.sets.front() {
            len += set.read_from(self.next, &mut ordinals[len..]);
            if len == size {
                break;
            }
            self.sets.pop_front();
        }
        ordinals.truncate(len);
        match ordinals.last().and_then(|last| last.checked_add(1)) {
            Some(next) => self.next = next,
            None => self.sets.clear(),
        }
        ordinals
    }

    /// Starts to compute the batch of these people. Dropping the handle cancels it.
    fn spawn(mut self, ordinals: Vec<u32>) -> AbortOnDropHandle<Result<(Bytes, Self)>> {
        AbortOnDropHandle::new(tokio::spawn(async move {
            let batch = self.batch(ordinals).await?;
            Ok((batch, self))
        }))
    }

    async fn batch(&mut self, mut ordinals: Vec<u32>) -> Result<Bytes> {
        let mut columns: Vec<ArrayRef> = Vec::new();
        if !self.tags.is_empty() {
            let tags = Arc::clone(&self.tags);
            let schema = Arc::clone(&self.schema);
            let wanted = ordinals.clone();
            let slice_people = self.slice_people;
            let read = move || fitting_columns(&tags, &schema, &wanted, slice_people);
            columns = self.pool.run_one(read).await??;
            self.deferred = ordinals.split_off(columns[0].len());
        }
        let base = self.base;
        let oneids = ordinals.iter().map(|ordinal| base | i64::from(*ordinal));
        let oneids = Int64Array::from(oneids.collect::<Vec<i64>>());
        columns.insert(0, Arc::new(oneids.clone()));
        if let Some((reader, member_lists)) = self.identities.take() {
            let types = Arc::clone(&self.identifier_types);
            let read = identifier_columns(reader, Arc::clone(&member_lists), types, oneids);
            let (lists, reader) = self.threads.run(read).await??;
            self.identities = Some((reader, member_lists));
            columns.extend(lists);
        }
        encoded(&RecordBatch::try_new(Arc::clone(&self.schema), columns)?)
    }
}

fn encoded(batch: &RecordBatch) -> Result<Bytes> {
    let bytes = Vec::with_capacity(batch.get_array_memory_size() + FRAMING_BYTES);
    let mut writer = StreamWriter::try_new(bytes, batch.schema_ref())?;
    writer.write(batch)?;
    Ok(Bytes::from(writer.into_inner()?))
}

/// The tag columns for as many leading `ordinals` as fit into a batch.
fn fitting_columns(
    tags: &TagReaders,
    schema: &Schema,
    ordinals: &[u32],
    slice_people: usize,
) -> Result<Vec<ArrayRef>> {
    if ordinals.len() <= slice_people {
        return tag_columns(tags, schema, ordinals);
    }
    let mut slices = Vec::new();
    let mut bytes = 0;
    for people in ordinals.chunks(slice_people) {
        let columns = tag_columns(tags, schema, people)?;
        bytes += columns
            .iter()
            .map(|column| column.get_buffer_memory_size())
            .sum::<usize>();
        slices.push(columns);
        if bytes >= BATCH_BYTES {
            break;
        }
    }
    let whole = |tag: usize| -> Result<ArrayRef> {
        let parts: Vec<&dyn Array> = slices.iter().map(|slice| slice[tag].as_ref()).collect();
        Ok(concat(&parts)?)
    };
    (0..tags.len()).map(whole).collect()
}

fn tag_columns(tags: &TagReaders, schema: &Schema, ordinals: &[u32]) -> Result<Vec<ArrayRef>> {
    let columns = tags.iter().zip(&schema.fields()[1..]);
    let columns = columns.map(|(reader, field)| match reader {
        Some(reader) if !ordinals.is_empty() => Ok(reader.read(ordinals)?),
        _ => Ok(new_null_array(field.data_type(), ordinals.len())),
    });
    columns.collect()
}

/// One list column per identifier type, and the reader for the next batch.
async fn identifier_columns(
    mut reader: IdentityReader,
    member_lists: Arc<MemberLists>,
    types: Arc<[String]>,
    oneids: Int64Array,
) -> Result<(Vec<ArrayRef>, IdentityReader)> {
    let oneids: &[i64] = oneids.values();
    let mut identifiers = reader.read(oneids).await?;
    identifiers.retain(|one| types.contains(&one.kind));
    member_lists.put_current_first(&mut identifiers).await?;
    let column = |kind: &String| identifier_column(oneids, kind, &identifiers);
    Ok((types.iter().map(column).collect(), reader))
}

/// Builds the list column of one identifier type. `identifiers` must be in the order of `oneids`.
fn identifier_column(oneids: &[i64], kind: &str, identifiers: &[Identifier]) -> ArrayRef {
    let mut lists = ListBuilder::with_capacity(StringBuilder::new(), oneids.len());
    let mut rows = identifiers.iter().filter(|row| row.kind == kind).peekable();
    for oneid in oneids {
        while let Some(row) = rows.next_if(|row| row.oneid == *oneid) {
            lists.values().append_value(&row.value);
        }
        lists.append(true);
    }
    Arc::new(lists.finish())
}
