//! The changes that make an outside set equal to its audience, and the hold on mass removals.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};

use futures::TryStreamExt;
use tagma_channels::Member;
use tagma_core::{OneId, time::MICROS_PER_DAY};

use super::{
    members::{Members, Presence, member_key},
    rules::SyncRules,
    tag_values::{fields, take_tags},
};
use crate::{
    Engine, READ_PEOPLE_MAX, Result,
    channel::{AddressGate, Identity, OpenChannel, Recipient},
    delivery::Delivery,
    reason,
    spec::DeliverySpec,
    storage::AddressHash,
};

/// A run is held if it would remove more than this percentage of the members, and at least
/// `HELD_REMOVALS_MIN` of them.
const HELD_PERCENT: u64 = 30;
const HELD_REMOVALS_MIN: u64 = 10;
/// How long a scheduled run leaves a rejected change alone.
const REJECTION_PERIOD: i64 = MICROS_PER_DAY;

/// The reasons for which a member is removed even while a run is held.
const EXCLUSIONS: [&str; 4] = [
    reason::OPTED_OUT,
    reason::NO_CONSENT,
    reason::CONTROL_GROUP,
    reason::SHARING_REFUSED,
];

/// Where a person is reached; or why not, and the person's OneID.
pub(crate) type Verdict = Result<(Identity, Recipient), (&'static str, OneId)>;

/// The addition or removal of one member.
pub(super) struct Change {
    pub(super) key: AddressHash,
    pub(super) member: Member,
    pub(super) is_addition: bool,
    /// Whether the member's addition never succeeded, so that a failed removal is harmless.
    pub(super) may_be_absent: bool,
    /// Whether the service has rejected a change of this member before.
    pub(super) was_rejected: bool,
}

/// The work of one run.
pub(super) struct Difference {
    /// When the comparison began.
    pub(super) compared_at: i64,
    /// Removals first, and additions that were rejected before last.
    pub(super) changes: VecDeque<Change>,
    /// Changes that the service rejected alone, and that wait for their last try.
    pub(super) suspects: Vec<Change>,
    pub(super) held_removals: u64,
    /// Changes that are left out because the service recently rejected them.
    pub(super) rejected: u64,
    /// The number of people of the audience who are not members, by reason.
    pub(super) omitted: BTreeMap<&'static str, u64>,
}

/// Applies the address and consent rules to each member of an audience, and reads their tags.
pub(crate) async fn scan_people(
    engine: &Engine,
    author: &str,
    spec: &DeliverySpec,
    channel: &OpenChannel,
    mut visit: impl FnMut(Verdict, Option<Box<str>>) + Send,
) -> Result<()> {
    if let SyncRules(Some(gate)) = SyncRules::of(engine, channel, spec).await? {
        engine.check_contact(&gate.rules.contact).await?;
    }
    // The check can have bound a column.
    let SyncRules(gate) = SyncRules::of(engine, channel, spec).await?;
    let control = engine.control_group_for(spec, false)?;
    engine.reachability.load(&*engine.host, channel).await?;
    // The pairs of a table are judged one by one, in `scan_members`.
    let has_pairs = pair_columns(channel).is_some();
    let reachable = |(identity, to): (Identity, Recipient)| {
        let staff = to.staff.as_deref();
        if !has_pairs && engine.reachability.excludes(channel, &to.address, staff) {
            return Err(reason::UNREACHABLE);
        }
        Ok((identity, to))
    };
    let mut pages = engine
        .host
        .scan(author, &spec.audience, &fields(channel, &spec.synced_tags))
        .await?;
    while let Some(mut people) = pages.try_next().await? {
        let tags = take_tags(&*engine.host, &spec.synced_tags, &mut people).await?;
        let aliases = engine.aliases_of(&people).await?;
        let oneids = Vec::from_iter(people.iter().map(|person| person.oneid));
        let unshared = channel.document.unshared(&*engine.host, &oneids).await?;
        let mut refusing = HashMap::new();
        if let Some(gate) = &gate {
            let contact = gate.rules.contact.clone();
            let page = Vec::from_iter(&people);
            refusing = engine.refusing_on(channel, contact, &page).await?;
        }
        for ((person, aliases), tags) in people.iter().zip(&aliases).zip(tags) {
            let verdict = if unshared.contains(&person.oneid) {
                Err(reason::SHARING_REFUSED)
            } else if control
                .as_ref()
                .is_some_and(|group| group.contains(person.oneid))
            {
                Err(reason::CONTROL_GROUP)
            } else if let Some(reason) = refusing.get(&person.oneid) {
                Err(*reason)
            } else if let Some(gate) = &gate {
                gate.admit(channel, person, aliases).and_then(reachable)
            } else {
                let (identity, recipient) = channel.identify(person, aliases);
                let recipient = recipient.ok_or(reason::NO_ADDRESS);
                recipient.and_then(|recipient| reachable((identity, recipient)))
            };
            visit(verdict.map_err(|reason| (reason, person.oneid)), tags);
        }
    }
    Ok(())
}

/// The table and its address and staff columns, if members are the pairs in a table's rows.
fn pair_columns(channel: &OpenChannel) -> Option<(&str, [String; 2])> {
    let (table, address) = channel.document.address.as_ref()?.split_once('.')?;
    let (staff_table, staff) = channel.document.staff.as_ref()?.split_once('.')?;
    (table == staff_table).then(|| (table, [address.to_owned(), staff.to_owned()]))
}

/// Visits every member that the set should have, and counts the other people in `omitted`. Returns
/// those whom a refusal or the control group keeps out.
async fn scan_members(
    engine: &Engine,
    delivery: &Delivery,
    channel: &OpenChannel,
    omitted: &mut BTreeMap<&'static str, u64>,
    mut visit: impl FnMut(Member) + Send,
) -> Result<HashSet<OneId>> {
    let (author, audience) = (&delivery.header.author, &delivery.header.spec.audience);
    let pairs = pair_columns(channel);
    let mut opted_out = HashSet::new();
    let visit_person = |verdict: Verdict, tags| match verdict {
        Ok((identity, Recipient { address, staff })) if pairs.is_none() => {
            visit(Member {
                oneid: identity.oneid,
                address,
                staff,
                tags,
            });
        }
        Ok(_) => {}
        Err((why, oneid)) => {
            *omitted.entry(why).or_default() += 1;
            if EXCLUSIONS.contains(&why) {
                opted_out.insert(oneid);
            }
        }
    };
    scan_people(engine, author, &delivery.header.spec, channel, visit_person).await?;
    let Some((table, columns)) = pairs else {
        return Ok(opted_out);
    };
    let rules = SyncRules::of(engine, channel, &delivery.header.spec).await?;
    let opt_in_gate = rules.0.as_ref().filter(|_| channel.document.require_opt_in);
    let mut pages = engine.host.rows(author, audience, table, &columns).await?;
    while let Some(rows) = pages.try_next().await? {
        let mut aliases = Vec::new();
        for chunk in rows.chunks(READ_PEOPLE_MAX) {
            aliases.extend(engine.aliases_of(chunk).await?);
        }
        let members = rows
            .iter()
            .zip(&aliases)
            .filter(|(row, _)| !opted_out.contains(&row.oneid))
            .filter_map(|(row, aliases)| {
                let address = channel.normalize(row.values.first()?)?;
                let staff = Some(
                    row.values
                        .get(1)
                        .filter(|staff| !staff.is_null())?
                        .to_text(),
                );
                let reachability = &engine.reachability;
                let has_opted_in =
                    |gate: &AddressGate| gate.rules.has_opted_in(&channel.subject_at(&address));
                let is_allowed = !rules.is_out(channel, &address, row.oneid, aliases, 0)
                    && opt_in_gate.is_none_or(has_opted_in)
                    && !reachability.excludes(channel, &address, staff.as_deref());
                is_allowed.then_some(Member {
                    oneid: row.oneid,
                    address,
                    staff,
                    tags: None,
                })
            });
        members.for_each(&mut visit);
    }
    Ok(opted_out)
}

/// Compares the audience with the set. A held run only removes people who have opted out.
pub(super) async fn compute(
    engine: &Engine,
    delivery: &Delivery,
    channel: &OpenChannel,
    members: &Members,
) -> Result<Difference> {
    let now = engine.host.now();
    let is_recent = |at: i64| !delivery.is_requested() && now - at < REJECTION_PERIOD;
    let (mut wanted, mut additions, mut rejected) = (HashSet::new(), Vec::new(), 0);
    let visit = |member: Member| {
        let key = member_key(channel, &member.address, member.staff.as_deref());
        let digest = members.digest(&member);
        let (presence, is_same) = members
            .log
            .values()
            .get(&key)
            .map_or((None, false), |stored| {
                (Some(stored.0), stored.digest() == digest)
            });
        let rejected_at = match presence {
            Some(Presence::AddRejected(at) | Presence::UpdateRejected(at)) => Some(at),
            _ => None,
        };
        match presence {
            _ if !wanted.insert(key) => {}
            Some(Presence::Present) if is_same => {}
            _ if is_same && rejected_at.is_some_and(is_recent) => rejected += 1,
            _ => additions.push(Change {
                key,
                may_be_absent: member.tags.is_some()
                    && matches!(presence, None | Some(Presence::AddRejected(_))),
                member,
                is_addition: true,
                was_rejected: rejected_at.is_some(),
            }),
        }
    };
    let mut omitted = BTreeMap::new();
    let opted_out = scan_members(engine, delivery, channel, &mut omitted, visit).await?;
    let rules = SyncRules::of(engine, channel, &delivery.header.spec).await?;
    let erased = engine.host.erased().await?;
    let stored = members.log.values();
    let (mut changes, mut removals) = (VecDeque::new(), Vec::new());
    for (key, stored) in unwanted(&stored, &wanted) {
        if matches!(stored.0, Presence::RemoveRejected(at) if is_recent(at)) {
            rejected += 1;
            continue;
        }
        let member = members.unseal(&stored.1)?;
        if erased.contains(member.oneid) {
            // A withdrawal removes them, also if this run is held.
            continue;
        }
        let has_opted_out = opted_out.contains(&member.oneid)
            || rules.is_out(channel, &member.address, member.oneid, &[], 0);
        let may_be_absent = matches!(stored.0, Presence::AddRejected(_));
        let change = Change {
            key,
            member,
            is_addition: false,
            may_be_absent,
            was_rejected: may_be_absent || matches!(stored.0, Presence::RemoveRejected(_)),
        };
        if has_opted_out {
            changes.push_back(change);
        } else {
            removals.push(change);
        }
    }
    let count = removals.len() as u64;
    let is_held = is_held(delivery, count, stored.len() as u64);
    if !is_held {
        additions.sort_by_key(|change| change.was_rejected);
        changes.extend(removals.into_iter().chain(additions));
    }
    Ok(Difference {
        compared_at: now,
        changes,
        suspects: Vec::new(),
        held_removals: if is_held { count } else { 0 },
        rejected,
        omitted,
    })
}

fn is_held(delivery: &Delivery, removals: u64, members: u64) -> bool {
    let confirmed = delivery.header.confirmed_removals * u64::from(delivery.is_requested());
    // A confirmation also covers the little that the audience changes until the run.
    removals >= HELD_REMOVALS_MIN
        && removals * 100 > members * HELD_PERCENT
        && removals > confirmed + confirmed / 20
}

fn unwanted<'a, V>(
    stored: &'a HashMap<AddressHash, V>,
    wanted: &'a HashSet<AddressHash>,
) -> impl Iterator<Item = (AddressHash, &'a V)> {
    stored
        .iter()
        .filter(|(key, _)| !wanted.contains(*key))
        .map(|(key, value)| (*key, value))
}
