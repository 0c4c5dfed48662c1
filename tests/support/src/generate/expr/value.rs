//! Generates values of any type: tags, CASE and COALESCE.

use rand::RngExt;
use tagma_core::{
    schema::{Name, TagKind},
    segment::{Literal, Scalar},
};

use super::{super::coverage::kind_name, Generator};

/// The type of a value to generate. Ints and decimals are both `Number`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sort {
    Bool,
    Number,
    Text,
    /// A set of strings. Only tags have this type.
    Set,
    Date,
    Timestamp,
}

impl Sort {
    pub(super) fn of(kind: TagKind) -> Self {
        match kind {
            TagKind::Bool => Self::Bool,
            TagKind::Category | TagKind::Text => Self::Text,
            TagKind::Set => Self::Set,
            TagKind::Int | TagKind::Decimal { .. } => Self::Number,
            TagKind::Date => Self::Date,
            TagKind::Timestamp => Self::Timestamp,
        }
    }
}

impl Generator<'_> {
    /// A value of type `sort` with at most `depth` levels of operators.
    pub(super) fn value(&mut self, sort: Sort, depth: usize) -> Scalar {
        match sort {
            Sort::Bool => self.condition(depth, true),
            Sort::Number => self.number(depth),
            Sort::Text => self.text(depth),
            Sort::Set => self.tag(Sort::Set),
            Sort::Date => self.date(depth),
            Sort::Timestamp => self.timestamp(depth),
        }
    }

    /// A tag of type `sort`, rarely an unpublished one. Inside a subquery, a column instead.
    pub(super) fn tag(&mut self, sort: Sort) -> Scalar {
        if self.rows.is_some() {
            return self.column(sort);
        }
        self.tag_where(|kind| Sort::of(kind) == sort)
    }

    /// A tag of a wanted kind, rarely an unpublished one. Must not be called in a subquery.
    pub(super) fn tag_where(&mut self, is_wanted: impl Fn(TagKind) -> bool) -> Scalar {
        let bare = self.rng.random_bool(0.03);
        let tags = self.world.tags.iter().filter(|(name, tag)| {
            let full = self.world.version(name, self.index).is_some();
            is_wanted(tag.kind) && (full || bare)
        });
        let mut tags: Vec<(&str, &Name)> = tags.map(|(n, tag)| (kind_name(tag.kind), n)).collect();
        if tags.is_empty() {
            let any = self
                .world
                .tags
                .iter()
                .filter(|(_, tag)| is_wanted(tag.kind));
            tags = any.map(|(name, tag)| (kind_name(tag.kind), name)).collect();
        }
        Scalar::Tag(self.choose(&tags).clone())
    }

    /// CASE with one or two branches.
    pub(super) fn case(&mut self, sort: Sort, depth: usize) -> Scalar {
        let below = depth - 1;
        let mut branches = Vec::new();
        for part in 0..self.rng.random_range(1..=2) {
            let depth = self.part_depth(part, below);
            let condition = self.condition(depth.max(1), true);
            let depth = self.part_depth(1, below);
            branches.push((condition, self.value_or_literal(sort, depth)));
        }
        let otherwise = self.rng.random_bool(0.6).then(|| {
            let depth = self.part_depth(1, below);
            Box::new(self.value_or_literal(sort, depth))
        });
        Scalar::Case {
            branches,
            otherwise,
        }
    }

    /// A random COALESCE of two or three operands, the last of which is a literal.
    pub(super) fn coalesce(&mut self, sort: Sort, depth: usize) -> Scalar {
        let mut parts = vec![self.value(sort, depth - 1)];
        if self.rng.random_bool(0.4) {
            let depth = self.part_depth(1, depth - 1);
            let mixed = sort == Sort::Timestamp && self.rng.random_bool(0.3);
            let second = if mixed { Sort::Date } else { sort };
            parts.push(self.value(second, depth));
        }
        let like = parts[0].clone();
        parts.push(Scalar::Literal(self.literal_like(&like, sort)));
        Scalar::Coalesce(parts)
    }

    fn value_or_literal(&mut self, sort: Sort, depth: usize) -> Scalar {
        if self.rng.random_bool(0.1) {
            return Scalar::Literal(Literal::Null);
        }
        if self.rng.random_bool(0.4) {
            let tag = self.tag(sort);
            return Scalar::Literal(self.typed_literal_like(&tag, sort));
        }
        self.value(sort, depth)
    }
}
