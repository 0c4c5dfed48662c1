//! Records, withdraws and shows people's refusals of purposes, such as personalization or sharing.
//!
//! A refusal is stored as all OneIDs and identifier hashes of the person. The OneIDs make it follow
//! merges and survive unmerges, and the hashes make it survive splits, undone loads and erasure.

use std::{sync::Arc, time::Duration};

use tagma_core::{
    ErrorKind, LogIndex, Message, OneId, ToMessage,
    catalog::{Command, Expected, KeptList, Outcome, Purpose, RecordChange, StoredRefusals},
    id::PeopleList,
    message,
    schema::Name,
    segment::{Expr, Predicate, nearest},
};
use tagma_identity::{Entries, IdentifierHash, IdentityMap};
use tokio::{sync::Mutex, task::spawn_blocking, time::timeout};

use super::lists::members_of;
use crate::{
    error::{Error, Result},
    proposal::{propose, propose_accepted},
    service::{
        Context, archive,
        identity::lookup::{IdentityService, PersonName},
        read::{
            point::{ReadPoint, ReadRequest},
            refusals::{refusing_by_reason, refusing_set, with_merged},
            selections,
        },
    },
};

/// Maximum number of people that one request names.
const PEOPLE_MAX: usize = 100_000;

/// New refusals go into a small last object, so that one refusal does not rewrite all others.
/// Beyond this many entries, the objects are combined.
const RECENT_ENTRIES_MAX: usize = 20_000;

/// How long new refusals wait for the object store before they are also written to the Raft log,
/// which enforces them meanwhile.
const STAGING_DELAY: Duration = Duration::from_secs(1);

/// Serializes the leader's changes of refusals, which would otherwise conflict.
#[derive(Default)]
struct RefusalWriter(Mutex<()>);

/// Lists the purposes and changes their refusals, for one caller.
#[derive(Clone)]
pub(crate) struct PurposeService {
    context: Context,
}

/// A purpose as the caller sees it.
pub(crate) struct PurposeSummary {
    pub(crate) purpose: Purpose,
    /// The number of people in the caller's row scope who refuse it; `None` if its segment is
    /// hidden or cannot be evaluated.
    pub(crate) people: Option<u64>,
    pub(crate) segment: Option<Name>,
    pub(crate) problem: Option<Message>,
}

/// Why one person refuses a purpose, if at all.
pub(crate) struct PersonPurpose {
    pub(crate) purpose: Purpose,
    pub(crate) recorded: bool,
    pub(crate) by_segment: bool,
}

/// Refusals to record or withdraw.
pub(crate) struct RefusalChange {
    pub(crate) purpose: String,
    pub(crate) withdraw: bool,
    /// The people, each as `type:value` or `oneid:N`.
    pub(crate) people: Vec<String>,
    /// The name of a static list with further people; empty: none.
    pub(crate) list: String,
}

/// The result of a change of refusals: its log index, and how many people it covered.
pub(crate) struct ChangedRefusals {
    pub(crate) index: LogIndex,
    pub(crate) people: u64,
    /// The number of named identifiers that no person has.
    pub(crate) unknown: u64,
}

/// One of the objects that hold a purpose's refusals, as it is after a change.
#[derive(Debug, PartialEq, Eq)]
enum Part {
    /// The position of an object that stays.
    Unchanged(usize),
    New(Entries),
}

impl PurposeService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// A summary of each purpose.
    ///
    /// # Errors
    /// Those of counting.
    pub(crate) async fn list(&self) -> Result<Vec<PurposeSummary>> {
        let context = &self.context;
        let point = ReadPoint::resolve(context, &ReadRequest::default()).await?;
        let _permit = context.gates.insights.enter().await?;
        let mut summaries = Vec::new();
        for purpose in Purpose::ALL {
            let segment = point.catalog.refusals(purpose).segment;
            let is_hidden = |name: &Name| !point.catalog.segments.contains_key(name);
            let mut summary = PurposeSummary {
                purpose,
                people: None,
                segment: segment.clone().filter(|name| !is_hidden(name)),
                problem: None,
            };
            if summary.segment == segment {
                match self.count(&point, purpose).await {
                    Ok(people) => summary.people = Some(people),
                    Err(error) if error.kind() == ErrorKind::Conflict => {
                        summary.problem = Some(error.to_message());
                    }
                    Err(error) => return Err(error),
                }
            }
            summaries.push(summary);
        }
        Ok(summaries)
    }

    async fn count(&self, point: &ReadPoint, purpose: Purpose) -> Result<u64> {
        let Some(people) = refusing_set(&self.context, purpose).await? else {
            return Ok(0);
        };
        let set = point.bind_saved(&[&Expr::All])?;
        let set = set.asking(vec![people.predicate()]);
        let question = selections::question_naming(&self.context, point, &set, &people.held);
        let counted = self.context.router.count(&question.await?).await?;
        Ok(counted.counts.last().copied().unwrap_or(0))
    }

    /// One person's refusals.
    ///
    /// # Errors
    /// NotFound for an unknown person, or one outside the row scope.
    pub(crate) async fn of_person(&self, person: &str) -> Result<(OneId, Vec<PersonPurpose>)> {
        let (context, name) = (&self.context, PersonName::parse(person)?);
        let read = ReadRequest::linearizable();
        let point = ReadPoint::resolve(context, &read).await?;
        let identity = IdentityService::new(context.clone());
        let person = identity.existing_person(&name, point.index).await?;
        let (among, mut purposes) = (PeopleList::new([person]), Vec::new());
        for purpose in Purpose::ALL {
            let (recorded, by_segment) = refusing_by_reason(context, purpose, Some(&among)).await?;
            purposes.push(PersonPurpose {
                purpose,
                recorded: !recorded.is_empty(),
                by_segment: !by_segment.is_empty(),
            });
        }
        Ok((person, purposes))
    }

    /// On the leader, records or withdraws refusals.
    ///
    /// # Errors
    /// Invalid or NotFound, naming the entry; any error of the store or of the Raft proposal.
    #[tagma_macros::boxed]
    pub(crate) async fn change(&self, change: RefusalChange) -> Result<ChangedRefusals> {
        let (context, purpose) = (&self.context, self.purpose(&change.purpose)?);
        let is_empty = change.people.is_empty() && change.list.is_empty();
        if is_empty || change.people.len() > PEOPLE_MAX {
            let message = message!(
                "refusals_need_people",
                "name a list, or between 1 and {limit} people",
                limit = PEOPLE_MAX
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        context.leads().await;
        let read = ReadRequest::linearizable();
        let point = ReadPoint::resolve(context, &read).await?;
        let (mut people, unknown, forms) = self.named_people(&point, &change.people).await?;
        if !change.list.is_empty() {
            let name = Name::new(&change.list);
            let name = name.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
            context.caller.note("list", &name);
            let bound = point.bind_saved(&[&Expr::List(name)])?;
            people.extend(members_of(context, &point, &bound).await?);
        }
        let people = PeopleList::new(people);
        let (count, unknown_count) = (people.len() as u64, unknown.len() as u64);
        let action = if change.withdraw {
            "withdraw"
        } else {
            "refuse"
        };
        context.caller.note("action", action);
        context.caller.note("people", count);
        if let [person] = people.as_slice() {
            context.caller.note("oneid", person);
        }
        let map = context.directory.snapshot();
        let entries = spawn_blocking(move || entries_of(&map, &people, forms)).await;
        let entries = entries.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??;
        let index = if change.withdraw {
            self.store_staged().await?;
            self.store(purpose, entries, true).await?
        } else {
            self.refuse(purpose, entries).await?
        };
        archive::sync_refusals(context).await?;
        Ok(ChangedRefusals {
            index,
            people: count,
            unknown: unknown_count,
        })
    }

    /// The people that `entries` name, the identifiers that no person has, and the hashes of the
    /// identifiers in their plain and hashed forms.
    async fn named_people(
        &self,
        point: &ReadPoint,
        entries: &[String],
    ) -> Result<(Vec<OneId>, Vec<IdentifierHash>, Vec<IdentifierHash>)> {
        let (context, identity) = (&self.context, IdentityService::new(self.context.clone()));
        context.directory.reached_soon(point.index).await?;
        let (mut named, mut unknown, mut charged) = (Vec::new(), Vec::new(), Vec::new());
        let mut hashes = Vec::new();
        for (position, entry) in entries.iter().enumerate() {
            let name = PersonName::parse(entry).map_err(|error| in_entry(position, &error))?;
            let person = match &name {
                PersonName::OneId(_) => identity.any_person(&name, point.index).await?,
                PersonName::Identifier(kind, value) => {
                    let forms = identity.forms(kind, value);
                    let forms = forms.map_err(|error| in_entry(position, &error))?;
                    // Another form of the identifier can belong to a person outside a row scope.
                    if context.caller.row_scope().is_none() {
                        hashes.extend(forms.iter().map(|form| form.hash));
                    }
                    match identity.first_owner(&forms, point.index)? {
                        Some(person) => person,
                        None if context.caller.row_scope().is_some() => {
                            return Err(no_person(position));
                        }
                        None => {
                            unknown.push(forms[0].hash);
                            continue;
                        }
                    }
                }
            };
            named.push((position, person));
            charged.extend(name.is_charged(context).then_some(person));
        }
        let set = Predicate::People(PeopleList::new(named.iter().map(|(_, person)| *person)));
        let bound = point.bind_saved(&[&Expr::All])?.asking(vec![set]);
        let visible = PeopleList::new(members_of(context, point, &bound).await?);
        if let Some((position, _)) = named.iter().find(|(_, one)| !visible.contains(*one)) {
            return Err(no_person(*position));
        }
        context.spend_people(&charged).await?;
        unknown.sort_unstable();
        unknown.dedup();
        Ok((visible.iter().collect(), unknown, hashes))
    }

    /// Stores refusals. If the store fails or hangs, a log entry enforces them meanwhile.
    async fn refuse(&self, purpose: Purpose, entries: Entries) -> Result<LogIndex> {
        let people = entries.people().clone();
        let mut storing = Box::pin(self.store(purpose, entries, false));
        let early = timeout(STAGING_DELAY, &mut storing).await;
        if !matches!(early, Ok(Ok(_))) && (1..=PEOPLE_MAX).contains(&people.len()) {
            // The ID is a hash of the people, so retries of one request share a record.
            let id = blake3::hash(&people.encode()).to_string();
            let command =
                Command::ChangeRecords(vec![purpose.stage_refusals(&id, people.as_slice())]);
            propose_accepted(&self.context.raft, command, None).await?;
        }
        match early {
            Ok(result) => result,
            Err(_) => storing.await,
        }
    }

    /// Moves the staged refusals, which are only in catalog records, into objects.
    ///
    /// # Errors
    /// Any error of the store, of the identity map or of a Raft proposal.
    #[tagma_macros::boxed]
    pub(crate) async fn store_staged(&self) -> Result<()> {
        let context = &self.context;
        let writer = context.state::<RefusalWriter>();
        let _turn = writer.0.lock().await;
        let catalog = context.catalog();
        for purpose in Purpose::ALL {
            for (key, people) in catalog.staged_refusals(purpose) {
                context.directory.reached_soon(catalog.applied).await?;
                let map = context.directory.snapshot();
                let people = PeopleList::new(people);
                let entries = spawn_blocking(move || entries_of(&map, &people, Vec::new())).await;
                let entries =
                    entries.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??;
                self.store_in_turn(purpose, entries, false).await?;
                let command =
                    Command::ChangeRecords(vec![RecordChange::delete(key, Expected::Any)]);
                propose_accepted(&context.raft, command, None).await?;
            }
        }
        Ok(())
    }

    async fn store(&self, purpose: Purpose, change: Entries, withdraw: bool) -> Result<LogIndex> {
        let writer = self.context.state::<RefusalWriter>();
        let _turn = writer.0.lock().await;
        self.store_in_turn(purpose, change, withdraw).await
    }

    /// Adds the digests of the people who refuse a purpose to its refusals, so that a refusal from
    /// before a hashed form was declared survives an erasure in that form too.
    ///
    /// # Errors
    /// Any error of the store, of the identity map or of a Raft proposal.
    pub(crate) async fn add_digests(&self) -> Result<()> {
        let (context, writer) = (&self.context, self.context.state::<RefusalWriter>());
        let _turn = writer.0.lock().await;
        let catalog = context.catalog();
        let forms = catalog.identifiers.values();
        let forms = forms.filter(|one| one.hash_of.is_some());
        let forms = Vec::from_iter(forms.map(|one| one.number));
        if forms.is_empty() {
            return Ok(());
        }
        context.directory.reached(catalog.applied).await?;
        for purpose in Purpose::ALL {
            for part in &catalog.refusals(purpose).parts {
                let (entries, forms) = (context.lists.entries(part).await?, forms.clone());
                let map = context.directory.snapshot();
                let digests = spawn_blocking(move || digests_of(&map, &entries, &forms)).await;
                let digests =
                    digests.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??;
                self.store_in_turn(purpose, digests, false).await?;
            }
        }
        Ok(())
    }

    /// Stores a change of refusals. The caller must hold the [`RefusalWriter`] lock.
    async fn store_in_turn(
        &self,
        purpose: Purpose,
        change: Entries,
        withdraw: bool,
    ) -> Result<LogIndex> {
        let context = &self.context;
        let (catalog, term) = (context.catalog(), context.raft.leadership().borrow().term);
        let (before, mut stored) = (catalog.refusals(purpose), Vec::new());
        for part in &before.parts {
            stored.push(context.lists.entries(part).await?);
        }
        let parts = spawn_blocking(move || changed_parts(&stored, &change, withdraw)).await;
        let mut after = StoredRefusals {
            parts: Vec::new(),
            ..before.clone()
        };
        for part in parts.map_err(|error| Error::wrap(ErrorKind::Internal, &error))? {
            after.parts.push(match part {
                Part::Unchanged(position) => before.parts[position].clone(),
                Part::New(entries) => {
                    context.room.check()?;
                    KeptList::new(
                        context.lists.put(&entries, term).await?,
                        entries.identifiers().len() as u64,
                        entries.people().len() as u64,
                    )
                }
            });
        }
        if after == before {
            return Ok(catalog.applied);
        }
        let command = Command::ChangeRecords(vec![after.to_change(purpose)]);
        let applied = propose(&context.raft, command, None, Some(term)).await?;
        match applied.outcome {
            Outcome::Refused(refusal) => Err(refusal.into()),
            _ => Ok(applied.index),
        }
    }

    /// On the leader, selects the segment whose members refuse a purpose; empty: none.
    ///
    /// # Errors
    /// NotFound for the segment; any error of counting it or of the Raft proposal.
    #[tagma_macros::boxed]
    pub(crate) async fn set_segment(&self, purpose: &str, segment: &str) -> Result<LogIndex> {
        let (context, purpose) = (&self.context, self.purpose(purpose)?);
        context.leads().await;
        let mut selected = None;
        if !segment.is_empty() {
            let name = Name::new(segment);
            let name = name.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
            context.caller.note("segment", &name);
            let read = ReadRequest::linearizable();
            let point = ReadPoint::resolve(context, &read).await?;
            let bound = point.bind_saved(&[&Expr::Segment(name.clone())])?;
            selections::count(context, &point, &bound).await?;
            selected = Some(name);
        }
        let writer = context.state::<RefusalWriter>();
        let _turn = writer.0.lock().await;
        let catalog = context.catalog();
        let mut refusals = catalog.refusals(purpose);
        if refusals.segment == selected {
            archive::sync_refusals(context).await?;
            return Ok(catalog.applied);
        }
        refusals.segment = selected;
        let command = Command::ChangeRecords(vec![refusals.to_change(purpose)]);
        let applied = propose_accepted(&context.raft, command, None).await?;
        archive::sync_refusals(context).await?;
        Ok(applied.index)
    }

    fn purpose(&self, name: &str) -> Result<Purpose> {
        let purpose = Purpose::from_name(name).ok_or_else(|| {
            let near = nearest(name, Purpose::ALL.map(Purpose::name));
            Error::unknown("purpose", name, near)
        })?;
        self.context.caller.note("purpose", name);
        Ok(purpose)
    }
}

fn in_entry(position: usize, error: &Error) -> Error {
    let message = message!(
        "in_refusal_entry",
        "entry {entry}: {problem}; nothing was changed",
        entry = position + 1,
        problem = error
    );
    Error::new(error.kind(), message)
}

fn no_person(position: usize) -> Error {
    let message = message!(
        "refusal_without_person",
        "entry {entry} is not a known person; nothing was changed",
        entry = position + 1
    );
    Error::new(ErrorKind::NotFound, message)
}

fn entries_of(
    map: &IdentityMap,
    people: &PeopleList,
    mut identifiers: Vec<IdentifierHash>,
) -> Result<Entries> {
    for person in people.iter() {
        let found = map.identifiers_of(map.forest().root(person));
        let found = found.map_err(|error| Error::wrap(error.kind(), &error))?;
        identifiers.extend(found.iter().map(|identifier| identifier.hash));
    }
    let people = with_merged(map.forest(), people.as_slice());
    Ok(Entries::new(identifiers, people.iter()))
}

/// The identifiers of the types `forms` that the people of `entries` have.
fn digests_of(map: &IdentityMap, entries: &Entries, forms: &[u16]) -> Result<Entries> {
    let unreadable = |error: tagma_identity::map::Error| Error::wrap(error.kind(), &error);
    let mut origins = Vec::from_iter(entries.people().iter());
    for hash in entries.identifiers() {
        origins.extend(map.lookup(*hash).map_err(unreadable)?.map(|one| one.oneid));
    }
    let people = PeopleList::new(origins.into_iter().map(|one| map.forest().root(one)));
    let mut digests = Vec::new();
    for person in people.iter() {
        let own = map.identifiers_of(person).map_err(unreadable)?.into_iter();
        let own = own.filter(|one| forms.contains(&one.type_number));
        digests.extend(own.map(|one| one.hash));
    }
    Ok(Entries::new(digests, []))
}

/// The objects that hold the refusals once `change` is added to `stored`, or withdrawn from it.
/// None is empty.
fn changed_parts(stored: &[Arc<Entries>], change: &Entries, withdraw: bool) -> Vec<Part> {
    if withdraw {
        let parts = stored.iter().enumerate().filter_map(|(position, part)| {
            let rest = part.without(change);
            if rest.len() == part.len() {
                return Some(Part::Unchanged(position));
            }
            (!rest.is_empty()).then_some(Part::New(rest))
        });
        return parts.collect();
    }
    let mut new = stored
        .iter()
        .fold(change.clone(), |new, part| new.without(part));
    let mut kept = stored.len();
    if new.is_empty() {
        return (0..kept).map(Part::Unchanged).collect();
    }
    while kept > 0
        && (stored[kept - 1].len() <= RECENT_ENTRIES_MAX || new.len() > RECENT_ENTRIES_MAX)
    {
        kept -= 1;
        new = new.with(&stored[kept]);
    }
    let unchanged = (0..kept).map(Part::Unchanged);
    unchanged.chain([Part::New(new)]).collect()
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use tagma_core::ShardId;

    use super::*;

    fn people(ordinals: Range<u32>) -> Entries {
        let shard = ShardId::new(1).expect("a shard");
        Entries::new(Vec::new(), ordinals.map(|at| OneId::new(shard, at)))
    }

    #[test]
    fn a_refusal_rewrites_only_the_small_part() {
        let stored = [people(0..30_000), people(30_000..30_005)].map(Arc::new);
        let added = changed_parts(&stored, &people(30_004..30_006), false);
        assert_eq!(
            added,
            [Part::Unchanged(0), Part::New(people(30_000..30_006))]
        );
        let first = changed_parts(&stored[..1], &people(29_999..30_001), false);
        assert_eq!(
            first,
            [Part::Unchanged(0), Part::New(people(30_000..30_001))]
        );
        let repeated = changed_parts(&stored, &people(29_999..30_001), false);
        assert_eq!(repeated, [Part::Unchanged(0), Part::Unchanged(1)]);
        let many = changed_parts(&stored, &people(30_005..50_001), false);
        assert_eq!(many, [Part::New(people(0..50_001))]);
    }

    #[test]
    fn a_withdrawal_rewrites_the_parts_that_have_the_person() {
        let stored = [people(0..30_000), people(30_000..30_005)].map(Arc::new);
        let one = changed_parts(&stored, &people(30_000..30_001), true);
        assert_eq!(one, [Part::Unchanged(0), Part::New(people(30_001..30_005))]);
        let many = changed_parts(&stored, &people(10..40_000), true);
        assert_eq!(many, [Part::New(people(0..10))]);
    }
}
