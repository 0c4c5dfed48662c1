//! The examples by which the segment language is explained, as they are written there, on the
//! chain's people. The texts are those of `tests/fixtures/semantics`; what they name and the chain
//! does not have comes from `docs/examples/language`.

use std::collections::HashSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};

use super::compare::owner;
use super::people::{IDENTIFIERS, oneid};
use super::reference::{Facts, Listed, World, chosen};
use super::run::{AS_OF, Stand, members};
use crate::demo::client::list;
use crate::demo::text::thousands;

/// The folder of the definitions.
const DEFINITIONS: &str = "docs/examples/language";
/// The folder of the examples.
const EXAMPLES: &str = "tests/fixtures/semantics";

/// Everybody, as the answers number them.
struct Everybody {
    listed: Vec<Listed>,
    /// Those whom the second computation knows.
    known: Vec<(i64, Facts)>,
}

/// Runs every example and returns how many were compared with the reference implementation.
/// `root` is the workspace.
pub(super) fn ask(stand: &Stand, root: &Path, world: &World) -> Result<usize> {
    println!("\n==> run the examples of the segment language");
    let examples = root.join(EXAMPLES);
    define(stand, root, &examples.join("documents.yaml"))?;
    let audience = fs::read_to_string(examples.join("audience.txt"))?;
    let audience = audience.split_whitespace().collect::<Vec<_>>().join(" ");
    let question = ["count", &audience, "--waterfall", "--as-of", AS_OF];
    stand.client.show(&question)?;
    let steps = stand.client.ask_quietly(&question)?;
    let steps = list(&steps, "waterfall")?;
    // The first step is everybody, without an expression.
    let conditions: Vec<&str> = steps.iter().filter_map(|s| s["expr"].as_str()).collect();
    let everybody = Everybody::read(stand, world)?;
    let inside = found(stand, &audience)?;
    let is_compared = everybody.compare(&audience, &inside, |facts| {
        let mut all = conditions.iter().map(|condition| facts.holds(condition));
        all.try_fold(true, |inside, holds| Some(inside & holds?))
    })?;

    println!("\n  $ tagma count \"…\" --as-of {AS_OF}");
    let forms = fs::read_to_string(examples.join("forms.txt"))?;
    // Before each stands how many of another, small world it finds.
    let forms = forms.lines().filter(|line| !line.starts_with('#'));
    let forms = forms.filter_map(|line| Some(line.split_once(' ')?.1.trim()));
    let (mut asked, mut compared, mut trivial) = (1, usize::from(is_compared), 0);
    for example in conditions.iter().copied().chain(forms) {
        let inside = found(stand, example)?;
        println!("  {:>9}  {example}", thousands(inside.len() as u64));
        asked += 1;
        compared += usize::from(everybody.check(example, &inside)?);
        trivial += usize::from(inside.is_empty() || inside.len() == everybody.listed.len());
    }
    ensure!(
        trivial * 4 < asked,
        "too many examples select no people or all people: {trivial} of {asked}"
    );
    println!(
        "  {asked} examples run; {compared} compared with the reference implementation and equal"
    );
    ensure!(
        compared * 4 >= asked * 3,
        "the reference implementation covers only {compared} of {asked} examples"
    );
    Ok(compared)
}

/// Makes what the examples name: a table of events, a list, tags, and the documents of the page.
fn define(stand: &Stand, root: &Path, documents: &Path) -> Result<()> {
    let folder = root.join(DEFINITIONS);
    println!("  $ sh {DEFINITIONS}/prepare.sh clinic language");
    let status = Command::new("sh")
        .arg(folder.join("prepare.sh"))
        .args(["clinic", "language"])
        .current_dir(stand.folder)
        .status()
        .context("cannot run `sh`")?;
    if !status.success() {
        bail!("prepare.sh failed ({status}); it needs `awk`");
    }
    let name = |path: &Path| path.to_str().map(str::to_owned);
    let definitions = name(&folder.join("definitions.yaml"));
    let definitions = definitions.context("the path is not valid UTF-8")?;
    let documents = name(documents).context("the path is not valid UTF-8")?;
    let staff = "language/staff.csv";
    let runs: [&[&str]; 6] = [
        &["apply", "-f", &definitions],
        &["load", "language/events", "--table", "events"],
        &["list", "create", "staff", "--file", staff, "--id", "crm_id"],
        &[
            "tag",
            "run",
            "age",
            "interests",
            "last_order",
            "--as-of",
            AS_OF,
        ],
        &["apply", "-f", &documents],
        &["tag", "run", "ltv", "--as-of", AS_OF],
    ];
    for run in runs {
        stand.client.ask(run)?;
    }
    Ok(())
}

/// Who is in the set of an expression.
fn found(stand: &Stand, expression: &str) -> Result<HashSet<i64>> {
    let file = members(stand, expression, &["--as-of", AS_OF])?;
    file.lines().skip(1).map(oneid).collect()
}

impl Everybody {
    fn read(stand: &Stand, world: &World) -> Result<Self> {
        let flags = ["--with", "city,ltv", "--identifiers", IDENTIFIERS];
        let file = members(stand, "TRUE", &[&flags[..], &["--as-of", AS_OF]].concat())?;
        let (mut listed, mut known) = (Vec::new(), Vec::new());
        for line in file.lines().skip(1) {
            let cells: Vec<&str> = line.split(',').collect();
            let [_, city, paid, identifiers @ ..] = cells.as_slice() else {
                bail!("line `{line}` has too few fields");
            };
            let oneid = oneid(line)?;
            if let Some(number) = owner(world, identifiers)? {
                known.push((oneid, Facts::new(world, &world.people[&number])));
            }
            let cents = paid.replace('.', "");
            let paid = (!cents.is_empty()).then(|| cents.parse::<i64>());
            listed.push(Listed {
                oneid,
                city: (*city).to_owned(),
                paid: paid.transpose()?,
            });
        }
        Ok(Self { listed, known })
    }

    /// Compares an answer with the second computation; answers whether there is one.
    fn check(&self, example: &str, inside: &HashSet<i64>) -> Result<bool> {
        if let Some(expected) = chosen(example, &self.listed) {
            ensure!(
                *inside == expected,
                "`{example}` selects different people in Tagma and in the reference implementation"
            );
            return Ok(true);
        }
        self.compare(example, inside, |facts| facts.holds(example))
    }

    fn compare(
        &self,
        example: &str,
        inside: &HashSet<i64>,
        holds: impl Fn(&Facts) -> Option<bool>,
    ) -> Result<bool> {
        for (oneid, facts) in &self.known {
            let Some(expected) = holds(facts) else {
                return Ok(false);
            };
            ensure!(
                inside.contains(oneid) == expected,
                "oneid:{oneid} in `{example}`: found {}, expected {expected}",
                !expected
            );
        }
        Ok(true)
    }
}
