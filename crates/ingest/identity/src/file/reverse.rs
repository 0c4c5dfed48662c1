//! Reverse files: links in OneID order and the first OneID of each page; one file per range.
//!
//! Body: links of 16 bytes, zeros to the end of the page, then one i64 for each page of links.

use std::cmp::Ordering;
use std::hint::select_unpredictable;
use std::path::Path;

use tagma_core::{LogIndex, OneId};

use super::footer::{Footer, Kind, PAGE_BYTES};
use super::pages::Pages;
use super::writer::Writer;
use super::{CheckpointFile, Error};
use crate::key::KeyFingerprint;
use crate::table::{BLOCK, Link};

/// A file ends at the first person boundary after this many links.
const LINKS_PER_FILE: u64 = 1 << 20;

/// Links in a page.
const PAGE_LINKS: usize = PAGE_BYTES / Link::BYTES;

/// One reverse file of a checkpoint, which covers a range of OneIDs.
#[derive(Debug)]
pub(super) struct Reverse {
    pages: Pages,
    links: usize,
}

/// A search for the links of one person.
struct Search<'a> {
    person: OneId,
    /// Number of the page.
    page: usize,
    /// All links of that page.
    links: &'a [[u8; Link::BYTES]],
    /// Number of leading links that are known to belong to smaller OneIDs.
    earlier: usize,
}

impl Reverse {
    pub(super) fn open(pages: Pages) -> Result<Self, Error> {
        let footer = pages.footer();
        let links = usize::try_from(footer.records).ok();
        let body_bytes = links.and_then(|links| {
            let link_pages = links.div_ceil(PAGE_LINKS);
            link_pages.checked_mul(PAGE_BYTES + 8)
        });
        match links {
            Some(links) if body_bytes == Some(pages.body_bytes()) => Ok(Self { pages, links }),
            _ => Err(pages.corrupt("its count does not match its size")),
        }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    /// This file's links for `people`, which must be ascending. The result is in the same order.
    pub(super) fn links_of(&self, people: &[OneId]) -> Result<Vec<Link>, Error> {
        let footer = self.pages.footer();
        let people = &people[people.partition_point(|one| one.get() < footer.first)..];
        let people = &people[..people.partition_point(|one| one.get() <= footer.last)];
        let mut links = Vec::new();
        for block in people.chunks(BLOCK) {
            for search in self.search(block)? {
                self.read_on(&search, &mut links)?;
            }
        }
        Ok(links)
    }

    /// Finds the first link of each of `people`. The branchless binary searches run in lockstep, so
    /// that their cache misses overlap.
    fn search(&self, people: &[OneId]) -> Result<Vec<Search<'_>>, Error> {
        let firsts = self.page_firsts()?;
        let begin = |person: &OneId| {
            // The person's links begin in or after the last page that starts with a smaller OneID.
            let before = firsts.partition_point(|first| i64::from_le_bytes(*first) < person.get());
            let page = before.saturating_sub(1);
            Ok(Search {
                person: *person,
                page,
                links: self.page(page)?,
                earlier: 0,
            })
        };
        let mut searches = people.iter().map(begin).collect::<Result<Vec<_>, _>>()?;
        for step in (0..PAGE_LINKS.ilog2()).rev().map(|bit| 1 << bit) {
            for search in &mut searches {
                let link = search.links.get(search.earlier + step - 1);
                let link = link.and_then(Link::from_bytes);
                let is_earlier = link.is_some_and(|link| link.origin < search.person);
                search.earlier += select_unpredictable(is_earlier, step, 0);
            }
        }
        Ok(searches)
    }

    /// Adds the person's links to `found`, from the position that a finished search has reached.
    fn read_on(&self, search: &Search<'_>, found: &mut Vec<Link>) -> Result<(), Error> {
        let (mut page, mut links) = (search.page, &search.links[search.earlier..]);
        loop {
            for link in links {
                let link = self.decode(link)?;
                match link.origin.cmp(&search.person) {
                    Ordering::Less => {}
                    Ordering::Equal => found.push(link),
                    Ordering::Greater => return Ok(()),
                }
            }
            page += 1;
            if page * PAGE_LINKS >= self.links {
                return Ok(());
            }
            links = self.page(page)?;
        }
    }

    /// All links in OneID order.
    pub(super) fn links(&self) -> impl Iterator<Item = Result<Link, Error>> + '_ {
        (0..self.links.div_ceil(PAGE_LINKS)).flat_map(move |page| {
            let (links, failed) = match self.page(page) {
                Ok(links) => (links, None),
                Err(error) => (&[][..], Some(Err(error))),
            };
            let decoded = links.iter().map(|link| self.decode(link));
            failed.into_iter().chain(decoded)
        })
    }

    fn page(&self, page: usize) -> Result<&[[u8; Link::BYTES]], Error> {
        let start = page * PAGE_LINKS;
        let count = PAGE_LINKS.min(self.links.saturating_sub(start));
        let bytes = self.pages.read(start * Link::BYTES, count * Link::BYTES)?;
        Ok(bytes.as_chunks().0)
    }

    fn decode(&self, bytes: &[u8; Link::BYTES]) -> Result<Link, Error> {
        Link::from_bytes(bytes).ok_or_else(|| self.pages.corrupt("a link has no valid OneID"))
    }

    /// The first OneID of each page.
    fn page_firsts(&self) -> Result<&[[u8; 8]], Error> {
        let link_pages = self.links.div_ceil(PAGE_LINKS);
        let bytes = self.pages.read(link_pages * PAGE_BYTES, link_pages * 8)?;
        Ok(bytes.as_chunks().0)
    }
}

/// Writes the reverse files of a checkpoint from one stream in OneID order.
pub(super) struct ReverseWriter<'a> {
    dir: &'a Path,
    index: LogIndex,
    fingerprint: KeyFingerprint,
    finished: Vec<CheckpointFile>,
    current: Option<Range>,
}

/// The file that is being written: it has at least one link.
struct Range {
    writer: Writer,
    links: u64,
    first: OneId,
    last: OneId,
    page_firsts: Vec<u8>,
}

impl<'a> ReverseWriter<'a> {
    pub(super) fn new(dir: &'a Path, index: LogIndex, fingerprint: KeyFingerprint) -> Self {
        Self {
            dir,
            index,
            fingerprint,
            finished: Vec::new(),
            current: None,
        }
    }

    #[inline]
    pub(super) fn push(&mut self, link: Link) -> Result<(), Error> {
        let is_full = self
            .current
            .as_ref()
            .is_some_and(|range| range.links >= LINKS_PER_FILE && range.last != link.origin);
        if is_full {
            self.seal()?;
        }
        let range = match &mut self.current {
            Some(range) => range,
            None => {
                let number = self.finished.len();
                let name = format!("identity-{:010x}-reverse-{number:05}.tgm", self.index.0);
                self.current.insert(Range {
                    writer: Writer::create(self.dir, name)?,
                    links: 0,
                    first: link.origin,
                    last: link.origin,
                    page_firsts: Vec::new(),
                })
            }
        };
        if range.links.is_multiple_of(PAGE_LINKS as u64) {
            range
                .page_firsts
                .extend_from_slice(&link.origin.get().to_le_bytes());
        }
        range.links += 1;
        range.last = link.origin;
        range.writer.write(&link.to_bytes())
    }

    /// Finishes writing, and returns the files of all OneID ranges; none if there were no links.
    pub(super) fn finish(mut self) -> Result<Vec<CheckpointFile>, Error> {
        self.seal()?;
        Ok(self.finished)
    }

    fn seal(&mut self) -> Result<(), Error> {
        let Some(mut range) = self.current.take() else {
            return Ok(());
        };
        range.writer.pad_page()?;
        range.writer.write(&range.page_firsts)?;
        let file = range.writer.finish(Footer {
            kind: Kind::Reverse,
            partition: self.finished.len() as u32,
            partition_bits: 0,
            bucket_bits: 0,
            index: self.index,
            fingerprint: self.fingerprint,
            records: range.links,
            first: range.first.get(),
            last: range.last.get(),
        })?;
        self.finished.push(file);
        Ok(())
    }
}
