//! The `tiles` of a `view:` document.

use super::{fields::Fields, node::Node, yaml::Content};
use crate::{
    access::Label,
    limits::NAME_BYTES_MAX,
    schema::{TILES_MAX, Tile, TileKind},
};

const HINT: &str = "for example [{view: revenue, width: 8}, {segment: vip}]";

/// Reads the key `tiles`; `None` if it is absent.
pub(super) fn read(fields: &mut Fields<'_>) -> Option<Vec<Tile>> {
    let entry = fields.remaining().find(|entry| entry.key == "tiles");
    let is_empty = entry.map(|entry| match &entry.value.content {
        Content::List(items) => items.is_empty(),
        _ => false,
    });
    if is_empty != Some(false) {
        // `Fields::records` rejects an empty list, but a new dashboard has no tiles.
        fields.lines("tiles");
        return is_empty.map(|_| Vec::new());
    }
    let line = fields.line_of("tiles");
    let tiles = fields.records("tiles", ("tile", HINT), tile);
    if tiles.len() > TILES_MAX {
        let problem = format!("a dashboard can have at most {TILES_MAX} tiles");
        fields.fault(line, problem, "move some to another dashboard");
        return Some(tiles);
    }
    for (position, tile) in tiles.iter().enumerate() {
        if tile.find_in(&tiles[..position]).is_some() {
            let problem = format!("the tile `{}: {}` is repeated", tile.kind.key(), tile.name);
            fields.fault(line, problem, "remove one of them");
        }
    }
    Some(tiles)
}

fn tile(fields: &mut Fields<'_>) -> Option<Tile> {
    let keys = TileKind::ALL.map(TileKind::key);
    if keys.iter().filter(|key| fields.has(key)).count() != 1 {
        let problem = format!("a tile requires exactly one of {}", keys.join(", "));
        fields.fault(fields.first_line(), problem, "");
    }
    let targets = TileKind::ALL.map(|kind| Some((kind, target(fields, kind)?)));
    let width = fields.count("width", *Tile::WIDTHS.start(), *Tile::WIDTHS.end());
    let height = fields.count("height", *Tile::HEIGHTS.start(), *Tile::HEIGHTS.end());
    let (kind, name) = targets.into_iter().flatten().next()?;
    let (default_width, default_height) = kind.default_size();
    Some(Tile {
        kind,
        name,
        width: width.unwrap_or(default_width),
        height: height.unwrap_or(default_height),
        label: Label::LOWEST,
    })
}

fn target(fields: &mut Fields<'_>, kind: TileKind) -> Option<String> {
    let (text, line) = fields.text(kind.key())?;
    if kind != TileKind::Delivery {
        return fields.name(&text, line).map(|name| name.to_string());
    }
    if (1..=NAME_BYTES_MAX).contains(&text.len()) {
        return Some(text);
    }
    fields.fault(line, "`delivery` must be the ID of a delivery", "");
    None
}

/// The value of the key `tiles`.
pub(super) fn write(tiles: &[Tile]) -> Node {
    let tiles = tiles.iter().map(|tile| {
        Node::Map(vec![
            (tile.kind.key().to_owned(), Node::Text(tile.name.clone())),
            ("width".to_owned(), Node::Number(tile.width)),
            ("height".to_owned(), Node::Number(tile.height)),
        ])
    });
    Node::List(tiles.collect())
}

#[cfg(test)]
mod tests {
    use crate::{
        document::{Document, ToDocument, parse_documents},
        schema::ViewDefinition,
    };

    fn read(keys: &str) -> Result<ViewDefinition, String> {
        let documents = parse_documents(&format!("view: v\n{keys}"), "a.yaml");
        match documents.map_err(|error| error.to_string())?.remove(0) {
            Document::View(view) => Ok(*view),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn new_kinds_of_views_are_written_as_they_are_read() {
        for keys in [
            "tiles: []",
            "tiles: [{segment: a}, {segment_trend: a, width: 12}, {delivery: 007, height: 4}]",
            "paths: {path: \"path_step(3, events, event = 'view')\", branches: 10}",
            "events: {rows: EXISTS (SELECT 1 FROM orders), measure: sum, column: amount}",
        ] {
            let view = read(keys).expect(keys);
            let yaml = view.to_document().to_yaml();
            let written = yaml.strip_prefix("view: v\n").expect("the name is first");
            assert_eq!(read(written).as_ref(), Ok(&view));
        }
    }

    #[test]
    fn sizes_have_defaults() {
        let view = read("tiles: [{segment: a}, {view: a}, {campaign: a, width: 4}]");
        let view = view.expect("valid");
        let sizes = view.tiles().iter().map(|tile| (tile.width, tile.height));
        assert_eq!(Vec::from_iter(sizes), [(3, 1), (6, 2), (4, 2)]);
    }

    #[test]
    fn invalid_dashboards_are_rejected() {
        let many = Vec::from_iter((0..41).map(|number| format!("{{view: v{number}}}")));
        for (keys, problem) in [
            ("tiles: [{width: 4}]", "tile 1: a tile requires exactly one"),
            ("tiles: [{view: a, segment: b}]", "exactly one"),
            ("tiles: [{view: a, width: 13}]", "from 3 to 12"),
            ("tiles: [{view: a, height: 0}]", "from 1 to 4"),
            ("tiles: [{view: a}, {view: a, width: 4}]", "is repeated"),
            ("tiles: [{view: a, title: b}]", "unknown key `title`"),
            ("tiles: a", "list of maps"),
            ("tiles: []\naudience: a > 1", "`audience` does not apply"),
            ("tiles: []\nbreakdown: [a]", "`breakdown` does not apply"),
            ("tiles: []\nsql: SELECT 1", "exactly one"),
            (&format!("tiles: [{}]", many.join(", ")), "at most 40"),
        ] {
            let error = read(keys).expect_err(keys);
            assert!(error.contains(problem), "{keys}: {error}");
        }
    }
}
