//! In which order the tags of one run are computed: a tag that reads others comes after them.

use std::collections::BTreeSet;

use tagma_core::schema::Name;

/// Divides the positions of `names` into stages: a tag is in the first stage after those of the
/// tags that it reads. `reads` has the names that each tag reads; its own name means its last
/// published version.
///
/// # Errors
/// The tags of a dependency cycle, with the first one repeated at the end.
pub(super) fn in_stages<'n>(
    names: &[&'n Name],
    reads: &[BTreeSet<String>],
) -> Result<Vec<Vec<usize>>, Vec<&'n Name>> {
    // Whether `tag` reads `other`, and `other` is computed here.
    let waits_for =
        |tag: usize, other: usize| tag != other && reads[tag].contains(names[other].as_str());
    let mut left: Vec<usize> = (0..names.len()).collect();
    let mut stages = Vec::new();
    while !left.is_empty() {
        let is_ready = |tag: &usize| {
            reads[*tag].is_empty() || !left.iter().any(|other| waits_for(*tag, *other))
        };
        let ready: Vec<usize> = left.iter().copied().filter(is_ready).collect();
        if ready.is_empty() {
            return Err(circle(&left, waits_for).map(|tag| names[tag]).collect());
        }
        left.retain(|tag| ready.binary_search(tag).is_err());
        stages.push(ready);
    }
    Ok(stages)
}

/// Finds a dependency cycle among `left`, each of which waits for another one in it.
fn circle(left: &[usize], waits_for: impl Fn(usize, usize) -> bool) -> std::vec::IntoIter<usize> {
    let mut path: Vec<usize> = left.first().copied().into_iter().collect();
    while let Some(tag) = path.last().copied() {
        let Some(next) = left.iter().copied().find(|other| waits_for(tag, *other)) else {
            break;
        };
        let seen = path.iter().position(|other| *other == next);
        path.push(next);
        if let Some(start) = seen {
            return path.split_off(start).into_iter();
        }
    }
    path.into_iter()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Orders tags that are given as (name, names that it reads). Returns the stages, or a cycle,
    /// as text.
    fn ordered(tags: &[(&str, &[&str])]) -> Result<String, String> {
        let names: Vec<Name> = tags
            .iter()
            .map(|(name, _)| Name::new(name).expect("a name"))
            .collect();
        let names: Vec<&Name> = names.iter().collect();
        let reads = tags.iter().map(|(_, reads)| {
            let reads = reads.iter();
            reads.map(|name| (*name).to_owned()).collect()
        });
        let reads: Vec<BTreeSet<String>> = reads.collect();
        let text = |names: Vec<&Name>| {
            let names: Vec<&str> = names.into_iter().map(Name::as_str).collect();
            names.join(" ")
        };
        let found = in_stages(&names, &reads);
        let stage = |stage: Vec<usize>| text(stage.into_iter().map(|tag| names[tag]).collect());
        let found = found.map(|stages| Vec::from_iter(stages.into_iter().map(stage)).join(", "));
        found.map_err(text)
    }

    #[test]
    fn whoever_reads_another_comes_after_it() {
        let chain: [(&str, &[&str]); 4] = [
            ("d", &["c", "elsewhere"]),
            ("c", &["a", "b"]),
            ("a", &["a"]),
            ("b", &[]),
        ];
        assert_eq!(ordered(&chain).as_deref(), Ok("a b, c, d"));
        assert_eq!(ordered(&[]).as_deref(), Ok(""));
    }

    #[test]
    fn a_circle_is_named() {
        let tags: [(&str, &[&str]); 4] =
            [("a", &["b"]), ("b", &["c"]), ("c", &["b"]), ("free", &[])];
        assert_eq!(ordered(&tags), Err("b c b".to_owned()));
    }
}
