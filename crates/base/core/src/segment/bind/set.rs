//! Binds sets: AND, OR, NOT, nested segments and leaves.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    error::BindError,
    fold::literal,
    rows::RowBinding,
    scope::{SavedSegment, Scope},
    simplify,
};
use crate::{
    id::{AsOf, TagVersion},
    limits::{SEGMENT_DEPTH_MAX, SEGMENT_NESTED_BYTES_MAX, SEGMENT_NODES_MAX},
    meanings::{MeaningChange, has_new_meanings},
    schema::Name,
    segment::{
        nearest,
        plan::{Node, Predicate, TagSlot},
        row_plan::RowPlan,
        selection::{Order, bucket_lots},
        tree::{Expr, Literal, Scalar},
        version::{VersionChoice, VersionLookup},
        warning::Warning,
    },
    time::{Zone, local_date, zone},
    value::Value,
};

/// The state of one binding.
pub(super) struct Binder<'a> {
    pub(super) scope: &'a dyn Scope,
    pub(super) as_of: AsOf,
    /// The zone of the segment that is being bound.
    pub(super) zone: Zone,
    pub(super) outermost: Zone,
    /// The row subqueries bound so far.
    pub(super) rows: RowBinding,
    /// Warnings so far, without duplicates.
    pub(super) warnings: Vec<Warning>,
    /// The level-dependent semantics used so far, excluding those in nested segments.
    pub(super) changes: BTreeSet<MeaningChange>,
    slots: Vec<TagSlot>,
    /// Maps a tag and version to its position in `slots`. The newest version is `None`.
    places: BTreeMap<(Name, Option<TagVersion>), usize>,
    nodes: usize,
    /// Bytes of the strings in nested segments so far.
    nested_bytes: usize,
    /// Uses of `top` and `sample` so far.
    pub(super) selections: usize,
    /// Bytes added to the plan by copying operands, as `growth()` does.
    pub(super) repeated_bytes: usize,
    /// Segments that are being expanded, outermost first.
    open: Vec<Name>,
}

impl<'a> Binder<'a> {
    pub(super) fn new(
        scope: &'a dyn Scope,
        as_of: AsOf,
        zone_name: &str,
    ) -> Result<Self, BindError> {
        let zone = zone(zone_name).map_err(BindError::Zone)?;
        local_date(as_of.0, zone).map_err(BindError::AsOf)?;
        Ok(Self {
            scope,
            as_of,
            zone,
            outermost: zone,
            rows: RowBinding::default(),
            warnings: Vec::new(),
            changes: BTreeSet::new(),
            slots: Vec::new(),
            places: BTreeMap::new(),
            nodes: 0,
            nested_bytes: 0,
            selections: 0,
            repeated_bytes: 0,
            open: Vec::new(),
        })
    }

    pub(super) fn into_inputs(self) -> (Vec<TagSlot>, RowPlan) {
        (self.slots, self.rows.plan)
    }

    pub(super) fn tags(&self) -> &[TagSlot] {
        &self.slots
    }

    /// Records that the result depends on `change`, unless a nested segment is being bound. Returns
    /// whether the feature level enables the change.
    pub(super) fn follows(&mut self, change: MeaningChange) -> bool {
        if self.open.is_empty() {
            self.changes.insert(change);
        }
        has_new_meanings(self.scope.level())
    }

    /// Binds a top-level expression, resetting the counters for the limits.
    pub(super) fn root(&mut self, expr: &Expr) -> Result<Predicate, BindError> {
        let measure = expr.check().map_err(BindError::Tree)?;
        self.nodes = measure.nodes;
        self.nested_bytes = 0;
        self.selections = 0;
        self.repeated_bytes = 0;
        self.set(expr, 1)
    }

    /// Binds the set `expr`, which is at `depth` in the tree with nested segments expanded.
    fn set(&mut self, expr: &Expr, depth: usize) -> Result<Predicate, BindError> {
        match expr {
            Expr::All => Ok(Predicate::All),
            Expr::Nothing => Ok(Predicate::Nothing),
            Expr::And(items) => self.sets(items, depth + 1).map(simplify::and),
            Expr::Or(items) => self.sets(items, depth + 1).map(simplify::or),
            Expr::Not(inner) => self.set(inner, depth + 1).map(simplify::not),
            Expr::Segment(name) => self.nested(name, depth),
            Expr::List(name) => self.list(name),
            Expr::Leaf(scalar) => self.condition(scalar).map(simplify::leaf),
            Expr::Top {
                metric,
                amount,
                within,
            } => {
                let within = self.set(within, depth + 1)?;
                self.top(metric, *amount, within)
            }
            Expr::Sample {
                amount,
                seed,
                within,
            } => {
                let within = self.set(within, depth + 1)?;
                self.first(Order::Lot(*seed), *amount, within)
            }
            Expr::Bucket { number, of, seed } => {
                let (first, last) = bucket_lots(*number, *of).into_inner();
                let seed = *seed;
                Ok(Predicate::Lots { seed, first, last })
            }
        }
    }

    fn sets(&mut self, items: &[Expr], depth: usize) -> Result<Vec<Predicate>, BindError> {
        items.iter().map(|item| self.set(item, depth)).collect()
    }

    fn list(&self, name: &Name) -> Result<Predicate, BindError> {
        let known = self.scope.list_names();
        if known.iter().any(|list| list == name.as_str()) {
            return Ok(Predicate::Listed(name.clone()));
        }
        let near = nearest(name.as_str(), known.iter().map(String::as_str));
        Err(BindError::UnknownList {
            name: name.clone(),
            nearest: near.map(str::to_owned),
        })
    }

    fn nested(&mut self, name: &Name, depth: usize) -> Result<Predicate, BindError> {
        if let Some(start) = self.open.iter().position(|open| open == name) {
            let mut names = self.open[start..].to_vec();
            names.push(name.clone());
            return Err(BindError::Cycle { names });
        }
        let Some(saved) = self.scope.segment(name.as_str()) else {
            let known = self.scope.segment_names();
            let near = nearest(name.as_str(), known.iter().map(String::as_str));
            return Err(BindError::UnknownSegment {
                name: name.clone(),
                nearest: near.map(str::to_owned),
            });
        };
        let measure = saved.expr.check().map_err(BindError::Tree)?;
        self.nodes += measure.nodes;
        if self.nodes > SEGMENT_NODES_MAX {
            return Err(BindError::Nodes { name: name.clone() });
        }
        // A segment that only names another one adds no level to the tree, but one to the stack.
        if depth - 1 + measure.depth > SEGMENT_DEPTH_MAX || self.open.len() >= SEGMENT_DEPTH_MAX {
            return Err(BindError::Depth { name: name.clone() });
        }
        let bytes = &mut self.nested_bytes;
        let mut count = |scalar| *bytes += string_bytes(scalar);
        saved.expr.each_value(&mut count);
        if self.nested_bytes > SEGMENT_NESTED_BYTES_MAX {
            return Err(BindError::Strings { name: name.clone() });
        }
        self.expand(name, &saved, depth)
    }

    fn expand(
        &mut self,
        name: &Name,
        saved: &SavedSegment,
        depth: usize,
    ) -> Result<Predicate, BindError> {
        let own = match &saved.zone {
            Some(zone_name) => zone(zone_name).map_err(BindError::Zone)?,
            None => self.outermost,
        };
        local_date(self.as_of.0, own).map_err(BindError::AsOf)?;
        let outer = std::mem::replace(&mut self.zone, own);
        self.open.push(name.clone());
        let set = self.set(&saved.expr, depth);
        self.open.pop();
        self.zone = outer;
        set
    }

    /// The value of a tag in its newest version.
    pub(super) fn tag(&mut self, name: &Name) -> Result<Node, BindError> {
        let newest = self.newest(name)?;
        Ok(self.slot(newest, None))
    }

    /// The value of a tag in the chosen version.
    pub(super) fn versioned_tag(
        &mut self,
        name: &Name,
        choice: VersionChoice,
    ) -> Result<Node, BindError> {
        let newest = self.newest(name)?;
        match self.scope.tag_version(&newest, choice) {
            VersionLookup::Found(tag) => {
                let earlier = tag.version.filter(|_| tag.version != newest.version);
                Ok(self.slot(tag, earlier))
            }
            VersionLookup::BeforeFirst => Ok(literal(newest.kind.value_type(), Value::Null)),
            VersionLookup::Missing(version) => Err(BindError::UnknownVersion {
                name: newest.name,
                version,
            }),
        }
    }

    fn newest(&self, name: &Name) -> Result<TagSlot, BindError> {
        self.scope.tag(name.as_str()).ok_or_else(|| {
            let known = self.scope.tag_names();
            let near = nearest(name.as_str(), known.iter().map(String::as_str));
            let segment = self
                .scope
                .segment(name.as_str())
                .map(|_| format!("segment('{name}')"));
            BindError::UnknownTag {
                name: name.clone(),
                nearest: segment.or_else(|| near.map(str::to_owned)),
            }
        })
    }

    /// Reads the slot of a tag version, which is added on first use.
    fn slot(&mut self, tag: TagSlot, earlier: Option<TagVersion>) -> Node {
        let key = (tag.name.clone(), earlier);
        let place = *self.places.entry(key).or_insert(self.slots.len());
        if place == self.slots.len() {
            self.slots.push(tag);
        }
        Node::tag(place, self.slots[place].kind.value_type())
    }

    /// A type error that quotes `part` of the expression.
    pub(super) fn misfit(part: &Scalar, problem: impl Into<String>, hint: &str) -> BindError {
        BindError::Type {
            fragment: part.to_string(),
            problem: problem.into(),
            hint: (!hint.is_empty()).then(|| hint.to_owned()),
        }
    }
}

/// Bytes of the strings in a value, without those of its operands.
fn string_bytes(scalar: &Scalar) -> usize {
    let of_literal = |literal: &Literal| match literal {
        Literal::Text(text) => text.len(),
        _ => 0,
    };
    match scalar {
        Scalar::Literal(literal) => of_literal(literal),
        Scalar::In { list, .. } => list.iter().map(of_literal).sum(),
        Scalar::Has { texts, .. } => texts.iter().map(String::len).sum(),
        Scalar::Like { pattern: text, .. }
        | Scalar::Prefix { start: text, .. }
        | Scalar::Contains { part: text, .. } => text.len(),
        _ => 0,
    }
}
