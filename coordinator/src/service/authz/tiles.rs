//! Which tiles of a dashboard a caller may see, and which they may pin.
//!
//! A tile is as confidential as its target. Hidden tiles are absent from the documents and plans
//! that a caller reads, and are put back when that caller saves the dashboard.

use tagma_core::{
    ErrorKind, Message,
    access::{Label, Permission},
    catalog::{ApplyDocuments, ChangeKind, DataObject, DefinitionKind, DefinitionRef, Preview},
    document::{Definition, key_changes},
    message,
    schema::{Name, TILES_MAX, TagKind, Tile, TileKind, ViewDefinition, ViewQuery},
    segment::{Expr, parse},
};
use tagma_delivery::inputs::DeliveryInputs;
use tagma_delivery::{
    campaign::{self, CampaignSpec, CampaignState, StoredCampaign},
    find_single_delivery,
};

use super::{View, lineage_cache::Labels};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// One caller's access to tiles.
pub(in crate::service) struct TileAccess<'c> {
    context: &'c Context,
    view: &'c View,
    labels: Labels,
    campaigns: Vec<StoredCampaign>,
}

/// What a tile shows.
struct Target {
    label: Label,
    /// Whether the caller's permissions and row scope allow reading it.
    is_permitted: bool,
}

impl Context {
    /// The caller's access to the tiles of the dashboards in `view`.
    ///
    /// # Errors
    /// Corrupt if a campaign cannot be read.
    pub(in crate::service) async fn tile_access<'c>(
        &'c self,
        view: &'c View,
    ) -> Result<TileAccess<'c>> {
        Ok(TileAccess {
            context: self,
            view,
            labels: self.labels_of(view.whole()).await,
            campaigns: campaign::list(view.whole().records.iter())?,
        })
    }
}

impl TileAccess<'_> {
    /// A copy of a saved view without the dashboard tiles that the caller may not see.
    pub(in crate::service) fn redacted(&self, saved: &ViewDefinition) -> ViewDefinition {
        let mut saved = saved.clone();
        if let ViewQuery::Dashboard(tiles) = &mut saved.query {
            tiles.retain(|tile| self.shows(tile));
        }
        saved
    }

    /// Removes the hidden tiles from the changed keys of a plan.
    pub(in crate::service) fn redact_plan(&self, preview: &mut Preview) {
        for planned in &mut preview.changes {
            let change = &planned.change;
            if change.document != "view" || change.change != ChangeKind::Changed {
                continue;
            }
            let stored = self.stored(&change.name);
            let said = |saved: Option<&ViewDefinition>| {
                let mut saved = saved?.clone();
                if let ViewQuery::Dashboard(tiles) = &mut saved.query {
                    // The caller wrote the new tiles, whose targets may not exist yet.
                    tiles.retain(|tile| tile.find_in(stored).is_none() || self.shows(tile));
                }
                Some(saved.said())
            };
            let before = said(self.view.whole().views.get(&change.name));
            let after = said(preview.after.views.get(&change.name));
            let keys = key_changes(&before.unwrap_or_default(), &after.unwrap_or_default());
            planned.keys.retain(|one| one.key != "tiles");
            let tiles = keys.into_iter().filter(|one| one.key == "tiles");
            planned.keys.extend(tiles);
        }
    }

    /// Checks that the caller may delete a view, or replace it with one that has no tiles.
    ///
    /// # Errors
    /// PermissionDenied if that would drop a hidden tile.
    pub(in crate::service) fn authorize_removal(&self, name: &Name) -> Result<()> {
        if self.stored(name).iter().all(|tile| self.shows(tile)) {
            return Ok(());
        }
        let message = message!(
            "dashboard_has_hidden_tiles",
            "dashboard `{name}` has tiles that you may not see: ask an admin to delete it",
            name
        );
        Err(Error::new(ErrorKind::PermissionDenied, message))
    }

    /// Checks the tiles of `documents`, labels them, and adds the hidden tiles of the dashboards
    /// that they replace. `campaigns` are those of the same `apply`. Returns warnings.
    ///
    /// # Errors
    /// Invalid for a new tile without a valid target, or too many tiles; as
    /// [`Self::authorize_removal`].
    pub(in crate::service) fn stage(
        &self,
        documents: &mut ApplyDocuments,
        campaigns: &[(CampaignSpec, String)],
    ) -> Result<Vec<Message>> {
        let mut warnings = self.removal_warnings(documents);
        let mut views = documents.views.clone();
        for saved in &mut views {
            let (name, stored) = (&saved.name, self.stored(&saved.name));
            let ViewQuery::Dashboard(tiles) = &mut saved.query else {
                self.authorize_removal(name)?;
                continue;
            };
            for tile in tiles.iter_mut() {
                let known = tile.find_in(stored).map(|known| known.label);
                let is_applied = tile.kind == TileKind::Campaign
                    && campaigns.iter().any(|(spec, _)| spec.name == tile.name);
                let current = self.label_after(tile, documents, is_applied, known.is_some());
                let kept = known.filter(|label| self.is_cleared(*label));
                if current.or(kept).is_none() {
                    return Err(unknown_target(name, tile));
                }
                if current.is_none() {
                    warnings.push(dangling(name, tile));
                } else if known.is_none() {
                    self.check_target(tile, documents)?;
                }
                tile.label = known.or(current).unwrap_or(Label::HIGHEST);
            }
            let kept = Tile::keep_hidden(tiles, stored, &|tile| !self.shows(tile));
            if kept > 0 {
                warnings.push(message!(
                    "hidden_tiles_kept",
                    "dashboard `{name}` keeps its tiles that you may not see ({kept})",
                    name,
                    kept
                ));
            }
            if tiles.len() > TILES_MAX {
                let message = message!(
                    "dashboard_full",
                    "dashboard `{name}` can have at most {limit} tiles, including those that you \
                     may not see",
                    name,
                    limit = TILES_MAX
                );
                return Err(Error::new(ErrorKind::Invalid, message));
            }
            if documents.revisions.is_empty() {
                // A file has no revision that would detect a tile which is pinned concurrently.
                documents.planned = documents.planned.or(Some(self.view.whole().defined));
            }
        }
        documents.views = views;
        Ok(warnings)
    }

    /// The label of a tile's target once `documents` are applied; `None` if it is gone or hidden.
    ///
    /// A tile that is stored already needs no permission, so that a caller without `deliver` can
    /// apply a repository that has campaigns.
    fn label_after(
        &self,
        tile: &Tile,
        documents: &ApplyDocuments,
        is_applied: bool,
        is_stored: bool,
    ) -> Option<Label> {
        let definition = definition_of(tile);
        if is_applied || documents.definitions().any(|one| Some(one) == definition) {
            // Its lineage is not known yet, but it reads only what the caller sees.
            return Some(self.context.caller.label_limit());
        }
        if definition.is_some_and(|one| documents.removed.contains(&one)) {
            return None;
        }
        let target = self.target(tile)?;
        (self.is_cleared(target.label) && (is_stored || target.is_permitted))
            .then_some(target.label)
    }

    /// Rejects the targets that no tile can show: a SQL view, a dashboard, or the trend of a text
    /// tag.
    fn check_target(&self, tile: &Tile, documents: &ApplyDocuments) -> Result<()> {
        let (catalog, name) = (self.view.whole(), tile.name.as_str());
        let message = match tile.kind {
            TileKind::View => {
                let mut views = documents.views.iter().chain(catalog.views.values());
                let saved = views.find(|one| one.name.as_str() == name);
                let query = saved.map(|one| &one.query);
                if !matches!(query, Some(ViewQuery::Sql(_) | ViewQuery::Dashboard(_))) {
                    return Ok(());
                }
                message!(
                    "tile_view_kind",
                    "a tile cannot show view `{name}`: pin a view with `events`, `funnel`, \
                     `retention` or `paths`",
                    name
                )
            }
            TileKind::TagTrend => {
                let new = documents.tags.iter().find(|one| one.name.as_str() == name);
                let tag = new.or(catalog.tag_at(name, catalog.applied));
                if tag.is_none_or(|tag| tag.kind != TagKind::Text) {
                    return Ok(());
                }
                message!(
                    "tile_text_tag",
                    "tag `{name}` has no trend, because its kind is `text`: pin another tag",
                    name
                )
            }
            _ => return Ok(()),
        };
        Err(Error::new(ErrorKind::Invalid, message))
    }

    /// Warns of the tiles of other dashboards whose targets pruning removes.
    fn removal_warnings(&self, documents: &ApplyDocuments) -> Vec<Message> {
        let mut warnings = Vec::new();
        let is_removed = |one: DefinitionRef| documents.removed.contains(&one);
        for (name, saved) in &self.view.visible().views {
            let is_replaced = documents.views.iter().any(|new| new.name == *name);
            if is_replaced || is_removed(DefinitionRef::new(DefinitionKind::View, name)) {
                continue;
            }
            let tiles = saved.tiles().iter();
            let lost = tiles.filter(|tile| definition_of(tile).is_some_and(is_removed));
            warnings.extend(lost.map(|tile| dangling(name, tile)));
        }
        warnings
    }

    fn stored(&self, name: &Name) -> &[Tile] {
        let saved = self.view.whole().views.get(name);
        saved.map_or(&[], ViewDefinition::tiles)
    }

    fn is_cleared(&self, label: Label) -> bool {
        label.is_within(self.context.caller.label_limit())
    }

    fn shows(&self, tile: &Tile) -> bool {
        let is_report = matches!(tile.kind, TileKind::Campaign | TileKind::Delivery);
        let target = self.target(tile).unwrap_or(Target {
            label: tile.label,
            is_permitted: !is_report || self.context.caller.allows(Permission::Deliver),
        });
        target.is_permitted && self.is_cleared(target.label)
    }

    /// What a tile shows; `None` if its target does not exist.
    fn target(&self, tile: &Tile) -> Option<Target> {
        let (catalog, name) = (self.view.whole(), tile.name.as_str());
        let of_object = |object: DataObject| Target {
            label: self.labels.lineage.label(&object),
            is_permitted: true,
        };
        Some(match tile.kind {
            TileKind::View => {
                let definition = definition_of(tile)?;
                let scope = catalog.event_scope(catalog.applied);
                let exprs = catalog.views.get(&definition.name)?.expressions_in(&scope);
                Target {
                    label: self.label_of(exprs.into_iter().map(|(_, expr)| expr).collect()),
                    is_permitted: !self.context.hides_saved_view(self.view, &definition),
                }
            }
            TileKind::Segment | TileKind::SegmentTrend => {
                let segment = catalog.segment_at(name, catalog.applied)?;
                of_object(DataObject::Segment(segment.name.clone()))
            }
            TileKind::TagTrend => {
                let tag = catalog.tag_at(name, catalog.applied)?;
                of_object(DataObject::Tag(tag.name.clone()))
            }
            TileKind::Campaign => {
                let stored = self.campaigns.iter().find(|one| one.spec.name == name)?;
                let author = (stored.state != CampaignState::Draft).then_some(&*stored.author);
                let rows = self.labels.outcomes.of_campaign(name);
                self.report(&DeliveryInputs::of_campaign(&stored.spec), rows, author)
            }
            TileKind::Delivery => match find_single_delivery(catalog, name) {
                Ok(found) => {
                    let (author, spec) = found?;
                    let rows = self.labels.outcomes.of_delivery(name);
                    self.report(&DeliveryInputs::of_delivery(&spec), rows, Some(&author))
                }
                Err(_) => Target {
                    label: Label::HIGHEST,
                    is_permitted: true,
                },
            },
        })
    }

    /// The target of a tile that shows a campaign or delivery report. A report describes the people
    /// in its author's row scope, so a scoped caller sees only their own. A draft has no author.
    fn report(&self, inputs: &DeliveryInputs, rows: Label, author: Option<&str>) -> Target {
        let caller = &self.context.caller;
        let exprs = inputs.0.iter().filter_map(|text| parse(text).ok());
        let is_own = author.is_none_or(|author| author == self.context.author());
        Target {
            label: self.label_of(exprs.collect()).join(rows),
            is_permitted: caller.allows(Permission::Deliver)
                && (is_own || caller.row_scope().is_none()),
        }
    }

    fn label_of(&self, exprs: Vec<Expr>) -> Label {
        let Labels { lineage, outcomes } = &self.labels;
        let named = |expr| outcomes.named_by(self.view.whole(), expr);
        let labels = exprs.iter();
        let labels = labels.map(|expr| lineage.label_of(expr).join(named(expr)));
        labels.fold(Label::LOWEST, Label::join)
    }
}

/// The definition that a tile shows; `None` for a campaign or delivery, which are records.
fn definition_of(tile: &Tile) -> Option<DefinitionRef> {
    DefinitionRef::of_document(tile.kind.target(), &Name::new(&tile.name).ok()?)
}

fn dangling(dashboard: &Name, tile: &Tile) -> Message {
    let (kind, name) = (tile.kind.target(), &tile.name);
    message!(
        "dangling_tile",
        "dashboard `{dashboard}` has a tile for {kind} `{name}`, which no longer exists: remove \
         the tile",
        dashboard,
        kind,
        name
    )
}

fn unknown_target(dashboard: &Name, tile: &Tile) -> Error {
    let message = message!(
        "tile_target_unknown",
        "dashboard `{dashboard}`: {kind} `{name}` does not exist",
        dashboard,
        kind = tile.kind.target(),
        name = tile.name
    );
    Error::new(ErrorKind::Invalid, message)
}
