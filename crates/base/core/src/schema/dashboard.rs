//! The tiles of a dashboard. A tile names what it shows, and has no definition of its own.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::access::Label;

/// The maximum number of tiles on a dashboard.
pub const TILES_MAX: usize = 40;

/// What a tile shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TileKind {
    /// A saved event analysis, funnel, retention table or tree of paths.
    View,
    /// The size of a saved segment.
    Segment,
    /// The daily size of a saved segment.
    SegmentTrend,
    /// The daily distribution of a tag.
    TagTrend,
    /// The report of a campaign.
    Campaign,
    /// The report of a delivery that belongs to no campaign.
    Delivery,
}

impl TileKind {
    /// All kinds.
    pub const ALL: [Self; 6] = [
        Self::View,
        Self::Segment,
        Self::SegmentTrend,
        Self::TagTrend,
        Self::Campaign,
        Self::Delivery,
    ];

    /// Its key in a document.
    pub fn key(self) -> &'static str {
        match self {
            Self::SegmentTrend => "segment_trend",
            Self::TagTrend => "tag_trend",
            _ => self.target(),
        }
    }

    /// The kind of object that it names.
    pub fn target(self) -> &'static str {
        match self {
            Self::View => "view",
            Self::Segment | Self::SegmentTrend => "segment",
            Self::TagTrend => "tag",
            Self::Campaign => "campaign",
            Self::Delivery => "delivery",
        }
    }

    /// The default width and height.
    pub fn default_size(self) -> (u32, u32) {
        match self {
            Self::Segment => (3, 1),
            _ => (6, 2),
        }
    }
}

/// One tile. Its kind and name are unique within a dashboard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tile {
    /// What it shows.
    pub kind: TileKind,
    /// The name of the object that it shows, or the ID of a delivery.
    pub name: String,
    /// Its width in columns of a 12-column grid, within [`Tile::WIDTHS`].
    pub width: u32,
    /// Its height in grid rows, within [`Tile::HEIGHTS`].
    pub height: u32,
    /// The confidentiality label that the shown object had when the tile was added. It decides who
    /// sees the tile once that object is deleted. The server sets it; documents do not have it.
    pub label: Label,
}

impl Tile {
    /// The allowed widths.
    pub const WIDTHS: RangeInclusive<u32> = 3..=12;
    /// The allowed heights.
    pub const HEIGHTS: RangeInclusive<u32> = 1..=4;

    /// The tile among `tiles` that shows the same thing.
    pub fn find_in<'t>(&self, tiles: &'t [Self]) -> Option<&'t Self> {
        let mut tiles = tiles.iter();
        tiles.find(|other| other.kind == self.kind && other.name == self.name)
    }

    /// Adds to `edited` the `stored` tiles that its editor could not see, at their old positions.
    /// Returns how many were added.
    pub fn keep_hidden(
        edited: &mut Vec<Self>,
        stored: &[Self],
        is_hidden: &dyn Fn(&Self) -> bool,
    ) -> usize {
        let before = edited.len();
        for (position, tile) in stored.iter().enumerate() {
            if is_hidden(tile) && tile.find_in(edited).is_none() {
                edited.insert(position.min(edited.len()), tile.clone());
            }
        }
        edited.len() - before
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The tiles that result from saving `edited` over `stored`. Each letter is a tile, and capital
    /// letters are hidden from the editor.
    fn saved(edited: &str, stored: &str) -> String {
        let tiles = |letters: &str| {
            Vec::from_iter(letters.chars().map(|letter| Tile {
                kind: TileKind::View,
                name: letter.to_string(),
                width: 6,
                height: 2,
                label: Label::LOWEST,
            }))
        };
        let mut edited = tiles(edited);
        let is_hidden = |tile: &Tile| tile.name != tile.name.to_lowercase();
        Tile::keep_hidden(&mut edited, &tiles(stored), &is_hidden);
        edited.into_iter().map(|tile| tile.name).collect()
    }

    #[test]
    fn hidden_tiles_keep_their_positions() {
        assert_eq!(saved("ab", "XaYZb"), "XaYZb");
        assert_eq!(saved("bca", "aXb"), "bXca");
        assert_eq!(saved("", "aXbY"), "XY");
        assert_eq!(saved("aX", "Xab"), "aX");
    }
}
