//! `tagma tag list`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::time::print_timestamp;
use tagma_proto::pb::tag::v1::{ListRequest, Tag};

use super::versions::{percent, state};
use crate::{
    console::Console,
    output::{Grid, TagAnswer, called, last_run},
};

/// List tags with their coverage, the result of their last run, and their next scheduled run
///
///     tagma tag list
///     tagma tag list 消费 growth      # tags that match both words
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ListArgs {
    /// Only tags that contain all of these words in their name, display name, kind, level,
    /// category, owner or description
    #[arg(value_name = "WORD")]
    words: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Answer {
    tags: Vec<TagAnswer>,
}

pub(crate) async fn run(
    args: &ListArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let mut tags = connection.list_tags(ListRequest::default()).await?.tags;
    let all = tags.len();
    tags.retain(|tag| has_all(tag, &args.words));
    let answer = Answer {
        tags: tags.iter().map(TagAnswer::from).collect(),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    console.grid(&grid(&tags))?;
    if tags.len() < all {
        console.note(&format!("{} of {all} tags", tags.len()));
    }
    for (refreshing, heading) in [(true, "being refreshed"), (false, "stale")] {
        let names = stale_names(&tags, refreshing);
        if !names.is_empty() {
            console.note(&format!("{heading}: {}", names.join(", ")));
        }
    }
    Ok(())
}

fn stale_names(tags: &[Tag], refreshing: bool) -> Vec<&str> {
    let tags = tags.iter();
    let stale = tags.filter(|tag| tag.stale.as_ref().map(|one| one.refreshing) == Some(refreshing));
    stale.map(|tag| tag.name.as_str()).collect()
}

/// Whether each word stands somewhere in what people know the tag by, in any case.
fn has_all(tag: &Tag, words: &[String]) -> bool {
    let Tag {
        name,
        kind,
        level,
        category,
        owner,
        description,
        ..
    } = tag;
    let known = [name, kind, level, category, owner, description];
    let known = known.into_iter().chain(tag.display.values());
    let known: Vec<String> = known.map(|text| text.to_lowercase()).collect();
    let mut words = words.iter().map(|word| word.to_lowercase());
    words.all(|word| known.iter().any(|text| text.contains(&word)))
}

fn grid(tags: &[Tag]) -> Grid {
    let mut grid = Grid::new(&[
        "tag", "title", "kind", "category", "people", "coverage", "last run", "next run", "state",
    ]);
    for tag in tags {
        let newest = tag.newest.as_ref();
        let of_newest = |text: fn(&tagma_proto::pb::tag::v1::Version) -> String| {
            newest.map(text).unwrap_or_default()
        };
        grid.row([
            tag.name.clone(),
            called(&tag.display).to_owned(),
            tag.kind.clone(),
            tag.category.clone(),
            of_newest(|version| version.rows.to_string()),
            of_newest(|version| percent(version.rows, version.population)),
            last_run(tag).map(print_timestamp).unwrap_or_default(),
            tag.next_due_unix_us
                .map(print_timestamp)
                .unwrap_or_default(),
            match (tag.live_log_index, &tag.failing) {
                (Some(index), None) => format!("live, index {index}"),
                _ => state(tag),
            },
        ]);
    }
    grid
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_are_found_by_every_word_that_people_know_them_by() {
        let tag = Tag {
            name: "ltv".to_owned(),
            category: "消费/价值".to_owned(),
            owner: "Growth".to_owned(),
            display: [("zh".to_owned(), "累计消费".to_owned())].into(),
            ..Tag::default()
        };
        let is_found = |words: &[&str]| {
            let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
            has_all(&tag, &words)
        };
        let found: [&[&str]; 4] = [&[], &["LT"], &["累计", "growth"], &["价值"]];
        for words in found {
            assert!(is_found(words), "{words:?}");
        }
        let others: [&[&str]; 2] = [&["rfm"], &["累计", "rfm"]];
        for words in others {
            assert!(!is_found(words), "{words:?}");
        }
    }
}
