//! `tagma --help`: the commands in groups, and examples.

use clap::Command;

const GROUPS: [(&str, &str); 9] = [
    ("Starter", "up init demo login logout whoami completion"),
    (
        "Data",
        "import load stream connector table dead-letter identity export",
    ),
    (
        "Definition",
        "validate plan apply get delete change policy event tag lineage",
    ),
    (
        "Audience",
        "count members contains explain segment list lookalike people profile lookup",
    ),
    (
        "Analysis",
        "sql distribution tgi compare events funnel retention affinity paths transitions trend \
         partner mcp",
    ),
    (
        "Messaging",
        "deliver delivery campaign channel consent coupon message slot task",
    ),
    (
        "Privacy and access",
        "privacy max-age trash user token audit",
    ),
    ("Cluster", "coordinator worker cluster backup bench"),
    ("Other", ""),
];

const EXAMPLES: &str = "Examples:
  tagma up --demo
  tagma load orders.csv --create --table orders --id phone=mobile --time paid_at
  tagma apply -f definitions/ && tagma tag run
  tagma count \"recency > 90 AND segment('loyal')\"
  tagma members \"segment('loyal')\" --out loyal.csv
  tagma tag list --output csv

`tagma COMMAND --help` describes a command.";

const TEMPLATE: &str = "{about-with-newline}
{usage-heading} {usage}

{before-help}Options:
{options}{after-help}";

/// Replaces the flat list of commands. One that no group names is in the last.
pub(crate) fn grouped(root: Command) -> Command {
    let mut sections = GROUPS.map(|(title, _)| vec![format!("{title} commands:")]);
    for command in root.get_subcommands().filter(|one| !one.is_hide_set()) {
        let name = command.get_name();
        let group = GROUPS
            .iter()
            .position(|(_, names)| names.split(' ').any(|own| own == name));
        let about = command
            .get_about()
            .map(ToString::to_string)
            .unwrap_or_default();
        sections[group.unwrap_or(GROUPS.len() - 1)].push(format!("  {name:<13} {about}"));
    }
    let sections = sections.iter().filter(|lines| lines.len() > 1);
    let text = Vec::from_iter(sections.map(|lines| lines.join("\n"))).join("\n\n");
    root.help_template(TEMPLATE)
        .before_help(text)
        .after_help(EXAMPLES)
}
