//! How large a random world is.

/// Bounds of a random world.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WorldShape {
    /// The total number of people created.
    pub people: u32,
    /// Index of the last change; the first is 1.
    pub last_index: u64,
    /// Versions of each tag, at most.
    pub versions: u32,
    /// Saved segments.
    pub segments: u32,
    /// Static lists.
    pub lists: u32,
    /// Rows of the table of events; the others have fewer.
    pub rows: u32,
}

impl WorldShape {
    /// Small enough to evaluate thousands of queries.
    pub const SMALL: Self = Self {
        people: 300,
        last_index: 200,
        versions: 4,
        segments: 4,
        lists: 2,
        rows: 700,
    };

    /// More people than one chunk of ordinals holds, in one shard.
    pub const TWO_CHUNKS: Self = Self {
        people: 70_000,
        last_index: 40,
        versions: 2,
        segments: 2,
        lists: 2,
        rows: 20_000,
    };
}
