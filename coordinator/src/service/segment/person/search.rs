//! Lists people page by page, or finds them by name, identifier or the end of a phone number.
//!
//! The searched text must reach neither the audit log nor an error message.

use futures::TryStreamExt;
use tagma_core::{
    ErrorKind, LogIndex, OneId,
    access::Permission,
    id::PeopleList,
    segment::{Bound, Predicate},
};
use tagma_insight::people_search::{SearchTerms, mask_phone};
use tagma_sql::from_ipc;

use super::{
    ProfileService,
    contacts::{Contact, ContactSources},
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        identity::lookup::IdentityService,
        read::{
            point::{ReadPoint, ReadRequest},
            selections,
        },
    },
};

const PAGE_SIZE_DEFAULT: usize = 20;
const PAGE_SIZE_MAX: usize = 100;
const TAGS_MAX: usize = 20;

/// The request for one page of a search.
pub(crate) struct SearchQuery {
    /// The text to search for; empty: list all people.
    pub(crate) text: String,
    /// Tags whose values are returned.
    pub(crate) with: Vec<String>,
    pub(crate) after: Option<OneId>,
    /// The number of people per page; 0: the default.
    pub(crate) page_size: usize,
    pub(crate) read: ReadRequest,
}

/// A person in a page.
pub(crate) struct ListedPerson {
    pub(crate) oneid: OneId,
    pub(crate) name: Option<String>,
    pub(crate) masked_phone: Option<String>,
    /// The identifier type, if the search text is exactly one of this person's identifiers.
    pub(crate) matched_type: Option<String>,
    /// Tags and their values as text, without nulls.
    pub(crate) values: Vec<(String, String)>,
}

/// The people of a page, and the name tags and phone types that the search could use.
pub(crate) struct SearchPage {
    pub(crate) people: Vec<ListedPerson>,
    /// Where the next page starts; `None` on the last one.
    pub(crate) next: Option<OneId>,
    /// The number of matching people; `None` if counting would need a scan of all phone numbers.
    pub(crate) total: Option<u64>,
    pub(crate) name_tags: Vec<String>,
    pub(crate) phone_types: Vec<String>,
    pub(crate) index: LogIndex,
}

/// Reads sets of people with the columns of a page.
struct PageReader<'a> {
    context: &'a Context,
    point: &'a ReadPoint,
    sources: ContactSources,
    bound: Bound,
    slots: Vec<u32>,
}

impl ProfileService {
    /// One page of the people who match, in OneID order. The first page starts with those who have
    /// the text as an identifier; they do not count towards the page size.
    ///
    /// # Errors
    /// Invalid beyond a limit; NotFound for an unknown tag; PermissionDenied for a list of all
    /// people without `list_members`, and beyond the daily budget.
    pub(crate) async fn search(&self, query: SearchQuery) -> Result<SearchPage> {
        let (context, size) = (&self.context, query.checked_size()?);
        let terms = SearchTerms::parse(&query.text)?;
        if terms.identifier.is_none() {
            context.caller.require(Permission::ListMembers)?;
        }
        let point = ReadPoint::resolve(context, &query.read).await?;
        let reader = PageReader::new(context, &point, &terms, &query.with)?;
        let _permit = context.gates.insights.enter().await?;
        let exact = match &terms.identifier {
            Some(text) => {
                let identity = IdentityService::new(context.clone());
                identity.people_with(text, point.index).await?
            }
            None => Vec::new(),
        };
        note_search(context, &terms, !exact.is_empty());
        let exact_set = Predicate::People(PeopleList::new(exact.iter().map(|one| one.0)));
        let mut others = reader.bound.predicates.clone();
        others.push(Predicate::Not(Box::new(exact_set.clone())));
        let others = Predicate::And(others);
        let mut found = reader.read(&others, &terms, query.after, size + 1).await?;
        let next = (found.len() > size).then(|| found[size - 1].oneid);
        found.truncate(size);
        let total = if query.after.is_none() && next.is_none() {
            Some(found.len() as u64)
        } else if terms.last_digits.is_none() {
            Some(reader.count(others).await?)
        } else {
            None
        };
        if query.after.is_none() && !exact.is_empty() {
            let any = SearchTerms::default();
            let first = reader.read(&exact_set, &any, None, exact.len()).await?;
            found = first.into_iter().chain(found).collect();
        }
        let shown = Vec::from_iter(found.iter().map(|contact| contact.oneid));
        self.disclose(&shown).await?;
        let list = |contact| listed(contact, &terms, &exact, &query.with);
        let name_tags = reader.sources.tag_names().into_iter();
        Ok(SearchPage {
            people: found.into_iter().map(list).collect(),
            next,
            total: total.map(|others| others + exact.len() as u64),
            name_tags: name_tags.map(String::from).collect(),
            phone_types: reader.sources.phone_types.clone(),
            index: point.index,
        })
    }
}

impl SearchQuery {
    fn checked_size(&self) -> Result<usize> {
        if self.page_size > PAGE_SIZE_MAX || self.with.len() > TAGS_MAX {
            let message =
                format!("a page can have at most {PAGE_SIZE_MAX} people and {TAGS_MAX} tags");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        Ok(match self.page_size {
            0 => PAGE_SIZE_DEFAULT,
            size => size,
        })
    }
}

/// Records the kinds of search terms for the audit log, never their values.
fn note_search(context: &Context, terms: &SearchTerms, is_identifier: bool) {
    let is_other = terms.name.is_none() && terms.last_digits.is_none();
    let is_identifier = is_identifier || is_other && terms.identifier.is_some();
    let kinds = [
        ("all", terms.identifier.is_none()),
        ("identifier", is_identifier),
        ("name", terms.name.is_some()),
        ("last_digits", terms.last_digits.is_some()),
    ];
    let kinds = kinds.iter().filter(|kind| kind.1).map(|kind| kind.0);
    let kinds = Vec::from_iter(kinds).join(",");
    context.caller.note("search", kinds);
}

fn listed(
    contact: Contact,
    terms: &SearchTerms,
    exact: &[(OneId, String)],
    tags: &[String],
) -> ListedPerson {
    let matching = contact.phones.iter().find(|one| terms.matches_phone(one));
    let phone = matching.or(contact.phones.first());
    let matched = exact.iter().find(|one| one.0 == contact.oneid);
    let values = tags.iter().zip(&contact.values);
    let values = values.filter(|(_, value)| !value.is_null());
    let values = values.map(|(tag, value)| (tag.clone(), value.to_text()));
    ListedPerson {
        oneid: contact.oneid,
        masked_phone: phone.map(|phone| mask_phone(phone)),
        matched_type: matched.map(|one| one.1.clone()),
        values: values.collect(),
        name: contact.name,
    }
}

impl<'a> PageReader<'a> {
    fn new(
        context: &'a Context,
        point: &'a ReadPoint,
        terms: &SearchTerms,
        with: &[String],
    ) -> Result<Self> {
        let sources = ContactSources::of(point);
        let mut bound = point.bind_saved(&[&terms.candidates(&sources.tag_names())])?;
        let mut slots = point.add_slots(&mut bound, &sources.name_tags)?;
        slots.extend(point.add_tags(&mut bound, with)?);
        Ok(Self {
            context,
            point,
            sources,
            bound,
            slots,
        })
    }

    /// The first `limit` people of `set` after `after`. If `terms` has last digits, only those with
    /// such a phone number. Shards are read in turn, so a page usually needs only one.
    async fn read(
        &self,
        set: &Predicate,
        terms: &SearchTerms,
        after: Option<OneId>,
        limit: usize,
    ) -> Result<Vec<Contact>> {
        let (types, mut found) = (self.sources.phone_types.clone(), Vec::new());
        if terms.last_digits.is_some() && types.is_empty() {
            return Ok(found);
        }
        let bound = self.bound.asking(vec![set.clone()]);
        let question = selections::question(self.context, self.point, &bound).await?;
        let (router, slots) = (&self.context.router, self.slots.clone());
        let suffix = terms.last_digits.clone().unwrap_or_default();
        let mut parts = router.members_by_suffix(question, slots, types, after, suffix);
        while found.len() < limit
            && let Some(part) = parts.try_next().await?
        {
            let batch = from_ipc(part).map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
            let mut contacts = self.sources.contacts(&batch)?;
            if terms.last_digits.is_some() {
                contacts.retain(|one| one.phones.iter().any(|phone| terms.matches_phone(phone)));
            }
            found.extend(contacts);
        }
        found.truncate(limit);
        Ok(found)
    }

    async fn count(&self, set: Predicate) -> Result<u64> {
        let bound = self.bound.asking(vec![set]);
        let answer = selections::count(self.context, self.point, &bound).await?;
        Ok(answer.counts.last().copied().unwrap_or(0))
    }
}
