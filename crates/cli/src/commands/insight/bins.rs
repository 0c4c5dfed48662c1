//! Flags that say in which groups values are counted.

use tagma_client::Failure;
use tagma_core::schema::Name;
use tagma_proto::pb::insight::v1::{Edges, TagGroups, tag_groups::Bins};

/// Bins of tags of numbers, dates and timestamps.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(next_help_heading = "Bins for numbers, dates and timestamps")]
pub(super) struct BinArgs {
    /// Bin boundaries: 0,100,1000 means [0, 100) and [100, 1000]
    ///
    /// With several tags, prefix the tag name: ltv=0,100,1000. By default, each value is counted
    /// separately if there are at most 32 distinct values; otherwise ten quantile bins are used.
    #[arg(long, value_name = "[TAG=]A,B,…", allow_hyphen_values = true)]
    bins: Vec<String>,
    /// Number of quantile bins, each with about the same number of people
    #[arg(long, value_name = "[TAG=]N")]
    quantiles: Vec<String>,
}

impl BinArgs {
    /// The tags with their bins.
    ///
    /// # Errors
    /// [`Failure::Usage`] for bins of no tag, of one that is not named, or given twice.
    pub(super) fn of(&self, tags: &[String]) -> Result<Vec<TagGroups>, Failure> {
        let groups = tags.iter().map(|tag| TagGroups {
            tag: tag.clone(),
            bins: None,
        });
        let mut groups: Vec<TagGroups> = groups.collect();
        for given in &self.bins {
            let (place, edges) = whose("--bins", given, tags)?;
            let edges = edges
                .split(',')
                .map(|edge| edge.trim().to_owned())
                .collect();
            set(&mut groups[place], Bins::Edges(Edges { edges }))?;
        }
        for given in &self.quantiles {
            let (place, count) = whose("--quantiles", given, tags)?;
            let count = count.trim().parse().map_err(|_| {
                let message =
                    format!("--quantiles {given}: expected a number of bins from 1 to 100");
                Failure::Usage(message)
            })?;
            set(&mut groups[place], Bins::Quantiles(count))?;
        }
        Ok(groups)
    }
}

fn set(groups: &mut TagGroups, bins: Bins) -> Result<(), Failure> {
    if groups.bins.replace(bins).is_some() {
        let message = format!(
            "bins for tag `{}` are specified twice: specify them once",
            groups.tag
        );
        return Err(Failure::Usage(message));
    }
    Ok(())
}

/// The place of the tag that `given` is for, and the rest of it.
fn whose<'a>(flag: &str, given: &'a str, tags: &[String]) -> Result<(usize, &'a str), Failure> {
    let Some((tag, rest)) = given.split_once('=') else {
        return match tags {
            [_] => Ok((0, given)),
            _ => Err(Failure::Usage(format!(
                "{flag} {given}: specify the tag, as in {flag} ltv={given}"
            ))),
        };
    };
    let is_meant = |known: &String| match (Name::new(known), Name::new(tag.trim())) {
        (Ok(known), Ok(tag)) => known == tag,
        _ => known == tag.trim(),
    };
    let place = tags.iter().position(is_meant).ok_or_else(|| {
        let message = format!("{flag} {given}: tag `{tag}` is not among the requested tags");
        Failure::Usage(message)
    })?;
    Ok((place, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(bins: &[&str], quantiles: &[&str], tags: &[&str]) -> Result<Vec<TagGroups>, String> {
        let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
        let args = BinArgs {
            bins: owned(bins),
            quantiles: owned(quantiles),
        };
        let tags: Vec<String> = owned(tags);
        args.of(&tags).map_err(|failure| failure.to_string())
    }

    #[test]
    fn bins_go_to_their_tags() {
        let edges = ["-1", "0.5"].map(str::to_owned).to_vec();
        let edges = Some(Bins::Edges(Edges { edges }));
        assert_eq!(
            of(&["-1, 0.5"], &[], &["ltv"]).map(|g| g[0].bins.clone()),
            Ok(edges.clone())
        );
        let both = of(&["LTV=-1,0.5"], &["age=4"], &["age", "ltv", "city"]).expect("understood");
        let bins: Vec<_> = both.into_iter().map(|groups| groups.bins).collect();
        assert_eq!(bins, [Some(Bins::Quantiles(4)), edges, None]);
    }

    #[test]
    fn bins_of_nobody_are_refused() {
        for (bins, quantiles, tags, told) in [
            (&["1,2"][..], &[][..], &["a", "b"][..], "specify the tag"),
            (&["c=1,2"], &[], &["a", "b"], "`c` is not among"),
            (&["1,2"], &["4"], &["a"], "specified twice"),
            (&[], &["four"], &["a"], "number of bins"),
            (&[], &["4"], &[], "specify the tag"),
        ] {
            let refused = of(bins, quantiles, tags).expect_err(told);
            assert!(refused.contains(told), "{refused}");
        }
    }
}
