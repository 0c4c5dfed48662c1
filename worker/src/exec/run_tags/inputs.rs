//! The sections that the tags of a run read: those of its earlier stages, or published ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use tagma_core::job::{RulePlan, TagSectionResult};
use tagma_core::schema::Name;
use tagma_engine::eval::Sections;
use tagma_engine::section::TagSection;
use tagma_sql::tables::EngineTag;
use tagma_store::{SectionRef, Store};

use super::error::Error;
use super::job::JobOf;
use crate::exec::error::Result;
use crate::exec::snapshot::Snapshot;
use crate::tags::Tags;

/// A section that this run has computed.
pub(super) enum NewSection {
    InMemory(Arc<TagSection>),
    /// The section is in a stored pack, from which it is read when it is needed.
    Stored(Box<TagSectionResult>),
}

/// Finds the sections that a tag reads.
pub(super) struct Inputs<'a> {
    pub(super) store: &'a Store,
    pub(super) tags: &'a Tags,
    pub(super) snapshot: &'a Snapshot,
    pub(super) job: &'a JobOf,
    /// The sections that earlier stages have computed for the tags that other tags read.
    pub(super) new: BTreeMap<Name, NewSection>,
}

impl Inputs<'_> {
    /// The tag columns of the table `people` as the tag `reader` sees it. Only those in `read` get
    /// their sections.
    pub(super) async fn columns(
        &self,
        reader: &Name,
        read: &BTreeSet<String>,
    ) -> Result<Vec<EngineTag>> {
        let mut columns = Vec::with_capacity(self.job.spec.published.len());
        for (name, kind) in self.job.spec.people_columns(reader) {
            let mut section = None;
            if read.contains(name.as_str()) {
                section = self.section(&name).await?;
            }
            columns.push(EngineTag {
                name,
                kind,
                section,
            });
        }
        Ok(columns)
    }

    /// The sections that the conditions of rules read.
    pub(super) async fn of_rules(&self, plan: &RulePlan) -> Result<Sections> {
        let mut sections = Sections::with_capacity(plan.conditions.tags.len());
        for slot in &plan.conditions.tags {
            sections.push(self.section(&slot.name).await?);
        }
        Ok(sections)
    }

    async fn section(&self, name: &Name) -> Result<Option<Arc<TagSection>>> {
        match self.new.get(name) {
            Some(NewSection::InMemory(section)) => Ok(Some(Arc::clone(section))),
            Some(NewSection::Stored(stored)) => {
                let place = SectionRef {
                    offset: stored.section.offset,
                    length: stored.section.length,
                    crc: stored.section.crc32c,
                };
                let bytes = self.store.read_section(&stored.pack, &place).await;
                Ok(Some(Arc::new(parse(name, bytes.map_err(Error::Store)?)?)))
            }
            None => {
                let published = &self.job.spec.published;
                let Some(at) = published.iter().position(|slot| slot.name == *name) else {
                    return Ok(None);
                };
                let manifest = self.job.manifests.get(at).map_or("", String::as_str);
                let section = self.snapshot.section(self.tags, &published[at], manifest);
                section.await
            }
        }
    }
}

/// Parses a section that this worker has just encoded.
pub(in crate::exec) fn parse(tag: &Name, bytes: Bytes) -> Result<TagSection, Error> {
    TagSection::parse(bytes, tag.as_str()).map_err(|source| Error::Values {
        tag: tag.clone(),
        source,
    })
}
