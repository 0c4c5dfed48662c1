//! `Rules`: the limits on linking identifiers and merging people, by identifier type number.

use tagma_core::limits::{IDENTIFIER_QUARANTINE_DEFAULT, PEOPLE_PER_MERGE_MAX};
use tagma_core::schema::{IdentifierType, LimitWindow, PersonLimit};

/// The catalog's rules for identifier types, in the form that resolution needs.
///
/// Records are resolved by the priority that each [`super::RecordIdentifier`] carries.
#[derive(Debug, Clone)]
pub struct Rules {
    /// The rules of each type, indexed by type number. Types beyond the end have the defaults.
    types: Vec<TypeRules>,
    people_per_merge: usize,
    has_hashed_forms: bool,
}

impl Default for Rules {
    fn default() -> Self {
        Self {
            types: Vec::new(),
            people_per_merge: PEOPLE_PER_MERGE_MAX,
            has_hashed_forms: false,
        }
    }
}

/// The rules of one type.
#[derive(Debug, Clone, Copy)]
struct TypeRules {
    limit: Option<PersonLimit>,
    unique: bool,
    quarantine: u32,
    sharing_limit: Option<u32>,
    /// The lowest sharing limit among the weaker types.
    weaker_sharing_limit: Option<u32>,
    /// The number of the plain type, for a hashed form and for a type that has one.
    plain_type: Option<u16>,
}

impl Default for TypeRules {
    fn default() -> Self {
        Self {
            limit: None,
            unique: false,
            quarantine: IDENTIFIER_QUARANTINE_DEFAULT,
            sharing_limit: None,
            weaker_sharing_limit: None,
            plain_type: None,
        }
    }
}

impl Rules {
    /// The rules of these types; any other type has neither limit nor uniqueness.
    pub fn new<'a>(types: impl IntoIterator<Item = &'a IdentifierType>) -> Self {
        let mut rules = Self::default();
        let types: Vec<&IdentifierType> = types.into_iter().collect();
        for declared in &types {
            let weaker = types.iter().filter(|one| one.priority > declared.priority);
            let at = usize::from(declared.number);
            if rules.types.len() <= at {
                rules.types.resize(at + 1, TypeRules::default());
            }
            let plain = match types.iter().find(|one| declared.is_hash_of(&one.name)) {
                Some(plain) => Some(plain.number),
                None => {
                    let has_forms = types.iter().any(|one| one.is_hash_of(&declared.name));
                    has_forms.then_some(declared.number)
                }
            };
            rules.has_hashed_forms |= plain.is_some();
            rules.types[at] = TypeRules {
                plain_type: plain,
                limit: declared.limit,
                unique: declared.unique,
                quarantine: declared.quarantine,
                sharing_limit: declared.sharing_limit,
                weaker_sharing_limit: weaker.filter_map(|one| one.sharing_limit).min(),
            };
        }
        rules
    }

    /// Whether any type is a hashed form of another.
    #[inline]
    pub(crate) fn has_hashed_forms(&self) -> bool {
        self.has_hashed_forms
    }

    /// Whether a type is a hashed form, or has one.
    pub(super) fn has_other_forms(&self, type_number: u16) -> bool {
        self.of(type_number).plain_type.is_some()
    }

    /// The plain type of a hashed form; any other type itself.
    pub(super) fn plain_type(&self, type_number: u16) -> u16 {
        self.of(type_number).plain_type.unwrap_or(type_number)
    }

    /// Whether a type is a hashed form of another.
    pub(crate) fn is_hashed_form(&self, type_number: u16) -> bool {
        self.plain_type(type_number) != type_number
    }

    /// The maximum number of OneIDs that one person may consist of after an automatic merge.
    pub(super) fn people_per_merge(&self) -> usize {
        self.people_per_merge
    }

    /// Overrides the maximum size of a merge, so that small tests can reach it.
    #[cfg(test)]
    pub(crate) fn guarded_at(self, people_per_merge: usize) -> Self {
        Self {
            people_per_merge,
            ..self
        }
    }

    /// Whether a type is unique or has a limit per person.
    #[inline]
    pub(super) fn is_limited(&self, type_number: u16) -> bool {
        let rules = self.types.get(usize::from(type_number));
        rules.is_some_and(|rules| rules.unique || rules.limit.is_some())
    }

    /// Whether any type is unique or has a limit per person.
    pub(crate) fn has_limits(&self) -> bool {
        self.types
            .iter()
            .any(|rules| rules.unique || rules.limit.is_some())
    }

    /// The number of values of a type that a person may always have, whatever the limit's time
    /// window; `None`: any number.
    pub(crate) fn values_allowed(&self, type_number: u16) -> Option<u32> {
        let rules = self.of(type_number);
        match rules.unique {
            true => Some(1),
            false => rules.limit.map(|limit| limit.per_person),
        }
    }

    /// The number of values of one stronger type that one value of this type may link; `None`: any.
    #[inline]
    pub(super) fn sharing_limit(&self, type_number: u16) -> Option<u32> {
        self.types.get(usize::from(type_number))?.sharing_limit
    }

    /// Whether a sharing limit can apply: a type has one, and another type is stronger.
    pub(crate) fn has_sharing_limits(&self) -> bool {
        let mut types = self.types.iter();
        types.any(|rules| rules.weaker_sharing_limit.is_some())
    }

    /// The number of values of a type that a person can have without any limit or sharing limit
    /// being exceeded; `None`: any number.
    pub(crate) fn values_without_effect(&self, type_number: u16) -> Option<u32> {
        let shared = self.of(type_number).weaker_sharing_limit;
        let allowed = self.values_allowed(type_number);
        allowed.into_iter().chain(shared).min()
    }

    /// Whether a person may have at most one value of a type.
    pub(super) fn is_unique(&self, type_number: u16) -> bool {
        self.of(type_number).unique
    }

    /// Whether values of a type that were attached on the given days exceed its limit on `day`.
    pub(super) fn exceeds(
        &self,
        type_number: u16,
        day: i32,
        attached: impl Iterator<Item = i32>,
    ) -> bool {
        let Some(limit) = self.of(type_number).limit else {
            return false;
        };
        let counts = |attached: &i32| match limit.window {
            LimitWindow::Ever => true,
            LimitWindow::Days(days) => i64::from(*attached) > i64::from(day) - i64::from(days),
        };
        attached.filter(counts).count() > limit.per_person as usize
    }

    /// The number of merges that one identifier of a type may cause before it is quarantined.
    pub(super) fn quarantine(&self, type_number: u16) -> usize {
        self.of(type_number).quarantine as usize
    }

    fn of(&self, type_number: u16) -> TypeRules {
        let rules = self.types.get(usize::from(type_number));
        rules.copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_counts_today_and_the_days_before_it() {
        let rules = |per_person, window| Rules {
            types: vec![TypeRules {
                limit: Some(PersonLimit { per_person, window }),
                ..TypeRules::default()
            }],
            ..Rules::default()
        };
        let attached = [i32::MIN, 3, 4, 10, 10];
        let exceeds = |rules: &Rules, day| rules.exceeds(0, day, attached.into_iter());
        let weekly = rules(2, LimitWindow::Days(7));
        assert!(exceeds(&weekly, 10) && !exceeds(&weekly, 11));
        let daily = rules(1, LimitWindow::Days(1));
        assert!(exceeds(&daily, 10) && !exceeds(&daily, 11));
        let ever = rules(4, LimitWindow::Ever);
        assert!(exceeds(&ever, i32::MAX));
        assert!(!rules(5, LimitWindow::Ever).exceeds(0, 0, attached.into_iter()));
        assert!(ever.is_limited(0) && !ever.is_limited(1) && ever.has_limits());
        assert!(!Rules::default().has_limits());
    }
}
