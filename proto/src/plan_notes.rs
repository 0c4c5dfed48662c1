//! What a plan breaks, and what remains to be done after it. Coordinators add this to each plan,
//! and a client can derive it for the plan of an older one.

use std::collections::BTreeMap;

use tagma_core::{Message, message, number::thousands};

use crate::pb::catalog::v1::{KeyChange, PlanNotes, PlanResponse, PlannedChange, SegmentEffect};

/// The change of a new definition.
pub const ADDED: &str = "added";

/// The change of a deleted definition.
pub const REMOVED: &str = "removed";

/// `plan` with its `notes`, which are derived unless it has them.
pub fn with_notes(mut plan: PlanResponse) -> PlanResponse {
    if plan.notes.is_none() {
        let mut advice = failing(&plan.changes, &plan.segments);
        advice.extend(changed_rules(&plan.changes));
        advice.extend(empty(&plan.segments));
        advice.extend(runs(&plan.segments));
        let breaking = breaking(&plan.changes, &plan.segments);
        plan.notes = Some(PlanNotes { breaking, advice });
    }
    plan
}

/// A warning for each identifier type whose rules change.
fn changed_rules(changes: &[PlannedChange]) -> impl Iterator<Item = String> {
    // A new hashed form applies to existing people by itself, and a confirmation is no rule.
    let is_rule = |key: &KeyChange| !["hash_of", "confirmed"].contains(&key.key.as_str());
    let changed = changes.iter().filter(move |planned| {
        planned.document == "identifier"
            && planned.change == "changed"
            && planned.keys.iter().all(is_rule)
    });
    changed.map(|planned| changed_rules_warning(&planned.name).text)
}

/// The warning about a changed identifier type.
pub fn changed_rules_warning(name: &str) -> Message {
    message!(
        "identifier_rules_changed",
        "identifier type `{name}`: the new rules apply only to new records; existing people are \
         unchanged until you run `tagma identity re-resolve`",
        name
    )
}

/// What somebody would miss: definitions that are gone, segments that have no answer any more, and
/// those that lose everybody.
fn breaking(changes: &[PlannedChange], effects: &[SegmentEffect]) -> Vec<String> {
    let gone = changes.iter().filter(|planned| planned.change == REMOVED);
    let is_gone = |effect: &&SegmentEffect| {
        let mut gone = gone.clone();
        gone.any(|planned| planned.document == "segment" && planned.name == effect.name)
    };
    let told = gone.clone().map(|planned| {
        let (document, name) = (&planned.document, &planned.name);
        format!("{document} `{name}` would be deleted: requests that refer to it will fail")
    });
    let staying = effects.iter().filter(|effect| !is_gone(effect));
    let broken = staying.filter_map(|effect| {
        let name = &effect.name;
        if !effect.problem.is_empty() {
            let is_known = !is_new(changes, name);
            return is_known.then(|| format!("segment `{name}`: {}", effect.problem));
        }
        let before = effect.before.filter(|before| *before > 0)?;
        let before = thousands(before);
        is_empty(effect)
            .then(|| format!("segment `{name}` would be empty: it currently has {before} people"))
    });
    told.chain(broken).collect()
}

/// New segments that would have no answer: nobody misses them, and they are of no use.
fn failing(changes: &[PlannedChange], effects: &[SegmentEffect]) -> Vec<String> {
    let failing = effects.iter().filter(|effect| !effect.problem.is_empty());
    let new = failing.filter(|effect| is_new(changes, &effect.name));
    let told = new.map(|effect| {
        let (name, problem) = (&effect.name, &effect.problem);
        format!("new segment `{name}` cannot be computed: {problem}")
    });
    told.collect()
}

fn is_new(changes: &[PlannedChange], segment: &str) -> bool {
    let mut added = changes.iter().filter(|planned| planned.change == ADDED);
    added.any(|planned| planned.document == "segment" && planned.name == segment)
}

/// Segments that have nobody, and would have nobody.
fn empty(effects: &[SegmentEffect]) -> Option<String> {
    let effects = effects
        .iter()
        .filter(|effect| effect.before.unwrap_or(0) == 0);
    let names = effects.filter(|effect| is_empty(effect));
    let names: Vec<String> = names.map(|effect| format!("`{}`", effect.name)).collect();
    (!names.is_empty()).then(|| format!("these segments would be empty: {}", names.join(", ")))
}

/// Whether it is known that nobody would be in a segment.
fn is_empty(effect: &SegmentEffect) -> bool {
    effect.problem.is_empty() && effect.unknown_tags.is_empty() && effect.after == 0
}

/// What runs of tags have to do with sizes; segments that wait for the same tags are told together.
fn runs(effects: &[SegmentEffect]) -> Vec<String> {
    let mut known: BTreeMap<&[String], Vec<String>> = BTreeMap::new();
    let mut unknown: BTreeMap<&[String], Vec<String>> = BTreeMap::new();
    for effect in effects.iter().filter(|effect| effect.problem.is_empty()) {
        let (tags, segments) = match effect.unknown_tags.as_slice() {
            [] => (effect.awaited_tags.as_slice(), &mut known),
            tags => (tags, &mut unknown),
        };
        if !tags.is_empty() {
            let name = format!("`{}`", effect.name);
            segments.entry(tags).or_default().push(name);
        }
    }
    let known = known.into_iter().map(|(tags, segments)| {
        let (tags, segments) = (tags.join(", "), segments.join(", "));
        format!("the sizes shown for {segments} apply after the next run of {tags}")
    });
    let unknown = unknown.into_iter().map(|(tags, segments)| {
        let (tags, segments) = (tags.join(", "), segments.join(", "));
        format!("the members of {segments} are unknown until the next run of {tags}")
    });
    known.chain(unknown).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_that_loses_everybody_is_warned_of() {
        let effect = |name: &str, before, after| SegmentEffect {
            name: name.to_owned(),
            before,
            after,
            ..SegmentEffect::default()
        };
        let effects = [
            effect("vip", Some(12_000), 0),
            effect("a", None, 0),
            effect("b", Some(3), 1),
            effect("c", Some(0), 0),
        ];
        let vip = "segment `vip` would be empty: it currently has 12,000 people";
        assert_eq!(breaking(&[], &effects), [vip]);
        let nobody = "these segments would be empty: `a`, `c`";
        assert_eq!(empty(&effects).as_deref(), Some(nobody));
    }

    #[test]
    fn a_new_segment_that_cannot_be_computed_breaks_nothing() {
        let effect = |name: &str| SegmentEffect {
            name: name.to_owned(),
            problem: "a number is too large".to_owned(),
            ..SegmentEffect::default()
        };
        let change = |name: &str, change: &str| PlannedChange {
            document: "segment".to_owned(),
            name: name.to_owned(),
            change: change.to_owned(),
            ..PlannedChange::default()
        };
        let changes = [change("new", ADDED), change("vip", "changed")];
        let effects = [effect("new"), effect("vip")];
        let vip = "segment `vip`: a number is too large";
        assert_eq!(breaking(&changes, &effects), [vip]);
        let new = "new segment `new` cannot be computed: a number is too large";
        assert_eq!(failing(&changes, &effects), [new]);
    }

    #[test]
    fn what_would_be_deleted_is_breaking_and_told_once() {
        let gone = PlannedChange {
            document: "segment".to_owned(),
            name: "old".to_owned(),
            change: REMOVED.to_owned(),
            ..PlannedChange::default()
        };
        let effect = SegmentEffect {
            name: "old".to_owned(),
            before: Some(7),
            left: 7,
            ..SegmentEffect::default()
        };
        let told = "segment `old` would be deleted: requests that refer to it will fail";
        assert_eq!(breaking(std::slice::from_ref(&gone), &[effect]), [told]);
    }

    #[test]
    fn segments_that_wait_for_the_same_run_are_told_together() {
        let effect = |name: &str, awaited: &[&str], unknown: &[&str]| SegmentEffect {
            name: name.to_owned(),
            awaited_tags: awaited.iter().map(|tag| (*tag).to_owned()).collect(),
            unknown_tags: unknown.iter().map(|tag| (*tag).to_owned()).collect(),
            ..SegmentEffect::default()
        };
        let effects = [
            effect("a", &["stage"], &[]),
            effect("b", &["stage"], &["spent"]),
            effect("c", &["stage"], &[]),
            effect("d", &[], &[]),
        ];
        let expected = [
            "the sizes shown for `a`, `c` apply after the next run of stage",
            "the members of `b` are unknown until the next run of spent",
        ];
        assert_eq!(runs(&effects), expected);
        let nobody = "these segments would be empty: `a`, `c`, `d`";
        assert_eq!(
            empty(&effects).as_deref(),
            Some(nobody),
            "of `b` nothing is known"
        );
    }

    #[test]
    fn only_a_changed_rule_needs_a_reresolution() {
        for (key, warnings) in [("priority", 1), ("hash_of", 0), ("confirmed", 0)] {
            let change = PlannedChange {
                document: "identifier".to_owned(),
                change: "changed".to_owned(),
                keys: vec![KeyChange {
                    key: key.to_owned(),
                    ..KeyChange::default()
                }],
                ..PlannedChange::default()
            };
            assert_eq!(changed_rules(&[change]).count(), warnings, "{key}");
        }
    }
}
