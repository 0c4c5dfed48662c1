//! A host with a real catalog, a settable clock, and people in a map.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use tagma_core::{
    ErrorKind, LogIndex, OneId,
    catalog::{
        ChangePeople, Command, Erase, JobId, ObjectRef, Outcome, PeopleOperation, PurgeProgress,
        RequestId,
    },
};
use tagma_fake_host::FakeNode;
use tagma_identity::{IdentifierHash, Suppression};

use crate::{
    CopyKind, EraseOptions, Erased, Error, Hide, Host, Lookup, Person, PrivacyState, PurgeDriver,
    RemainingCopy, Result, Step, StepInput, Target,
};

pub(super) const DAY: i64 = 86_400_000_000;

/// The deadline of erasures, in days.
const DEADLINE_DAYS: u64 = 12;

#[derive(Default)]
pub(super) struct World {
    pub(super) node: FakeNode,
    /// The identifiers and the aliases of each person.
    pub(super) people: BTreeMap<OneId, (Vec<String>, Vec<OneId>)>,
    pub(super) erased: BTreeSet<OneId>,
    pub(super) suppressed: BTreeMap<IdentifierHash, Suppression>,
    /// The identifier in each dead letter.
    pub(super) dead_letters: BTreeMap<i64, String>,
    /// The last erasure in the erasure log.
    pub(super) logged: LogIndex,
    /// The calls of purge steps.
    pub(super) steps: Vec<(Step, StepInput)>,
    pub(super) failing_step: Option<Step>,
    pub(super) hide_error: Option<ErrorKind>,
    pub(super) cancelled: Vec<JobId>,
    /// The channels with a set, and the result of the next search in them.
    pub(super) set_search: Option<(Vec<String>, SetRecipients)>,
}

type SetRecipients = tokio::sync::oneshot::Receiver<Vec<(String, u64)>>;

impl World {
    pub(super) fn change_people(
        &mut self,
        operation: PeopleOperation,
        request: Option<RequestId>,
    ) -> LogIndex {
        let object = ObjectRef {
            key: "journal/1".to_owned(),
            bytes: 1,
        };
        let mut change = ChangePeople::new(self.node.catalog.chain + 1, object, [0; 16]);
        change.operation = Some(operation);
        match self
            .node
            .apply(Command::ChangePeople(change.into()), request)
        {
            Outcome::People(changed) => changed.index,
            other => panic!("{other:?}"),
        }
    }
}

pub(super) struct FakeHost {
    pub(super) world: Mutex<World>,
    state: Arc<PrivacyState>,
}

pub(super) fn oneid(number: i64) -> OneId {
    OneId::from_i64((1 << 32) + number).expect("a OneID")
}

pub(super) fn hash(identifier: &str) -> IdentifierHash {
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&blake3::hash(identifier.as_bytes()).as_bytes()[..16]);
    IdentifierHash(bytes)
}

pub(super) fn target(people: &[&str]) -> Target {
    Target {
        people: people.iter().map(|person| (*person).to_owned()).collect(),
        list: String::new(),
    }
}

pub(super) fn options(request_id: &str) -> EraseOptions {
    EraseOptions {
        request_id: request_id.to_owned(),
        ..EraseOptions::default()
    }
}

impl FakeHost {
    /// People 1 to `count`. Person N has `phone:N` and `email:N`.
    pub(super) fn new(count: i64) -> Self {
        let mut world = World {
            node: FakeNode::new(100 * DAY, "UTC"),
            ..World::default()
        };
        world.node.author = Some("dpo".to_owned());
        world.node.apply(Command::Barrier, None);
        for number in 1..=count {
            let identifiers = vec![format!("phone:{number}"), format!("email:{number}")];
            (world.people).insert(oneid(number), (identifiers, Vec::new()));
        }
        let state = Arc::new(PrivacyState::default());
        state.set_deadline(Duration::from_secs(DEADLINE_DAYS * 86_400));
        let world = Mutex::new(world);
        Self { world, state }
    }

    pub(super) fn node(&self) -> MappedMutexGuard<'_, FakeNode> {
        MutexGuard::map(self.world.lock(), |world| &mut world.node)
    }

    pub(super) fn advance(&self, micros: i64) {
        self.node().now += micros;
    }

    /// Erases people with the default options and a new idempotency key.
    pub(super) async fn erase(&self, people: &[&str]) -> Result<Erased> {
        let key = self.node().catalog.applied.to_string();
        crate::erase(self, &target(people), &options(&key)).await
    }

    /// Erases one person, and returns the ID of the erasure.
    pub(super) async fn erasure_of(&self, person: &str) -> String {
        let erased = self.erase(&[person]).await.expect("erased");
        erased.erasure.expect("an erasure").request.id
    }

    /// Polls a new driver, as after a change of leaders, until it has to wait.
    pub(super) async fn drive(&self) {
        let mut driver = PurgeDriver::default();
        while driver.poll(self).await == Ok(true) {}
    }

    pub(super) async fn state_of(&self, id: &str) -> &'static str {
        crate::get(self, id).await.expect("an erasure").state
    }

    pub(super) fn people(&self) -> Vec<OneId> {
        self.world.lock().people.keys().copied().collect()
    }

    fn lookup(&self, name: &str) -> Lookup {
        let world = self.world.lock();
        let is_named = |id: &OneId| name == format!("oneid:{id}");
        let mut people = world.people.iter();
        let found = people.find(|(id, (own, _))| is_named(id) || own.iter().any(|one| one == name));
        match found {
            Some((oneid, (identifiers, merged))) => Lookup::Person(Person {
                oneid: *oneid,
                merged: merged.clone(),
                identifiers: identifiers.iter().map(|one| hash(one)).collect(),
            }),
            None if world.erased.iter().any(is_named) => Lookup::ErasedOneId,
            None if name.starts_with("oneid:") => Lookup::UnknownOneId,
            None if !name.contains(':') => Lookup::Invalid("no type".into()),
            None => Lookup::Unowned(hash(name), world.suppressed.get(&hash(name)).copied()),
        }
    }
}

tagma_fake_host::impl_node!(FakeHost);

#[async_trait]
impl Host for FakeHost {
    fn state(&self) -> Arc<PrivacyState> {
        Arc::clone(&self.state)
    }

    fn keyed_hash(&self, bytes: &[u8]) -> [u8; 32] {
        blake3::hash(bytes).into()
    }

    async fn look_up(&self, names: &[String]) -> Result<Vec<Vec<Lookup>>> {
        let forms = |name: &String| {
            // Numbers have a hashed form.
            let digest = name
                .strip_prefix("number:")
                .map(|one| format!("digest:{one}"));
            let forms = [name].into_iter().chain(&digest);
            forms.map(|form| self.lookup(form)).collect()
        };
        Ok(names.iter().map(forms).collect())
    }

    /// Every list has the people with an even number.
    async fn list_members(&self, _: &str) -> Result<Vec<OneId>> {
        let people = self.people().into_iter();
        Ok(people.filter(|person| person.get() % 2 == 0).collect())
    }

    async fn identifier_values(&self, people: &[&Person]) -> Result<Vec<Vec<String>>> {
        let world = self.world.lock();
        let values = people.iter().map(|one| world.people[&one.oneid].0.clone());
        Ok(values.collect())
    }

    async fn dead_letters(&self, identifiers: &[IdentifierHash]) -> Result<Vec<i64>> {
        let world = self.world.lock();
        let letters = world.dead_letters.iter();
        let letters = letters.filter(|(_, text)| identifiers.contains(&hash(text)));
        Ok(letters.map(|(number, _)| *number).collect())
    }

    async fn copies_of(
        &self,
        people: &[OneId],
        _: &[IdentifierHash],
    ) -> Result<Vec<RemainingCopy>> {
        Ok(vec![RemainingCopy {
            kind: CopyKind::Channel,
            name: "sms".to_owned(),
            people: people.len() as u64,
        }])
    }

    async fn set_search(&self, _: &[&Person]) -> Result<crate::SetSearch> {
        let (channels, recipients) = self.world.lock().set_search.take().unzip();
        Ok(crate::SetSearch {
            channels: channels.unwrap_or_default(),
            recipients: Box::pin(async move {
                let Some(recipients) = recipients else {
                    return Ok(Vec::new());
                };
                let recipients = recipients.await;
                recipients.map_err(|_| Error::new(ErrorKind::NotFound, "an object is gone"))
            }),
        })
    }

    async fn mention_search(&self, _: &[&Person]) -> crate::MentionSearch {
        crate::MentionSearch {
            unsearched: Vec::new(),
            found: Box::pin(std::future::ready(Vec::new())),
        }
    }

    async fn unreachable_channels(&self, _: LogIndex) -> Result<Vec<String>> {
        let world = self.world.lock();
        let mut steps = world.steps.iter();
        let gave_up = steps.any(|(step, input)| *step == Step::Deliveries && input.is_out_of_time);
        Ok(Vec::from_iter(gave_up.then(|| "ads".to_owned())))
    }

    fn exports_with_snapshots_before(&self, _: LogIndex) -> Result<Vec<String>> {
        let world = self.world.lock();
        let mut steps = world.steps.iter();
        let gave_up = steps.any(|(step, input)| *step == Step::Deliveries && input.is_out_of_time);
        Ok(Vec::from_iter(gave_up.then(|| "lake".to_owned())))
    }

    async fn hide(&self, hide: Hide, request: RequestId) -> Result<LogIndex> {
        let mut world = self.world.lock();
        if let Some(kind) = world.hide_error.take() {
            return Err(Error::new(kind, "injected"));
        }
        let mut identifiers = hide.blocked;
        for person in hide.people {
            world.people.remove(&person.oneid);
            world.erased.insert(person.oneid);
            identifiers.extend(person.identifiers);
        }
        if let Some(suppression) = hide.suppression {
            let suppressed = identifiers.into_iter().map(|hash| (hash, suppression));
            world.suppressed.extend(suppressed);
        }
        (world.dead_letters).retain(|number, _| !hide.dead_letters.contains(number));
        let operation = PeopleOperation::Erase(Erase::default());
        Ok(world.change_people(operation, Some(request)))
    }

    fn hidden_at(&self, request: &RequestId) -> Option<LogIndex> {
        match self.node().catalog.requests.get(request)? {
            (_, Outcome::People(changed)) => Some(changed.index),
            _ => None,
        }
    }

    async fn suppressed(&self, identifier: &str) -> Result<(Vec<IdentifierHash>, bool)> {
        let hash = hash(identifier);
        Ok((vec![hash], self.world.lock().suppressed.contains_key(&hash)))
    }

    async fn lift(&self, forms: Vec<IdentifierHash>, request: RequestId) -> Result<LogIndex> {
        let mut world = self.world.lock();
        world.suppressed.retain(|hash, _| !forms.contains(hash));
        Ok(world.change_people(PeopleOperation::LiftSuppression, Some(request)))
    }

    async fn sync_erasure_log(&self) -> Result<()> {
        let mut world = self.world.lock();
        let last = world.node.catalog.erasures.journal_entries.back();
        world.logged = last.copied().unwrap_or_default();
        Ok(())
    }

    async fn cancel_run(&self, job: JobId) -> Result<()> {
        let mut world = self.world.lock();
        world.node.catalog.jobs.remove(&job);
        world.cancelled.push(job);
        Ok(())
    }

    /// Each step rewrites ten bytes.
    async fn purge(&self, step: Step, input: StepInput) -> Result<PurgeProgress> {
        let mut world = self.world.lock();
        if world.failing_step == Some(step) && !input.is_out_of_time {
            return Err(Error::new(ErrorKind::Unavailable, "the sync is paused"));
        }
        let is_readable = world.node.catalog.oldest_stored() < input.through;
        assert!(step == Step::Ingestion || !is_readable, "{step:?} is early");
        world.steps.push((step, input));
        Ok(PurgeProgress {
            done: true,
            bytes_rewritten: 10,
        })
    }
}
